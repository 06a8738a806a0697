/** Computes the new known_hosts from the fingerprints that the user confirmed. */
import { failed, type FailureError } from '../../failure.ts'
import { sshKeyFingerprint, formatKnownHostsEndpoint, sshKeyType, type KnownHosts } from '../known-hosts.ts'
import type { SshKeyScanResult } from '../key-scan.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { FailureCode } from '../../failure-codes.ts'
import {
  compareHostKeys,
  includesSshPublicKey,
  findOutdatedHostKeyPins,
  listPresentedSshHostKeys,
  type HostKeyComparison,
} from './host-keys.ts'
import { removeKeysFromKnownHosts, addKeysToKnownHosts, type HostKeyPin } from './known-hosts-file.ts'
import type { HostKeyTrustRequest, UserKnownHosts } from './trust-request.ts'

export interface HostKeyPinChange {
  readonly add: readonly HostKeyPin[]
  readonly drop: readonly HostKeyPin[]
}

export interface KnownHostsUpdate extends HostKeyPinChange {
  /** The complete new known_hosts. */
  readonly text: string
}

const nothingPinned = 'nothing was pinned for any host'

/**
 * Pins all requested keys, or throws a FailureError and pins none, because one wrong fingerprint is a reason to recheck
 * the others. `scans` is keyed by host, and `known` is the parsed `text`.
 */
export function pinHostKeys(
  { confirmed, from, replace }: HostKeyTrustRequest,
  scans: ReadonlyMap<string, readonly SshKeyScanResult[]>,
  text: string,
  known: KnownHosts,
): KnownHostsUpdate {
  const changes: HostKeyPinChange[] = []
  for (const [host, keys] of scans) {
    const fingerprints = confirmed.get(host) ?? (from === null ? [] : findKeysInUserKnownHosts(host, keys, from))
    if (fingerprints.length === 0) continue
    const compared = compareHostKeys(host, keys, known)
    changes.push(planHostKeyPinChanges(compared, fingerprints, replace.includes(host)))
  }
  const add = changes.flatMap((change) => change.add)
  const drop = changes.flatMap((change) => change.drop)
  try {
    return { add, drop, text: addKeysToKnownHosts(removeKeysFromKnownHosts(text, drop), add) }
  } catch (error) {
    const what = (error as Error).message
    const next = 'remove that line manually, or list the other hosts in it individually, and run again'
    throw failed('known-hosts-malformed', 'known_hosts', { what, now: nothingPinned, next, cause: error })
  }
}

/**
 * Returns the fingerprints of the presented keys that the file pins for one of the host's endpoints or for its name.
 * Throws a FailureError (exit 4) if the file pins a different key than the one an endpoint presents.
 */
function findKeysInUserKnownHosts(host: string, scans: readonly SshKeyScanResult[], from: UserKnownHosts): string[] {
  const { known, file } = from
  const found = scans.flatMap(({ endpoint: { address, port }, keys }) => {
    const pinned = known.keysFor(address, port)
    const byName = known.keysFor(host, port)
    const trusted = keys.filter((key) => pinned.checkKey(key) === 'known' || byName.checkKey(key) === 'known')
    if (keys.length > 0 && trusted.length === 0 && pinned.keys.length > 0)
      throw failed('host-key-changed', host, {
        what: `${host} (${formatKnownHostsEndpoint(address, port)}) presents ${keys.map(sshKeyFingerprint).join(', ')}, but ${file} has a different key for it; either the host was reinstalled, or this is a man-in-the-middle attack`,
        now: nothingPinned,
        next: `run "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub" on the console of ${host} and pin the fingerprint that it prints: quorate trust ${host}=SHA256:…`,
      })
    return trusted.map(sshKeyFingerprint)
  })
  return unique(found)
}

/**
 * Pins the keys for all of the host's endpoints, including those that are unreachable now, because a key belongs to the
 * host and not to an address. `replace` allows dropping keys that the host no longer presents. Throws a FailureError
 * (exit 4) for anything that the user must check first.
 */
function planHostKeyPinChanges(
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
  const retry = `check that ${host} is up and its sshd is responding, then run again`
  if (presented.length === 0)
    throw trustError('host-unreachable', host, `${host} presented no host key (${reasons})`, retry)
  const key = presented.find((candidate) => sshKeyFingerprint(candidate) === fingerprint)
  if (key === undefined) {
    const next = `run "ssh-keygen -lf" for each /etc/ssh/ssh_host_*_key.pub on the console of ${host}; if it prints none of these fingerprints, another machine is responding at that address`
    const what = `${host} has no host key ${fingerprint}; it presents ${formatKeys(presented)}`
    throw trustError('fingerprint-mismatch', host, what, next)
  }
  if (!includesSshPublicKey(revoked, key)) return key
  const next = `generate new keys as root on ${host} (rm /etc/ssh/ssh_host_*; ssh-keygen -A; systemctl restart ssh) and pin those`
  throw trustError('host-key-revoked', host, `the key ${fingerprint} of ${host} is revoked in known_hosts`, next)
}

/** A host has the same keys on all endpoints, so a server that lacks the confirmed key is a different machine. */
function refuseMismatchedEndpoints({ host, endpoints }: HostKeyComparison, confirmed: readonly Buffer[]): void {
  for (const { name, presented, why } of endpoints) {
    const missing = confirmed.filter((key) => !includesSshPublicKey(presented, key))
    if (why !== null || missing.length === 0) continue
    const next = `check in the lab that ${name} is an address of ${host}, and find out which machine responds there`
    const what = `a machine other than ${host} responds at ${name}: it presents ${formatKeys(presented)} instead of ${formatKeys(missing)}`
    throw trustError('host-key-changed', host, what, next)
  }
}

function changedKeyError({ host, ...keys }: HostKeyComparison, old: readonly HostKeyPin[]): FailureError {
  const pinned = unique(old.map(({ endpointName, key }) => `${formatKeys([key])} at ${endpointName}`)).join(', ')
  const presented = formatKeys(listPresentedSshHostKeys(keys))
  const what = `THE HOST KEY OF ${host} HAS CHANGED: the pinned key is ${pinned}, but the host presents ${presented}; either the host was reinstalled, or this is a man-in-the-middle attack`
  const next = `find out why; if you know why ${host} has new keys, add --replace ${host}`
  return trustError('host-key-changed', host, what, next)
}

function formatKeys(keys: readonly Buffer[]): string {
  return keys.length === 0 ? 'no key' : keys.map((key) => `${sshKeyFingerprint(key)} (${sshKeyType(key)})`).join(', ')
}

function trustError(code: FailureCode, host: string, what: string, next: string): FailureError {
  return failed(code, host, { what, now: nothingPinned, next })
}
