/**
 * Says whether a text has a secret in plain text, and where. The check and every output ask here, so that what is
 * reported is also hidden. A finding is an error, so the patterns avoid false positives.
 */
import { hasSecretInUrl } from '../health/alert-targets.ts'
import { findPrivateKeys } from './private-keys.ts'
import { findSettings, readLineBefore, type Candidate } from './settings.ts'
import { classifySettingName, isLiteralSecret, isVendorDefault } from './words.ts'

export interface PlaintextSecret {
  /** Offsets in UTF-16 units. They exclude the value's quotes, and `end` is exclusive. */
  readonly start: number
  readonly end: number
  readonly value: string
  /** The name of the setting, or a word such as "password" if it has none. */
  readonly name: string
  /**
   * "default" is a password that everybody knows, and "commented" is a setting that is commented out. A service sets
   * "overridden" if a stored secret replaces the value.
   */
  readonly kind: 'private-key' | 'password' | 'default' | 'commented' | 'overridden'
}

/** Every pattern needs one of these, so most texts are searched no further. */
const triggerPattern =
  /pass|pw|secret|token|key|psk|auth|credential|cookie|community|monitor |@(?:tcp|unix)?\(|identified|private|begin|:\/\/|:0:|[\s"']-[a-z-]|gh._|github_|glpat|xox|_live_|hvs\.|K10|eyJ|LS0t|AGE-/i

/** Sorted, and without overlaps. `path` is the file's, because some files are secret only by their name. */
export function findPlaintextSecrets(text: string, path = ''): readonly PlaintextSecret[] {
  if (!triggerPattern.test(text) && !triggerPattern.test(path)) return []

  const keys = findPrivateKeys(text).map((key) => ({ ...key, value: text.slice(key.start, key.end) }))
  const found: PlaintextSecret[] = keys.map((key) => ({ ...key, kind: 'private-key' }))

  const fileName = path.replace(/\.njk$/, '')
  for (const candidate of [...findSettings(text, fileName), ...findTokens(text), ...findByFileName(text, fileName)]) {
    const value = text.slice(candidate.start, candidate.end)
    found.push({ ...candidate, value, kind: classify(text, candidate, value) })
  }

  const secrets: PlaintextSecret[] = []
  for (const secret of found.toSorted((a, b) => a.start - b.start || b.end - a.end))
    if (secret.start >= (secrets.at(-1)?.end ?? 0)) secrets.push(secret)
  return secrets
}

function classify(text: string, { start, name }: Candidate, value: string): PlaintextSecret['kind'] {
  if (isVendorDefault(value)) return 'default'
  if (/^\s*(?:[#;]|\/\/\s)/.test(readLineBefore(text, start))) return 'commented'
  return /private[_-]?key$/i.test(name) ? 'private-key' : 'password'
}

/** Tokens whose issuer gives them a form of their own. The first group is the secret part. */
const tokenPatterns = [
  /\b(gh[pousr]_[A-Za-z\d]{30,}|github_pat_\w{40,}|glpat-[\w-]{20,}|xox[abpr]-[\w-]{20,}|tskey-[\w-]{20,})/dg,
  /\b([sr]k_live_\w{20,}|hvs\.[\w-]{24,}|K10[\da-f]{64}::\w+:\w+)/dg,
  /(?<![\w-])(eyJ[\w-]{10,}\.eyJ[\w-]{10,}\.[\w-]{20,})/dg,
  /\/\/(?:hooks\.slack\.com\/services|discord(?:app)?\.com\/api\/webhooks)\/([\w/-]{30,})/dg,
  /\/\/api\.telegram\.org\/bot(\d+:[\w-]{30,})/dg,
  /\bPVEAPIToken=[^\s=]{1,200}=([\da-f-]{36})/dg,
  // A login in Docker's config.json.
  /"auth": ?"((?=[a-z]*[A-Z])[A-Za-z\d+/]{16,}=*)"/dg,
  // A key in a Ceph keyring.
  /\bkey ?= ?(AQ[A-Za-z\d+/]{36}==)/dg,
]

function findTokens(text: string): readonly Candidate[] {
  return tokenPatterns.flatMap((pattern) => findFirstGroups(text, pattern, 'token'))
}

function findFirstGroups(text: string, pattern: RegExp, name: string): Candidate[] {
  return Array.from(text.matchAll(pattern), ({ indices }) => {
    const [start, end] = indices![1]!
    return { start, end, name }
  })
}

/** For the formats in which nothing but the file's name says that a word is a password. */
function findByFileName(text: string, path: string): readonly Candidate[] {
  const fileName = path.slice(path.lastIndexOf('/') + 1)
  const findValues = (pattern: RegExp, name: string) =>
    findFirstGroups(text, pattern, name).filter(({ start, end }) => isLiteralSecret(text.slice(start, end), 'password'))

  if (fileName.endsWith('pgpass')) return findValues(/^(?!#)(?:[^:\n]*:){4}([^\r\n]+)/dgm, 'password')
  if (fileName === 'sasl_passwd') return findValues(/^[^#\s]\S*[ \t]+[^\s:]+:([^\r\n]+)/dgm, 'password')

  const name = fileName.replace(/\.txt$/, '')
  const isKeyFile = /(?:\.key|private[_-]?key)$/i.test(name) && !/pub/i.test(name)
  if (isKeyFile) return findValues(/^\s*(\S{16,})\s*$/dg, 'private_key')
  // "password=" is a setting without its value, and other words that end so are in base64.
  return classifySettingName(name) === 'password' || /(?:^|[._-])(?:token|secret|api_?key)$/i.test(name)
    ? findValues(/^\s*(?!password=)([^\s:=]+=*)\s*$/dg, name)
    : []
}

/**
 * For a value in one of the lab's YAML files, at these keys. A key says something about its value only under "options",
 * where the keys are those of another program. The offsets are then not those in `value`.
 */
export function findSecretsInSetting(keys: readonly (string | number)[], value: string): readonly PlaintextSecret[] {
  if (keys.at(-1) === 'url' && ['webhook', 'ntfy'].includes(String(keys.at(-2))) && hasSecretInUrl(value))
    return findSecretAlertUrls(value)
  const withKey = keys.at(-2) === 'options' ? findPlaintextSecrets(`${keys.at(-1)}: ${value}`) : []
  return withKey.length > 0 ? withKey : findPlaintextSecrets(value)
}

/** For a text about alerts. The URL of their target is often all that is needed to send or read them. */
export function findSecretAlertUrls(text: string): readonly PlaintextSecret[] {
  return Array.from(text.matchAll(/(https?:\/\/[^\s"'/?]+[/?])([^\s"']+)/dg))
    .filter(([url]) => hasSecretInUrl(url))
    .map(({ 2: value = '', indices }) => ({
      start: indices![2]![0],
      end: indices![2]![1],
      value,
      name: 'url',
      kind: 'password',
    }))
}

/** A secret in one argument of a command. The offsets refer to that argument. */
export interface CommandSecret extends PlaintextSecret {
  readonly index: number
}

/** For a command that is a list of arguments, in which an option and its value may be two. */
export function findSecretsInCommand(command: readonly string[]): readonly CommandSecret[] {
  const inLine = findPlaintextSecrets(command.join(' '))
  const secrets: CommandSecret[] = []
  let offset = 0

  for (const [index, word] of command.entries()) {
    const own = findPlaintextSecrets(word)
    const joined = inLine.find(({ start }) => start >= offset && start < offset + word.length)
    if (own.length > 0) secrets.push(...own.map((secret) => ({ ...secret, index })))
    else if (joined !== undefined) {
      // The value is the rest of its argument, whatever characters it has.
      const start = joined.start - offset
      secrets.push({ ...joined, index, start, end: word.length, value: word.slice(start) })
    }
    offset += word.length + 1
  }
  return secrets
}
