import type { Lab } from '../../renderer.ts'
import { guestsOf, type Guest } from '../guests/guests-of.ts'

/** One guest before and after a change. At least one side is there. */
export interface GuestPair {
  readonly name: string
  readonly old?: Guest
  readonly next?: Guest
}

/** By type and VMID, so a renamed guest is one pair. */
export function pairGuests(before: Lab, after: Lab): readonly GuestPair[] {
  const pairs = new Map<string, GuestPair>()
  const idOf = ({ guest }: Guest) => `${guest.type} ${guest.vmid}`
  for (const old of guestsOf(before, Object.keys(before.hosts))) pairs.set(idOf(old), { name: old.name, old })
  for (const next of guestsOf(after, Object.keys(after.hosts)))
    pairs.set(idOf(next), { ...pairs.get(idOf(next)), name: next.name, next })
  return [...pairs.values()]
}
