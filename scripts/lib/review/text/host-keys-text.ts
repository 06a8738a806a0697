/** Formats SSH host keys as JSON, and as text for a user who has to verify them. */
import { describeSshAddress } from '../../bundle/ssh-route.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import {
  findOutdatedHostKeyPins,
  includesSshPublicKey,
  listPresentedSshHostKeys,
  classifyHostKeyPinStatus,
  type HostKeyComparison,
  type HostKeyPinStatus,
} from '../../ssh/trust/host-keys.ts'
import { sshKeyFingerprint, sshKeyType } from '../../ssh/known-hosts.ts'
import type { HostKeyPin } from '../../ssh/trust/known-hosts-file.ts'
import type { HostKeyPinChange } from '../../ssh/trust/pin-host-keys.ts'
import { alignPairs } from '../lists.ts'
import type { PerHost } from '../../../../renderers/shared/model/lab.ts'
import { filterValues } from '../../../../renderers/shared/collections.ts'

/** Builds the --json output of `quorate trust`. */
export function buildHostKeyTrustJsonOutput(lab: string, keys: readonly HostKeyComparison[], change: HostKeyPinChange) {
  const hosts = Object.fromEntries(keys.map((entry) => [entry.host, hostDocument(entry)]))
  return { format: 1, lab, hosts, added: change.add.map(pinDocument), removed: change.drop.map(pinDocument) }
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
  const lines = [
    ...removed.map(({ host, place, fingerprint }) => `removed: ${fingerprint} of ${host} (${place})`),
    ...added.map(({ host, place, fingerprint }) => `pinned: ${fingerprint} of ${host} (${place})`),
    ...Object.entries(hosts).flatMap(([host, state]) => hostLines(host, state)),
    ...verificationAdvice(hosts),
  ]
  return `${lines.map(sanitizeForDisplay).join('\n')}\n`
}

const statusLabels: Readonly<Record<HostKeyPinStatus, string>> = {
  pinned: 'pinned',
  new: 'not pinned',
  changed:
    'CHANGED: the host key does not match the pinned key. Either the host was reinstalled, or the connection is being intercepted',
  away: 'unreachable',
}

function hostLines(host: string, { standing, places, keys, outdated }: HostDocument): readonly string[] {
  const reachable = places.filter(({ why }) => why === null)
  const rows = keys.map(({ type, fingerprint, places: at, isPinned, isRevoked }): [string, string] => {
    const only = at.length === reachable.length ? '' : `  at ${at.join(', ')} only`
    return [type, `${fingerprint}${only}${isRevoked ? '  REVOKED' : isPinned ? '  pinned' : ''}`]
  })
  for (const { type, fingerprint, place } of outdated)
    rows.push([type, `${fingerprint}  pinned for ${describeSshAddress(place)}, but not offered by the host`])
  const details = alignPairs(rows)
  for (const { place, why } of places) if (why !== null) details.push(`${describeSshAddress(place)}: ${why}`)
  const addresses = places.map(({ place }) => describeSshAddress(place)).join(', ')
  return [`${host} (${addresses})  ${statusLabels[standing]}`, ...details.map((line) => `  ${line}`)]
}

function verificationAdvice(hosts: PerHost<HostDocument>): readonly string[] {
  const unverified = Object.keys(filterValues(hosts, ({ standing }) => standing === 'new' || standing === 'changed'))
  const [first] = unverified
  if (first === undefined) return []
  return [
    '',
    `Verify these keys before you trust them. On the console of ${unverified.join(', ')} (for example your provider's web console, not SSH), run`,
    '  ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub',
    `If the fingerprint matches the one above, pin it: quorate trust ${first}=SHA256:…`,
  ]
}
