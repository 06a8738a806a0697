/** What a run of updates is asked to do, and by what means. */
import type { Group, Id, Lab, Program } from '../../../../renderers/renderer.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import type { Workplace } from '../run/lease/locked.ts'

export interface UpkeepRequest extends Workplace {
  readonly lab: Lab
  readonly target: Rendering
  readonly programs: readonly Program[]
  readonly apply: boolean
  /** Only these hosts have a turn; empty: all. */
  readonly only: readonly string[]
  /** Hosts that count as lost. */
  readonly without: readonly string[]
  readonly acceptOutage: readonly Id[]
  /** Begins a new round, also where hosts still wait with the packages of the last. */
  readonly fresh: boolean
  /** Nobody is watching. */
  readonly unattended: boolean
  readonly postponeRestarts: boolean
  readonly powerSwitchTried: boolean
  readonly backupFirst: boolean
  /** A kernel that did not boot gets another trial. */
  readonly retryKernel?: boolean
  /** Hosts that this run is at work on. */
  readonly own: readonly string[]
  /** Why the groups are not healthy but for these hosts, or do not stay so for their soak; null where they are. */
  unhealthy(groups: readonly Group[], lost: readonly string[]): Promise<string | null>
  tell(host: string, detail: string): void
}
