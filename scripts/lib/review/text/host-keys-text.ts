/** Formats SSH host keys as JSON, and as text for a user who has to verify them. */
import { describeSshAddress } from '../../bundle/ssh-route.ts'
import { sanitizeForDisplay } from '../../definition/display-value.ts'
import {
  findOutdatedHostKeyPins,
  includesSshPublicKey,
  listPresentedSshHostKeys,
  classifyHostKeyPinStatus,
  type HostKeyComparison,
  type HostKeyPinStatus,
} from '../../ssh/trust/host-keys.ts'
import { sshKeyFingerprint, sshKeyType } from '../../ssh/known-hosts.ts'
import type { HostKeyPin } from '../../ssh/trust/edit-known-hosts.ts'
import type { HostKeyPinChange } from '../../ssh/trust/confirmed-pins.ts'

/** Builds the --json output of `quorate trust`. */
export function buildHostKeyTrustJsonOutput(
  lab: string,
  keys: readonly HostKeyComparison[],
  { add, drop }: HostKeyPinChange,
) {
  const hosts = keys.map((entry) => [entry.host, hostDocument(entry)] as const)
  return {
    format: 1,
    lab,
    hosts: Object.fromEntries(hosts),
    added: add.map(pinDocument),
    removed: drop.map(pinDocument),
  }
}

type HostDocument = ReturnType<typeof hostDocument>

function hostDocument(host: HostKeyComparison) {
  return {
    standing: classifyHostKeyPinStatus(host),
    places: host.endpoints.map(({ name, why }) => ({ place: name, why })),
    keys: listPresentedSshHostKeys(host).map((key) => ({
      type: sshKeyType(key),
      fingerprint: sshKeyFingerprint(key),
      places: host.endpoints.filter(({ presented }) => includesSshPublicKey(presented, key)).map(({ name }) => name),
      isPinned: host.endpoints.every(({ pinned }) => includesSshPublicKey(pinned, key)),
      isRevoked: includesSshPublicKey(host.revoked, key),
    })),
    outdated: findOutdatedHostKeyPins(host).map(pinDocument),
  }
}

function pinDocument({ host, endpointName, key }: HostKeyPin) {
  return { host, place: endpointName, type: sshKeyType(key), fingerprint: sshKeyFingerprint(key) }
}

/** Shows one line per key, with instructions if a key still has to be verified. */
export function formatHostKeyReport({ hosts, added, removed }: ReturnType<typeof buildHostKeyTrustJsonOutput>): string {
  const all = Object.entries(hosts)
  const changes = [
    ...removed.map(({ host, place, fingerprint }) => `removed: ${fingerprint} of ${host} (${place})`),
    ...added.map(({ host, place, fingerprint }) => `pinned: ${fingerprint} of ${host} (${place})`),
  ]
  const lines = [...changes, ...all.flatMap(([host, state]) => hostLines(host, state)), ...verificationAdvice(all)]
  return `${lines.map(sanitizeForDisplay).join('\n')}\n`
}

const statusLabels: Readonly<Record<HostKeyPinStatus, string>> = {
  pinned: 'pinned',
  new: 'not pinned',
  changed:
    'CHANGED: the host key does not match the pinned key. Either the host was reinstalled, or the connection is being intercepted',
  away: 'unreachable',
}

function hostLines(host: string, { standing, places, keys, outdated: old }: HostDocument): readonly string[] {
  const reachable = places.filter(({ why }) => why === null)
  const width = Math.max(0, ...[...keys, ...old].map(({ type }) => type.length))
  const keyLines = keys.map(({ type, fingerprint, places: at, isPinned, isRevoked }) => {
    const only = at.length === reachable.length ? '' : `  at ${at.join(', ')} only`
    return `  ${type.padEnd(width)}  ${fingerprint}${only}${isRevoked ? '  REVOKED' : isPinned ? '  pinned' : ''}`
  })
  return [
    `${host} (${places.map(({ place }) => describeSshAddress(place)).join(', ')})  ${statusLabels[standing]}`,
    ...keyLines,
    ...old.map(
      ({ type, fingerprint, place }) =>
        `  ${type.padEnd(width)}  ${fingerprint}  pinned for ${describeSshAddress(place)}, but not offered by the host`,
    ),
    ...places.flatMap(({ place, why }) => (why === null ? [] : [`  ${describeSshAddress(place)}: ${why}`])),
  ]
}

function verificationAdvice(hosts: readonly (readonly [string, HostDocument])[]): readonly string[] {
  const unverified = hosts
    .filter(([, { standing }]) => standing === 'new' || standing === 'changed')
    .map(([host]) => host)
  const [first] = unverified
  if (first === undefined) return []
  return [
    '',
    `Verify these keys before you trust them. On the console of ${unverified.join(', ')} (for example your provider's web console, not SSH), run`,
    '  ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub',
    `If the fingerprint matches the one above, pin it: quorate trust ${first}=SHA256:…`,
  ]
}
