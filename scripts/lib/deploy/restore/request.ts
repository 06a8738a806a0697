/** The options of a restore, and the context that its steps share. */
import type { OpenWork } from '../../hosts/open-work/list.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { GuestNameHistory } from '../../bundle/guests/guest-renames.ts'
import type { StopConditions } from '../../hosts/stop.ts'
import type { Hosts } from '../../hosts/hosts.ts'

export interface RestoreChoices {
  /** Use the newest backup before this time, in milliseconds. */
  readonly beforeMs?: number
  /** Use the backup with this volume ID. */
  readonly backup?: string
  /** Put all volumes on this storage. */
  readonly storage?: string
  /** The guests to restore although volumes with their VMID exist. */
  readonly beside: readonly string[]
  /** The guests to start although they lack something. */
  readonly acceptIncomplete: readonly string[]
}

export interface RestoreContext extends Hosts, RestoreChoices, Required<GuestNameHistory>, StopConditions {
  readonly target: LabRendering
  readonly apply: boolean
  /** The nodes that have answered. */
  readonly nodes: readonly string[]
  readonly command: 'restore' | 'rebuild'
  readonly openWork: readonly OpenWork[]
  readonly reportProgress: (host: string, detail: string) => void
}
