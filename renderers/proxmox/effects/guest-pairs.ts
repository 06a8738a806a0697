/** Pairs the guests before and after a change, and compares their lines. */
import type { Lab } from '../../renderer.ts'
import { listChangedLines, type ChangedLine } from '../../shared/guests/changes.ts'
import { parseGuestLines } from '../../shared/guests/keys.ts'
import type { GuestLines } from '../../shared/guests/kind.ts'
import { buildCreatedGuestConfig, type ManagedPveGuestConfig } from '../guests/guest-settings.ts'
import type { GuestWithCreateOptions } from '../guests/guest-spec.ts'
import { listLabGuests, type VmOrContainerHost } from '../definition.ts'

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
  for (const old of listLabGuests(before)) pairs.set(guestKey(old), { name: old.name, old })
  for (const next of listLabGuests(after))
    pairs.set(guestKey(next), { ...pairs.get(guestKey(next)), name: next.name, next })
  return [...pairs.values()]
}

interface GuestVersion {
  readonly lab: Lab
  readonly host: GuestWithCreateOptions
  /** What the guest's step deploys. */
  readonly config: ManagedPveGuestConfig
  readonly lines: GuestLines
}

/** A guest that has `create` before and after a change. */
export interface GuestChange {
  readonly name: string
  readonly old: GuestVersion
  readonly next: GuestVersion
  readonly lines: readonly ChangedLine[]
}

type GuestInLab = readonly [Lab, GuestWithCreateOptions]

export function compareGuests(before: GuestInLab, after: GuestInLab): GuestChange {
  const toVersion = ([lab, host]: GuestInLab): GuestVersion => {
    const config = buildCreatedGuestConfig(lab, host)
    return { lab, host, config, lines: parseGuestLines(config.lines.join('\n')) }
  }
  const old = toVersion(before)
  const next = toVersion(after)
  return { name: next.host.name, old, next, lines: listChangedLines(old.lines, next.lines) }
}
