/** Looks up a host's keys in the user's own known_hosts. */
import { failed } from '../../failure.ts'
import { sshKeyFingerprint, formatKnownHostsEndpoint, type KnownHosts } from '../known-hosts.ts'
import type { SshKeyScanResult } from '../key-scan.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

/**
 * Returns the fingerprints of the presented keys that the file pins for one of the host's endpoints or for its name.
 * Throws a FailureError (exit 4) if the file pins a different key than the one an endpoint presents.
 */
export function findKeysInUserKnownHosts(
  host: string,
  scans: readonly SshKeyScanResult[],
  { known, file }: { readonly known: KnownHosts; readonly file: string },
): readonly string[] {
  const found = scans.flatMap(({ endpoint: { address, port }, keys }) => {
    const pinned = known.keysFor(address, port)
    const trusted = keys.filter(
      (key) => pinned.checkKey(key) === 'known' || known.keysFor(host, port).checkKey(key) === 'known',
    )
    if (keys.length > 0 && trusted.length === 0 && pinned.keys.length > 0)
      throw failed('host-key-changed', host, {
        what: `${host} (${formatKnownHostsEndpoint(address, port)}) presents ${keys.map(sshKeyFingerprint).join(', ')}, but ${file} has a different key for it; either the host was reinstalled, or this is a man-in-the-middle attack`,
        now: 'nothing was pinned for any host',
        next: `run "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub" on the console of ${host} and pin the fingerprint that it prints: quorate trust ${host}=SHA256:…`,
      })
    return trusted.map(sshKeyFingerprint)
  })
  return unique(found)
}
