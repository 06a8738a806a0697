/** What a node knows of a guest that a deployment makes where it does not exist. */
import type { GuestRecord } from '../host/client/proxmox-guests.ts'

export interface GuestFact {
  readonly vmid: number
  /**
   * making: a run began to, and it has not been started yet; made: it has; stopped: a run took back all that it had brought there. Null where nothing is
   * written down of it.
   */
  readonly note: 'making' | 'made' | 'stopped' | null
  /** Under which name that is written down. */
  readonly called: string | null
  /** The node that has it, by which tool, the name that it has there, and what it is locked for; null where nobody has it, or it has none. */
  readonly node: string | null
  readonly tool: 'pct' | 'qm' | null
  readonly name: string | null
  readonly lock: string | null
  /** Whether this node is at work on it. */
  readonly isMaking: boolean
}

const notes = ['making', 'made', 'stopped'] as const

export function toGuestFact({ note, notedName, creation, ...guest }: GuestRecord): GuestFact {
  return {
    ...guest,
    note: notes.find((each) => each === note) ?? null,
    called: notedName,
    isMaking: creation === 'running',
  }
}
