/** The pins as they are to be once everything that a person confirmed is in them. */
import { FailureError } from '../../failure.ts'
import { confirmedPins, type PinChange } from './confirmed-pins.ts'
import { hostKeys } from './host-keys.ts'
import { knownElsewhere } from './known-elsewhere.ts'
import type { KnownHosts } from '../ssh/known-hosts.ts'
import { withoutPins, withPins } from './known-hosts-lines.ts'
import type { TrustRequest } from './trust-request.ts'
import type { Shown } from '../ssh/key-reader.ts'

export interface Trusted extends PinChange {
  /** Of the whole known_hosts. */
  readonly text: string
}

/**
 * All that was asked for, or a FailureError and nothing: of three fingerprints from three consoles one that is wrong is reason enough to look at the
 * others again. `shown`: by host. `known`: what `text` says.
 */
export function pinHostKeys(
  { confirmed, from, replace }: TrustRequest,
  shown: ReadonlyMap<string, readonly Shown[]>,
  text: string,
  known: KnownHosts,
): Trusted {
  const changes = [...shown].flatMap(([host, keys]) => {
    const fingerprints = confirmed.get(host) ?? (from === null ? [] : knownElsewhere(host, keys, from))
    return fingerprints.length === 0
      ? []
      : [confirmedPins(hostKeys(host, keys, known), fingerprints, replace.includes(host))]
  })
  const add = changes.flatMap((change) => change.add)
  const drop = changes.flatMap((change) => change.drop)
  try {
    return { add, drop, text: withPins(withoutPins(text, drop), add) }
  } catch (error) {
    const what = error instanceof Error ? error.message : String(error)
    const next = 'take that line out by hand, or have it name the other hosts one by one, and run again'
    throw new FailureError(
      { code: 'known-hosts-malformed', what, where: 'known_hosts', now: 'nothing was pinned for any host', next },
      4,
      {
        cause: error,
      },
    )
  }
}
