/** Detects text that an import must not store. This includes more than `check` reports, because a doubt costs little here. */
import type { RunningHostFile } from '../../../renderers/renderer.ts'
import { findPlaintextSecrets } from '../../../renderers/shared/plaintext-secrets/find-secrets.ts'
import { findLineOfSecret } from '../../../renderers/shared/plaintext-secrets/report-secret.ts'

const keywords =
  'pass(?:word|wd|phrase|code)?|pwd|psk|secret|token|bearer|authorization|credentials?|r[ow]community|client-key|(?:api|access|auth|private|preshared|wireless|wep)[_-]?key'
/** A plain number is not treated as a secret, because corosync has a "token" of 3000. */
const valuePattern = String.raw`(?!\d{1,6}\s*$)\S`

/** Applied to the whole text, including comments. */
const anywherePatterns: readonly RegExp[] = [
  // "password = hunter2". Also matches in comments, because the setting may be commented out.
  new RegExp(String.raw`(?<![a-z])(?:${keywords})["']?[ \t]*[:=]\s*${valuePattern}`, 'im'),
  /-----BEGIN [A-Z ]*PRIVATE KEY/,
  // A password in a URL or on a command line.
  /:\/\/[^/\s:@]*:[^/\s@]+@/,
  /\bcurl\b.*\s(?:-u|--user)[\s=]*[^\s:]+:\S/,
  /\b(?:mysql|mariadb)[\w-]*\s(?:.*\s)?-p\S/,
  /\bsshpass\s+-p/,
  // A password hash; see crypt(5).
  /\$(?:[1567y]|2[abxy]|gy)\$\S/,
]

/** Applied only outside comments, because prose often contains words such as "pass" and "token". */
const uncommentedPatterns: readonly RegExp[] = [
  // A keyword, whitespace and a value. Excludes keepalived's "auth_type PASS", which is followed by another setting,
  // and "ip token", which sets an address; see ip(8).
  new RegExp(String.raw`(?<![a-z])(?<!auth_type[ \t]+)(?<!\bip[ \t]+)(?:${keywords})["']?\s+${valuePattern}`, 'im'),
  // tinc's Proxy setting: type, address, port, user and password.
  /^[ \t]*proxy[ \t]*[= \t][ \t]*\S+[ \t]+\S+[ \t]+\d+[ \t]+\S/im,
  // HAProxy's "auth user:password".
  /\bauth[ \t]+[^\s:]+:\S/,
]

/** Returns a line number (from 1), or null. Errs on the side of false positives. */
function findFirstLineWithSecret(text: string): number | null {
  const uncommented = text.replaceAll(/^[ \t]*[#;!](?!!).*/gm, '')
  const lines = [
    ...findPlaintextSecrets(text).map((secret) => findLineOfSecret(text, secret)),
    ...anywherePatterns.map((pattern) => firstMatchingLine(text, pattern)),
    ...uncommentedPatterns.map((pattern) => firstMatchingLine(uncommented, pattern)),
  ]
  const found = lines.filter((line) => line > 0)
  return found.length === 0 ? null : Math.min(...found)
}

/** Returns 0 if there is no match. */
function firstMatchingLine(text: string, pattern: RegExp): number {
  const at = text.search(pattern)
  return at < 0 ? 0 : text.slice(0, at).split('\n').length
}

export function mayContainSecret(text: string): boolean {
  return findFirstLineWithSecret(text) !== null
}

/** A guest's notes are Markdown, in which "#" starts no comment, and markup may separate a keyword from its value. */
const notesPattern = new RegExp(
  String.raw`(?<![a-z])(?:(?:${keywords})(?![a-z])|(?:pw|pin)\W*[:=])[\W_]*\w|\b(?:login|user)\W+\S+ / \S`,
  'i',
)

/** `key` is one of a guest's `create.options`. */
export function mayOptionContainSecret(key: string, value: string | number | boolean): boolean {
  return mayContainSecret(`${key}: ${value}`) || (key === 'description' && notesPattern.test(String(value)))
}

/**
 * Why a file must not be imported; null if it is safe. A file that is not world-readable counts as sensitive even if no
 * pattern matches, unless `isPlain` says that its format cannot contain secrets.
 */
export function sensitiveFileReason({ text, mode }: Omit<RunningHostFile, 'owner'>, isPlain: boolean): string | null {
  const line = findFirstLineWithSecret(text)
  if (line !== null) return `line ${line} may contain a secret`
  const isPrivate = (Number.parseInt(mode, 8) & 0o004) === 0
  return !isPlain && isPrivate ? 'it is not world-readable, so it may contain a secret' : null
}
