/** Pinned host keys, in the format of OpenSSH's known_hosts (sshd(8), "SSH_KNOWN_HOSTS FILE FORMAT"). */
import { createHash, createHmac, timingSafeEqual } from 'node:crypto'
import { unique } from '../../../renderers/shared/collections.ts'
import { usageError } from '../failure.ts'
import type { SshEndpoint } from '../bundle/ssh-route.ts'

export interface KnownHosts {
  /** Returns the keys pinned for an endpoint, the key types to request, and a check for a presented key. */
  keysFor(address: string, port: number): PinnedSshHostKeys
}

export interface PinnedSshHostKeys {
  /** Sorted and unique, for example "ssh-ed25519". Empty if the host is unknown. */
  readonly types: readonly string[]
  /** In file order. */
  readonly keys: readonly Buffer[]
  checkKey(key: Buffer): 'known' | 'changed' | 'unknown' | 'revoked'
}

/** A line that pins a key, revokes one or names a certificate authority. */
export interface KnownHostsLine {
  readonly marker: '@revoked' | '@cert-authority' | null
  readonly patterns: readonly string[]
  readonly type: string
  readonly key: Buffer
}

/** Throws on a malformed line instead of skipping it, because it may be the line that matters. */
export function parseKnownHosts(text: string): KnownHosts {
  const lines = text.split(/\r?\n/).flatMap((line, index) => parseKnownHostsLine(line, index + 1))
  return { keysFor: (address, port) => findPinnedKeys(lines, address, port) }
}

/** Returns the unmodified lines that pin a key for any of the endpoints. */
export function filterKnownHostsByEndpoints(text: string, endpoints: readonly Omit<SshEndpoint, 'user'>[]): string {
  const lines = text.split(/\r?\n/).filter((line) => {
    const known = parseKnownHosts(line)
    return endpoints.some(({ address, port }) => known.keysFor(address, port).types.length > 0)
  })
  return lines.map((line) => `${line}\n`).join('')
}

/** "SHA256:…" as ssh-keygen -l prints it. */
export function sshKeyFingerprint(key: Buffer): string {
  return `SHA256:${createHash('sha256').update(key).digest('base64').replace(/=+$/, '')}`
}

/** The type at the start of a public key blob, for example "ssh-ed25519". */
export function sshKeyType(key: Buffer): string {
  return key.subarray(4, 4 + key.readUInt32BE(0)).toString('latin1')
}

/** Formats an endpoint as in known_hosts, where port 22 is omitted. */
export function formatKnownHostsEndpoint(address: string, port: number): string {
  return port === 22 ? address : `[${address}]:${port}`
}

function findPinnedKeys(lines: readonly KnownHostsLine[], address: string, port: number): PinnedSshHostKeys {
  const name = formatKnownHostsEndpoint(address, port)
  const matching = lines.filter((line) => matchesKnownHostsPatterns(line.patterns, name))
  // @cert-authority lines are ignored, because the SSH library does not support certificates.
  const trusted = matching.filter((line) => line.marker === null)
  const revoked = lines.filter((line) => line.marker === '@revoked')
  return {
    types: unique(trusted.map((line) => line.type)).toSorted(),
    keys: trusted.map((line) => line.key),
    checkKey(key) {
      if (revoked.some((line) => line.key.equals(key))) return 'revoked'
      if (trusted.some((line) => line.key.equals(key))) return 'known'
      return trusted.length > 0 ? 'changed' : 'unknown'
    },
  }
}

/** Returns an empty array for a comment or blank line. Throws on a malformed line. */
export function parseKnownHostsLine(text: string, number: number): readonly KnownHostsLine[] {
  const trimmed = text.trim()
  if (trimmed === '' || trimmed.startsWith('#')) return []
  const fields = trimmed.split(/[ \t]+/)
  const marker = fields[0]?.startsWith('@') === true ? fields.shift() : null
  const [patterns, type, key] = fields
  if (marker !== null && marker !== '@revoked' && marker !== '@cert-authority') {
    throw new Error(`known_hosts line ${number}: the marker "${marker}" is unknown`)
  }
  if (patterns === undefined || type === undefined || key === undefined || !isKey(type, key)) {
    throw new Error(`known_hosts line ${number} is not in the format "hosts type key"`)
  }
  return [{ marker, patterns: patterns.split(','), type, key: Buffer.from(key, 'base64') }]
}

/** The key blob starts with its own type. If that differs from the type field, the line is corrupt. */
function isKey(type: string, base64: string): boolean {
  const blob = Buffer.from(base64, 'base64')
  return blob.length >= 4 && blob.length >= 4 + blob.readUInt32BE(0) && sshKeyType(blob) === type
}

/** `name` is an endpoint as formatted by `formatKnownHostsEndpoint`. */
export function matchesKnownHostsPatterns(patterns: readonly string[], name: string): boolean {
  const isMatch = (pattern: string) =>
    pattern.startsWith('|1|') ? matchesHashed(pattern, name) : compileWildcard(pattern).test(name)
  if (patterns.some((pattern) => pattern.startsWith('!') && isMatch(pattern.slice(1)))) return false
  return patterns.some((pattern) => !pattern.startsWith('!') && isMatch(pattern))
}

/** A hashed pattern has the form |1|salt|HMAC-SHA1(salt, name). */
function matchesHashed(pattern: string, name: string): boolean {
  const [, , salt, hash] = pattern.split('|')
  if (salt === undefined || hash === undefined) return false
  const expected = Buffer.from(hash, 'base64')
  const actual = createHmac('sha1', Buffer.from(salt, 'base64')).update(name).digest()
  return expected.length === actual.length && timingSafeEqual(expected, actual)
}

/** A pattern of known_hosts or of ssh_config(5). */
export function compileWildcard(pattern: string): RegExp {
  const escaped = pattern.replace(/[\\^$.|+()[\]{}]/g, '\\$&')
  return new RegExp(`^${escaped.replaceAll('*', '.*').replaceAll('?', '.')}$`, 'i')
}

/** Also matches within the full output of `ssh-keygen -lf`, such as "256 SHA256:… root@pve1 (ED25519)". */
const sha256Pattern = /(?<![\w/+])SHA256:[A-Za-z0-9+/]{43}(?![\w/+])/
const md5Pattern = /(?:[0-9a-f]{2}:){15}[0-9a-f]{2}/i

/** Extracts the fingerprint from a text. Throws a FailureError (exit 2) if there is none. */
export function parseSshKeyFingerprint(text: string, where: string): string {
  const found = sha256Pattern.exec(text)?.[0]
  if (found !== undefined) return found
  const isMd5 = md5Pattern.test(text)
  const what = isMd5 ? 'this is an MD5 fingerprint, which can be forged' : 'this is not a fingerprint'
  const keygen = `ssh-keygen ${isMd5 ? '-E sha256 ' : ''}-lf /etc/ssh/ssh_host_ed25519_key.pub`
  const next = `run "${keygen}" on the host's console and copy the fingerprint ("SHA256:" followed by 43 characters)`
  throw usageError('usage', where, { what, next })
}
