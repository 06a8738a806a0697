/** One way in which a guest differs from its file. */
import { suspendProtection } from '../../../../../renderers/shared/formats/guest-commands.ts'
import type { GuestHardwareState } from '../hardware-state.ts'

export interface GuestDifference {
  readonly what: string
  readonly next: string
}

/** Both ways out. `edit` makes the file match the guest, and `change` makes the guest match the file. */
export function adviseOnDifference({ name }: GuestHardwareState, edit: string, change?: string): string {
  const keep = `to keep that, ${edit} in guests/${name}.yaml`
  return change === undefined ? keep : `${keep}; ${change}`
}

export function allowDespiteProtection(guest: GuestHardwareState, command: string): string {
  return suspendProtection(guest, command, { before: guest.actual.get('protection') === '1', after: true })
}
