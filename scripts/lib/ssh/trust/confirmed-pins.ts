/** Determines which keys to pin for a host after the user has checked a fingerprint on the host's console. */
import { failed, type FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { sshKeyFingerprint, sshKeyType } from '../known-hosts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import {
  includesSshPublicKey,
  findOutdatedHostKeyPins,
  listPresentedSshHostKeys,
  type HostKeyComparison,
} from './host-keys.ts'
import type { HostKeyPin } from './edit-known-hosts.ts'

export interface HostKeyPinChange {
  readonly add: readonly HostKeyPin[]
  readonly drop: readonly HostKeyPin[]
}

const nothingPinned = 'nothing was pinned for any host'

/**
 * Pins the keys for all of the host's endpoints, including those that are unreachable now, because a key belongs to the
 * host and not to an address. `replace` allows dropping keys that the host no longer presents. Throws a FailureError
 * (exit 4) for anything that the user must check first.
 */
export function planHostKeyPinChanges(
  keys: HostKeyComparison,
  fingerprints: readonly string[],
  replace: boolean,
): HostKeyPinChange {
  const confirmed = fingerprints.map((fingerprint) => findConfirmedKey(keys, fingerprint))
  refuseMismatchedEndpoints(keys, confirmed)
  const drop = findOutdatedHostKeyPins(keys)
  if (drop.length > 0 && !replace) throw changedKeyError(keys, drop)
  const add = confirmed.flatMap((key) =>
    keys.endpoints
      .filter(({ pinned }) => !includesSshPublicKey(pinned, key))
      .map(({ name }): HostKeyPin => ({ host: keys.host, endpointName: name, key })),
  )
  return { add, drop }
}

function findConfirmedKey(keys: HostKeyComparison, fingerprint: string): Buffer {
  const { host, endpoints, revoked } = keys
  const presented = listPresentedSshHostKeys(keys)
  const reasons = endpoints.map(({ name, why }) => `${name}: ${why}`).join('; ')
  if (presented.length === 0)
    throw trustError(
      'host-unreachable',
      host,
      `${host} presented no host key (${reasons})`,
      `check that ${host} is up and its sshd is responding, then run again`,
    )
  const key = presented.find((candidate) => sshKeyFingerprint(candidate) === fingerprint)
  if (key === undefined) {
    const next = `run "ssh-keygen -lf" for each /etc/ssh/ssh_host_*_key.pub on the console of ${host}; if it prints none of these fingerprints, another machine is responding at that address`
    throw trustError(
      'fingerprint-mismatch',
      host,
      `${host} has no host key ${fingerprint}; it presents ${formatKeys(presented)}`,
      next,
    )
  }
  if (!includesSshPublicKey(revoked, key)) return key
  const next = `generate new keys as root on ${host} (rm /etc/ssh/ssh_host_*; ssh-keygen -A; systemctl restart ssh) and pin those`
  throw trustError('host-key-revoked', host, `the key ${fingerprint} of ${host} is revoked in known_hosts`, next)
}

/**
 * A host has the same keys on all endpoints, so a server that responds without the confirmed key is a different
 * machine.
 */
function refuseMismatchedEndpoints({ host, endpoints }: HostKeyComparison, confirmed: readonly Buffer[]): void {
  for (const { name, presented, why } of endpoints) {
    const missing = confirmed.filter((key) => !includesSshPublicKey(presented, key))
    if (why !== null || missing.length === 0) continue
    const next = `check in the lab that ${name} is an address of ${host}, and find out which machine responds there`
    throw trustError(
      'host-key-changed',
      host,
      `a machine other than ${host} responds at ${name}: it presents ${formatKeys(presented)} instead of ${formatKeys(missing)}`,
      next,
    )
  }
}

function changedKeyError({ host, ...keys }: HostKeyComparison, old: readonly HostKeyPin[]): FailureError {
  const pinned = unique(old.map(({ endpointName, key }) => `${formatKeys([key])} at ${endpointName}`)).join(', ')
  return trustError(
    'host-key-changed',
    host,
    `THE HOST KEY OF ${host} HAS CHANGED: the pinned key is ${pinned}, but the host presents ${formatKeys(listPresentedSshHostKeys(keys))}; either the host was reinstalled, or this is a man-in-the-middle attack`,
    `find out why; if you know why ${host} has new keys, add --replace ${host}`,
  )
}

function formatKeys(keys: readonly Buffer[]): string {
  return keys.length === 0 ? 'no key' : keys.map((key) => `${sshKeyFingerprint(key)} (${sshKeyType(key)})`).join(', ')
}

function trustError(code: FailureCode, host: string, what: string, next: string): FailureError {
  return failed(code, host, { what, now: nothingPinned, next })
}
