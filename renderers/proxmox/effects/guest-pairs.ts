import type { Lab } from '../../renderer.ts'
import { selectGuests, type GuestHost } from '../guests/select-guests.ts'

/** One guest before and after a change. At least one of the two is set. */
export interface GuestPair {
  readonly name: string
  readonly old?: GuestHost
  readonly next?: GuestHost
}

/** Matches guests by type and VMID, so that a renamed guest forms one pair. */
export function pairGuests(before: Lab, after: Lab): readonly GuestPair[] {
  const pairs = new Map<string, GuestPair>()
  const guestKey = ({ guest }: GuestHost) => `${guest.type} ${guest.vmid}`
  for (const old of selectGuests(before, Object.keys(before.hosts))) pairs.set(guestKey(old), { name: old.name, old })
  for (const next of selectGuests(after, Object.keys(after.hosts)))
    pairs.set(guestKey(next), { ...pairs.get(guestKey(next)), name: next.name, next })
  return [...pairs.values()]
}
