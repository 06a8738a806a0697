/** What must not come into a repository in clear. */
import type { RunningFile } from '../../../../renderers/renderer.ts'

const words =
  'pass(?:word|wd|phrase|code)?|pwd|psk|secret|token|bearer|authorization|credentials?|r[ow]community|(?:api|access|auth|private|preshared|wireless|wep)[_-]?key'
/** A number alone is none: corosync has a "token" of 3000. */
const value = String.raw`(?!\d{1,6}\s*$)\S`

/** Of a whole text. */
const signs: readonly RegExp[] = [
  // "password = hunter2", in a comment, too: somebody left it out for a while.
  new RegExp(String.raw`(?<![a-z])(?:${words})["']?[ \t]*[:=]\s*${value}`, 'im'),
  /-----BEGIN [A-Z ]*PRIVATE KEY/,
  // A password in an address, and one that a program is given.
  /:\/\/[^/\s:@]*:[^/\s@]+@/,
  /\bcurl\b.*\s(?:-u|--user)[\s=]*[^\s:]+:\S/,
  /\b(?:mysql|mariadb)[\w-]*\s(?:.*\s)?-p\S/,
  /\bsshpass\s+-p/,
  // crypt(5)
  /\$(?:[1567y]|2[abxy]|gy)\$\S/,
]

/** Where it is no comment: people write there of what passes, and of tokens. */
const settings: readonly RegExp[] = [
  // A value behind such a word and a blank. keepalived's "auth_type PASS" is followed by another setting, and ip(8) sets a "token", which is an address.
  new RegExp(String.raw`(?<![a-z])(?<!auth_type[ \t]+)(?<!\bip[ \t]+)(?:${words})["']?\s+${value}`, 'im'),
  // tinc: type, address, port, user and password.
  /^[ \t]*proxy[ \t]*[= \t][ \t]*\S+[ \t]+\S+[ \t]+\d+[ \t]+\S/im,
  // HAProxy: a user and a password.
  /\bauth[ \t]+[^\s:]+:\S/,
]

/** The first line, from 1, that may hold a secret; null for none. It is better to be wrong with one. */
export function secretLine(text: string): number | null {
  const bare = text.replaceAll(/^[ \t]*[#;!](?!!).*/gm, '')
  const lines = [...signs.map((sign) => lineAt(text, sign)), ...settings.map((sign) => lineAt(bare, sign))]
  const found = lines.filter((line) => line > 0)
  return found.length === 0 ? null : Math.min(...found)
}

/** 0 where there is none. */
function lineAt(text: string, sign: RegExp): number {
  const at = text.search(sign)
  return at < 0 ? 0 : text.slice(0, at).split('\n').length
}

/** Whether a text may hold a secret. */
export function maySecret(text: string): boolean {
  return secretLine(text) !== null
}

/**
 * Why a file stays on its host alone; null where everybody may know it. Whoever keeps others from reading it has a reason that no list of words knows,
 * unless it `isPlain`: of a format without a place for secrets.
 */
export function whyPrivate({ text, mode }: Pick<RunningFile, 'text' | 'mode'>, isPlain: boolean): string | null {
  const line = secretLine(text)
  if (line !== null) return `line ${line} may contain a secret`
  return !isPlain && (Number.parseInt(mode, 8) & 0o004) === 0 ? 'not everybody may read it there' : null
}
