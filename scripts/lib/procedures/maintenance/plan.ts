import type { PerHost } from '../../../../renderers/renderer.ts'
import { type MaintenanceRecord } from '../../hosts/open-work/records.ts'
import type { GuestOperation } from '../upkeep/guest-operations.ts'

export interface MaintenancePlan {
  readonly operations: readonly GuestOperation[]
  /** The nodes that quorate has chosen for the guests that it migrates away. */
  readonly destinations?: PerHost<string>
  /** The record with everything that the operations have saved so far. Undefined if there is no maintenance. */
  readRecord(): MaintenanceRecord | undefined
  /** The guests that are down afterwards, by name or VMID. Known exactly only after the operations. */
  listDown(): readonly string[]
}
