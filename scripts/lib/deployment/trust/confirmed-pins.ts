/** What is to be pinned for a host after a person has compared a fingerprint with the host's own console. */
import { FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { includes, outdated, shownBy, type HostKeys } from './host-keys.ts'
import { fingerprintOf, typeOf } from '../ssh/known-hosts.ts'
import type { Pin } from './known-hosts-lines.ts'

export interface PinChange {
  readonly add: readonly Pin[]
  readonly drop: readonly Pin[]
}

const untouched = 'nothing was pinned for any host'

/**
 * Pins for every place that leads to the host, also for one where nobody answers now: a key belongs to its host, not to the way there.
 * `replace`: keys that it does not show any more may be forgotten. Throws a FailureError (exit 4) for anything that a person has to look at first.
 */
export function confirmedPins(keys: HostKeys, fingerprints: readonly string[], replace: boolean): PinChange {
  const confirmed = fingerprints.map((fingerprint) => confirmedKey(keys, fingerprint))
  refuseOthers(keys, confirmed)
  const drop = outdated(keys)
  if (drop.length > 0 && !replace) throw changed(keys, drop)
  const add = confirmed.flatMap((key) =>
    keys.places
      .filter(({ pinned }) => !includes(pinned, key))
      .map(({ name }): Pin => ({ host: keys.host, place: name, key })),
  )
  return { add, drop }
}

function confirmedKey(keys: HostKeys, fingerprint: string): Buffer {
  const { host, places, revoked } = keys
  const shown = shownBy(keys)
  const away = places.map(({ name, why }) => `${name}: ${why}`).join('; ')
  if (shown.length === 0)
    throw stop(
      'host-unreachable',
      host,
      `${host} shows no key (${away})`,
      `see that ${host} is up and its sshd answers, and run again`,
    )
  const key = shown.find((each) => fingerprintOf(each) === fingerprint)
  if (key === undefined) {
    const next = `run "ssh-keygen -lf" for each /etc/ssh/ssh_host_*_key.pub on the console of ${host}: where it prints none of these, somebody else answers at its address`
    throw stop('fingerprint-mismatch', host, `${host} has no key ${fingerprint}: it shows ${listed(shown)}`, next)
  }
  if (!includes(revoked, key)) return key
  const next = `make new keys on ${host} (rm /etc/ssh/ssh_host_*; ssh-keygen -A; systemctl restart ssh), and trust those`
  throw stop('host-key-revoked', host, `the key ${fingerprint} of ${host} is revoked in known_hosts`, next)
}

/** One host, one set of keys: whoever answers at one of its places without the confirmed key is another one. */
function refuseOthers({ host, places }: HostKeys, confirmed: readonly Buffer[]): void {
  for (const { name, shown, why } of places) {
    const missing = confirmed.filter((key) => !includes(shown, key))
    if (why !== null || missing.length === 0) continue
    const next = `see in the lab whether ${name} is an address of ${host}, and who answers there`
    throw stop(
      'host-key-changed',
      host,
      `somebody else than ${host} answers at ${name}: there is no ${listed(missing)}, but ${listed(shown)}`,
      next,
    )
  }
}

function changed({ host, ...keys }: HostKeys, old: readonly Pin[]): FailureError {
  const pinned = [...new Set(old.map(({ place, key }) => `${listed([key])} at ${place}`))].join(', ')
  return stop(
    'host-key-changed',
    host,
    `THE KEY OF ${host} HAS CHANGED: pinned is ${pinned}, and it shows ${listed(shownBy(keys))}: it was installed anew, or somebody stands in between`,
    `find out why; where ${host} has new keys for a reason that you know, say so with --replace ${host}`,
  )
}

function listed(keys: readonly Buffer[]): string {
  return keys.length === 0 ? 'no key' : keys.map((key) => `${fingerprintOf(key)} (${typeOf(key)})`).join(', ')
}

function stop(code: FailureCode, host: string, what: string, next: string): FailureError {
  return new FailureError({ code, what, where: host, now: untouched, next }, 4)
}
