/** The hosts' keys, as a document and for a person who is to compare them. */
import { harmless } from '../../definition/shown.ts'
import {
  outdated,
  includes,
  shownBy,
  standingOf,
  type HostKeys,
  type Standing,
} from '../../deployment/trust/host-keys.ts'
import { fingerprintOf, typeOf } from '../../deployment/ssh/known-hosts.ts'
import type { Pin } from '../../deployment/trust/known-hosts-lines.ts'
import type { PinChange } from '../../deployment/trust/confirmed-pins.ts'

/** What --json prints. */
export function trustDocument(lab: string, keys: readonly HostKeys[], { add, drop }: PinChange) {
  const hosts = keys.map((each) => [each.host, hostDocument(each)] as const)
  return {
    format: 1,
    lab,
    hosts: Object.fromEntries(hosts),
    added: add.map(pinDocument),
    removed: drop.map(pinDocument),
  }
}

type HostDocument = ReturnType<typeof hostDocument>

function hostDocument(host: HostKeys) {
  return {
    standing: standingOf(host),
    places: host.places.map(({ name, why }) => ({ place: name, why })),
    keys: shownBy(host).map((key) => ({
      type: typeOf(key),
      fingerprint: fingerprintOf(key),
      places: host.places.filter(({ shown }) => includes(shown, key)).map(({ name }) => name),
      isPinned: host.places.every(({ pinned }) => includes(pinned, key)),
      isRevoked: includes(host.revoked, key),
    })),
    outdated: outdated(host).map(pinDocument),
  }
}

function pinDocument({ host, place, key }: Pin) {
  return { host, place, type: typeOf(key), fingerprint: fingerprintOf(key) }
}

/** The document for a terminal: a line per key, and what to do where somebody has to look. */
export function trustText({ hosts, added, removed }: ReturnType<typeof trustDocument>): string {
  const all = Object.entries(hosts)
  const done = [
    ...removed.map(({ host, place, fingerprint }) => `removed: ${fingerprint} of ${host} (${place})`),
    ...added.map(({ host, place, fingerprint }) => `pinned: ${fingerprint} of ${host} (${place})`),
  ]
  const lines = [...done, ...all.flatMap(([host, state]) => hostLines(host, state)), ...advice(all)]
  return `${lines.map(harmless).join('\n')}\n`
}

const standings: Readonly<Record<Standing, string>> = {
  pinned: 'pinned',
  new: 'not pinned',
  changed:
    'CHANGED: the host does not show the pinned key. It was installed anew, or somebody intercepts the connection',
  away: 'does not answer',
}

function hostLines(host: string, { standing, places, keys, outdated: old }: HostDocument): readonly string[] {
  const answering = places.filter(({ why }) => why === null)
  const width = Math.max(0, ...[...keys, ...old].map(({ type }) => type.length))
  const keyLines = keys.map(({ type, fingerprint, places: at, isPinned, isRevoked }) => {
    const only = at.length === answering.length ? '' : `  at ${at.join(', ')} only`
    return `  ${type.padEnd(width)}  ${fingerprint}${only}${isRevoked ? '  REVOKED' : isPinned ? '  pinned' : ''}`
  })
  return [
    `${host} (${places.map(({ place }) => place).join(', ')})  ${standings[standing]}`,
    ...keyLines,
    ...old.map(
      ({ type, fingerprint, place }) => `  ${type.padEnd(width)}  ${fingerprint}  pinned for ${place}, and not shown`,
    ),
    ...places.flatMap(({ place, why }) => (why === null ? [] : [`  ${place}: ${why}`])),
  ]
}

function advice(hosts: readonly (readonly [string, HostDocument])[]): readonly string[] {
  const open = hosts.filter(([, { standing }]) => standing === 'new' || standing === 'changed').map(([host]) => host)
  const [first] = open
  if (first === undefined) return []
  return [
    '',
    `Only the hosts' own consoles show whether these are their keys. On the console of ${open.join(', ')} (your provider's web page, not SSH), run`,
    '  ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub',
    `If it prints the same fingerprint as above, pin it: quorate trust ${first}=SHA256:…`,
  ]
}
