/** Keys that a person's own known_hosts has for a host of the lab already. */
import { FailureError } from '../../failure.ts'
import { fingerprintOf, placeOf, type KnownHosts } from '../ssh/known-hosts.ts'
import type { Shown } from '../ssh/key-reader.ts'

/**
 * The fingerprints of those that the host shows, pinned there for one of its places or by its name; empty where nothing is pinned. Throws a
 * FailureError (exit 4) where the file has another key for a place than the one that is shown there.
 */
export function knownElsewhere(
  host: string,
  shown: readonly Shown[],
  { known, file }: { readonly known: KnownHosts; readonly file: string },
): readonly string[] {
  const found = shown.flatMap(({ entry: { address, port }, keys }) => {
    const here = known.keysFor(address, port)
    const mine = keys.filter((key) => here.judge(key) === 'known' || known.keysFor(host, port).judge(key) === 'known')
    if (keys.length > 0 && mine.length === 0 && here.keys.length > 0)
      throw other(host, placeOf(address, port), keys, file)
    return mine.map(fingerprintOf)
  })
  return [...new Set(found)]
}

function other(host: string, place: string, shown: readonly Buffer[], file: string): FailureError {
  const what = `${file} has another key for ${host} (${place}) than it shows now, which is ${shown.map(fingerprintOf).join(', ')}: it was installed anew, or somebody stands in between`
  const next = `compare with "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub" on the console of ${host}, and name what it prints: quorate trust ${host}=SHA256:…`
  return new FailureError(
    { code: 'host-key-changed', what, where: host, now: 'nothing was pinned for any host', next },
    4,
  )
}
