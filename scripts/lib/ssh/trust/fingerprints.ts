/** Parses the fingerprints that the user confirmed, given as HOST=FINGERPRINT arguments or in a file. */
import { usageError } from '../../failure.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

/** The fingerprints of each host, in the order given. */
export type ConfirmedFingerprints = ReadonlyMap<string, readonly string[]>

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

/** Each argument is HOST or HOST=FINGERPRINT. Returns all named hosts and their fingerprints. */
export function parseFingerprintArgs(args: readonly string[]): {
  readonly hosts: readonly string[]
  readonly confirmed: ConfirmedFingerprints
} {
  const pairs = args.map((arg) => /^([^=]*)(?:=(.*))?$/s.exec(arg) ?? [arg, arg])
  const given = pairs.flatMap(([arg = '', host = '', text]) =>
    text === undefined ? [] : [[host, parseSshKeyFingerprint(text, arg)] as const],
  )
  return { hosts: unique(pairs.map(([, host = '']) => host)), confirmed: groupByHost(given) }
}

/**
 * Each line has a host name followed by a fingerprint or the full ssh-keygen output. Empty lines and lines that start
 * with "#" are skipped.
 */
export function parseFingerprintFile(text: string, file: string): ConfirmedFingerprints {
  const lines = text.split(/\r?\n/).map((line, index) => ({ line: line.trim(), where: `${file}:${index + 1}` }))
  return groupByHost(
    lines
      .filter(({ line }) => line !== '' && !line.startsWith('#'))
      .map(({ line, where }) => [line.split(/[\s=]/)[0] ?? '', parseSshKeyFingerprint(line, where)] as const),
  )
}

function groupByHost(pairs: readonly (readonly [host: string, fingerprint: string])[]): ConfirmedFingerprints {
  const all = new Map<string, readonly string[]>()
  for (const [host, fingerprint] of pairs) all.set(host, unique([...(all.get(host) ?? []), fingerprint]))
  return all
}
