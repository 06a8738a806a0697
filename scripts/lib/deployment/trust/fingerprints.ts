/** Fingerprints that a person confirmed, as they were given: HOST=FINGERPRINT, or lines of a file. */
import { FailureError } from '../../failure.ts'

/** By host, in the order in which they were given. */
export type Confirmed = ReadonlyMap<string, readonly string[]>

/** What `ssh-keygen -lf` prints may be around it: "256 SHA256:… root@pve1 (ED25519)". */
const sha256 = /(?<![\w/+])SHA256:[A-Za-z0-9+/]{43}(?![\w/+])/
const md5 = /(?:[0-9a-f]{2}:){15}[0-9a-f]{2}/i

/** The fingerprint in a text. Throws a FailureError (exit 2) where there is none. */
export function fingerprintIn(text: string, where: string): string {
  const found = sha256.exec(text)?.[0]
  if (found !== undefined) return found
  const isMd5 = md5.test(text)
  const what = isMd5 ? 'this is an MD5 fingerprint, which can be forged' : 'this is no fingerprint'
  const keygen = `ssh-keygen ${isMd5 ? '-E sha256 ' : ''}-lf /etc/ssh/ssh_host_ed25519_key.pub`
  const next = `copy what "${keygen}" prints on the host's own console: SHA256: and 43 characters`
  throw new FailureError({ code: 'usage', what, where, now: 'no host was contacted', next }, 2)
}

/** Each word is HOST or HOST=FINGERPRINT. Gives the hosts, and what was confirmed of them. */
export function confirmedIn(words: readonly string[]): {
  readonly hosts: readonly string[]
  readonly confirmed: Confirmed
} {
  const pairs = words.map((word) => /^([^=]*)(?:=(.*))?$/s.exec(word) ?? [word, word])
  const given = pairs.flatMap(([word = '', host = '', text]) =>
    text === undefined ? [] : [[host, fingerprintIn(text, word)] as const],
  )
  return { hosts: [...new Set(pairs.map(([, host = '']) => host))], confirmed: byHost(given) }
}

/** A line for each: HOST, then the fingerprint or all that ssh-keygen printed. Empty lines and those that begin with "#" are passed over. */
export function confirmedInFile(text: string, file: string): Confirmed {
  const lines = text.split(/\r?\n/).map((line, index) => ({ line: line.trim(), where: `${file}:${index + 1}` }))
  return byHost(
    lines
      .filter(({ line }) => line !== '' && !line.startsWith('#'))
      .map(({ line, where }) => [line.split(/[\s=]/)[0] ?? '', fingerprintIn(line, where)] as const),
  )
}

function byHost(pairs: readonly (readonly [host: string, fingerprint: string])[]): Confirmed {
  const all = new Map<string, readonly string[]>()
  for (const [host, fingerprint] of pairs) all.set(host, [...new Set([...(all.get(host) ?? []), fingerprint])])
  return all
}
