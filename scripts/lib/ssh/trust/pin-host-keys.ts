/** Computes the new known_hosts from the fingerprints that the user confirmed. */
import { failed } from '../../failure.ts'
import { planHostKeyPinChanges, type HostKeyPinChange } from './confirmed-pins.ts'
import { compareScannedWithPinnedKeys } from './host-keys.ts'
import { findKeysInUserKnownHosts } from './user-known-hosts.ts'
import type { KnownHosts } from '../known-hosts.ts'
import { removeKeysFromKnownHosts, addKeysToKnownHosts } from './edit-known-hosts.ts'
import type { HostKeyTrustRequest } from './trust-request.ts'
import type { SshKeyScanResult } from '../key-scan.ts'

export interface KnownHostsUpdate extends HostKeyPinChange {
  /** The complete new known_hosts. */
  readonly text: string
}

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
  const changes = [...scans].flatMap(([host, keys]) => {
    const fingerprints = confirmed.get(host) ?? (from === null ? [] : findKeysInUserKnownHosts(host, keys, from))
    return fingerprints.length === 0
      ? []
      : [planHostKeyPinChanges(compareScannedWithPinnedKeys(host, keys, known), fingerprints, replace.includes(host))]
  })
  const add = changes.flatMap((change) => change.add)
  const drop = changes.flatMap((change) => change.drop)
  try {
    return { add, drop, text: addKeysToKnownHosts(removeKeysFromKnownHosts(text, drop), add) }
  } catch (error) {
    const what = error instanceof Error ? error.message : String(error)
    const next = 'remove that line manually, or list the other hosts in it individually, and run again'
    throw failed('known-hosts-malformed', 'known_hosts', {
      what,
      now: 'nothing was pinned for any host',
      next,
      cause: error,
    })
  }
}
