/** What a node knows about a guest that quorate creates if it does not exist. */
import type { GuestCreationRecord } from '../client/proxmox-guests.ts'

export interface GuestCreationStatus {
  readonly vmid: number
  /**
   * The recorded state, or null if there is no record.
   * - making: creation began, and the guest has not been started yet or was unreachable.
   * - made: the guest has been started.
   * - stopped: a run rolled back everything that it deployed to the guest.
   */
  readonly recordedState: 'making' | 'made' | 'stopped' | null
  /** The name under which the guest's creation was recorded. */
  readonly recordedName: string | null
  /**
   * The guest's current node, tool, name and lock in Proxmox VE. Each is null if the guest does not exist or has no
   * such value.
   */
  readonly node: string | null
  readonly tool: 'pct' | 'qm' | null
  readonly name: string | null
  readonly lock: string | null
  /** Whether this node is creating the guest right now. */
  readonly isCreating: boolean
  /** Set if this node's last attempt failed, which may be before anything was recorded. */
  readonly hasCreationFailed?: true
}

const recordedStates = ['making', 'made', 'stopped'] as const

export function toGuestCreationStatus({
  note,
  notedName,
  creation,
  ...guest
}: GuestCreationRecord): GuestCreationStatus {
  return {
    ...guest,
    recordedState: recordedStates.find((known) => known === note) ?? null,
    recordedName: notedName,
    isCreating: creation === 'running',
    ...(!['none', 'running', '0'].includes(creation) && { hasCreationFailed: true }),
  }
}
