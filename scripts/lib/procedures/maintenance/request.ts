import type { HostFacts, LabFacts } from '../../hosts/state/facts.ts'
import type { HostDowntimeRequest } from '../upkeep/request.ts'

export interface MaintenanceRequest extends HostDowntimeRequest {
  readonly node: string
  /** Those of the hosts that have answered. */
  readonly facts: LabFacts
  /** Asks the node again, because the state in `facts` may be older than a wait. */
  queryHaState(): Promise<HostFacts['ha']>
  /** How long the node's alerts are held back, from now. If absent, a maintenance that has begun keeps its time. */
  readonly holdAlertsHours?: number
}
