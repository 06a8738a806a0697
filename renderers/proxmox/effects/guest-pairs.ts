import type { Lab } from '../../renderer.ts'
import { selectGuestsByNameOrTag, type VmOrContainerHost } from '../guests/select-guests.ts'

/** One guest before and after a change. At least one of `old` and `next` is set. */
export interface GuestBeforeAndAfter {
  readonly name: string
  readonly old?: VmOrContainerHost
  readonly next?: VmOrContainerHost
}

/** Matches guests by type and VMID, so that a renamed guest forms one pair. */
export function matchOldAndNewGuests(before: Lab, after: Lab): readonly GuestBeforeAndAfter[] {
  const pairs = new Map<string, GuestBeforeAndAfter>()
  const guestKey = ({ guest }: VmOrContainerHost) => `${guest.type} ${guest.vmid}`
  for (const old of selectGuestsByNameOrTag(before, Object.keys(before.hosts)))
    pairs.set(guestKey(old), { name: old.name, old })
  for (const next of selectGuestsByNameOrTag(after, Object.keys(after.hosts)))
    pairs.set(guestKey(next), { ...pairs.get(guestKey(next)), name: next.name, next })
  return [...pairs.values()]
}
