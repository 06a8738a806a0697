/** Parses what a SOPS file reveals without a key: its values in order, which are encrypted, and its recipients. */
import type { Id } from '../../../renderers/shared/model/lab.ts'
import type { TextSpan } from '../../../renderers/shared/text-span.ts'
import { textSpanToSourcePosition } from '../definition/source-position.ts'
import { parseYaml } from '../definition/yaml/parse-yaml.ts'
import { invalidSopsFileError, missingSopsMacError, modifiedSopsMacError } from './errors.ts'
import { compileGoRegExp } from './go-regexp.ts'

export interface SopsFile {
  /** In file order, which is the order that the MAC covers. */
  readonly values: readonly SopsFileEntry[]
  readonly lastModified: string
  /** The MAC, encrypted like a value. */
  readonly mac: string
  readonly macOnlyEncrypted: boolean
  readonly recipients: readonly AgeRecipient[]
  /** The key types other than age for which the data key is also encrypted, such as "pgp" or "kms". */
  readonly otherKeys: readonly string[]
  /** Why the file needs the `sops` program, or null if age is enough. The text follows "because it". */
  readonly unsupportedReason: string | null
  /** Whether the file's rules encrypt the value at this key path. */
  shouldEncrypt(path: readonly string[]): boolean
  /** Returns the location of the value at this path of keys and list indexes, such as "lab/secrets.yaml:12". */
  locate(indexedPath: readonly string[]): string
}

export interface SopsFileEntry {
  /** The key path. Lists add no segment, because SOPS encrypts all items under the list's path. */
  readonly path: readonly string[]
  readonly id: Id
  /** Like `path`, but including list indexes. */
  readonly indexedPath: readonly string[]
  readonly isInList: boolean
  readonly value: unknown
  readonly isEncrypted: boolean
}

export interface AgeRecipient {
  readonly recipient: string
  /** The data key encrypted for this recipient, in age's ASCII armor. */
  readonly encrypted: string
}

/**
 * Parses a SOPS file in YAML (getsops.io, stores/yaml). `file` is its name in error messages. Throws a FailureError if
 * the text is not a SOPS file or has no MAC.
 */
export function parseSopsFile(text: string, file: string): SopsFile {
  const { problems, toOrderedValue, locate } = parseYaml(text)
  const at = (span: TextSpan) => `${file}:${textSpanToSourcePosition(text, span, true).line}`
  if (problems.length > 0) throw invalidSopsFileError(at(problems[0]!.at), problems[0]!.message)
  const root = toOrderedValue()
  const metadata = isOrderedYamlMap(root) ? root.get('sops') : undefined
  if (!isOrderedYamlMap(root) || !isOrderedYamlMap(metadata))
    throw invalidSopsFileError(file, 'it has no "sops" section')
  const lastModified = metadata.get('lastmodified')
  const mac = metadata.get('mac')
  if (typeof mac !== 'string' || mac === '') throw missingSopsMacError(at(locate(['sops'], true)))
  if (typeof lastModified !== 'string') throw modifiedSopsMacError(at(locate(['sops'], true)))
  const groups = keyGroups(metadata)
  const [group = new Map()] = groups
  const unsupportedSetup =
    groups.length > 1 ? 'splits its data key over several key groups' : unsupportedSopsEncryptionReason(metadata)
  const isEncrypted = unsupportedSetup === null ? createSopsEncryptedKeyMatcher(metadata) : () => true
  const values = collectLeaves(root, isEncrypted)
  const macOnlyEncrypted = metadata.get('mac_only_encrypted') === true
  return {
    values,
    lastModified,
    mac,
    macOnlyEncrypted,
    recipients: arrayOrEmpty(group.get('age')).flatMap(parseAgeRecipient),
    otherKeys: nonAgeKeyTypes.filter((source) => arrayOrEmpty(group.get(source)).length > 0),
    unsupportedReason: unsupportedSetup ?? (macOnlyEncrypted ? null : unsupportedPlaintextReason(values)),
    shouldEncrypt: isEncrypted,
    locate: (indexedPath) => at(locate(indexedPath, true)),
  }
}

/**
 * Checks for unencrypted times and numbers, which SOPS hashes into the MAC in Go's format: times with their zone, and
 * numbers without an exponent. Any value that looks like a time counts as one, because the parser no longer knows
 * whether it was quoted.
 */
function unsupportedPlaintextReason(values: readonly SopsFileEntry[]): string | null {
  const unsupported = values.find(({ value, isEncrypted }) => {
    if (isEncrypted) return false
    return typeof value === 'number' ? !Number.isSafeInteger(value) : /^\d{4}-\d\d?-\d\d?/.test(String(value))
  })
  if (unsupported === undefined) return null
  return `contains an unencrypted timestamp or fractional number, which only sops can verify: ${unsupported.id}`
}

/** SOPS writes the keys of a single group directly into the metadata, and looks there first. */
function keyGroups(metadata: OrderedYamlMap): readonly OrderedYamlMap[] {
  const isDirect = ['age', ...nonAgeKeyTypes].some((source) => arrayOrEmpty(metadata.get(source)).length > 0)
  return isDirect ? [metadata] : arrayOrEmpty(metadata.get('key_groups')).filter(isOrderedYamlMap)
}

function parseAgeRecipient(entry: unknown): AgeRecipient[] {
  const [recipient, encrypted] = isOrderedYamlMap(entry) ? [entry.get('recipient'), entry.get('enc')] : []
  return typeof recipient === 'string' && typeof encrypted === 'string' ? [{ recipient, encrypted }] : []
}

function collectLeaves(root: OrderedYamlMap, isEncrypted: SopsFile['shouldEncrypt']): SopsFileEntry[] {
  const leaves: SopsFileEntry[] = []
  const visit = (value: unknown, path: readonly string[], indexedPath: readonly string[]): void => {
    const isInList = indexedPath.length > path.length
    if (isOrderedYamlMap(value))
      for (const [key, member] of value) visit(member, [...path, String(key)], [...indexedPath, String(key)])
    else if (Array.isArray(value))
      for (const [index, member] of value.entries()) visit(member, path, [...indexedPath, String(index)])
    else if (value !== null)
      leaves.push({ path, indexedPath, isInList, id: path.join('.'), value, isEncrypted: isEncrypted(path) })
  }
  for (const [key, value] of root) if (key !== 'sops') visit(value, [String(key)], [String(key)])
  return leaves
}

/** At most one rule, which is matched against a value's key path, decides what is encrypted (getsops.io, sops.go). */
const keyRules = {
  unencrypted_suffix: { wanted: false, matches: (suffix: string) => (key: string) => key.endsWith(suffix) },
  encrypted_suffix: { wanted: true, matches: (suffix: string) => (key: string) => key.endsWith(suffix) },
  unencrypted_regex: { wanted: false, matches: regexMatcher },
  encrypted_regex: { wanted: true, matches: regexMatcher },
}
const commentRules = ['unencrypted_comment_regex', 'encrypted_comment_regex']
const ruleNames = [...Object.keys(keyRules), ...commentRules]

/** Returns why quorate cannot tell which values are encrypted, or null if it can. The text follows "because it". */
function unsupportedSopsEncryptionReason(metadata: OrderedYamlMap): string | null {
  const set = ruleNames.filter((name) => stringSetting(metadata, name) !== '')
  if (set.length > 1) return `has more than one rule for which values are encrypted: ${set.join(', ')}`
  const [name] = set
  if (name === undefined) return null
  if (commentRules.includes(name)) return `uses comments to select which values are encrypted: ${name}`
  try {
    createSopsEncryptedKeyMatcher(metadata)
    return null
  } catch {
    return `has a regular expression that only sops can parse: ${name}`
  }
}

/**
 * Returns a function that tells whether the value at a key path is encrypted. SOPS tests every key in the path. Without
 * a rule, a key that ends in `_unencrypted` disables encryption.
 */
function createSopsEncryptedKeyMatcher(metadata: OrderedYamlMap): (path: readonly string[]) => boolean {
  for (const [name, { wanted, matches }] of Object.entries(keyRules)) {
    const rule = stringSetting(metadata, name)
    if (rule === '') continue
    const matchesKey = matches(rule)
    return (path) => path.some(matchesKey) === wanted
  }
  return (path) => !path.some((key) => key.endsWith('_unencrypted'))
}

function stringSetting(metadata: OrderedYamlMap, name: string): string {
  const value = metadata.get(name)
  return typeof value === 'string' ? value : ''
}

function regexMatcher(expression: string): (key: string) => boolean {
  const compiled = compileGoRegExp(expression)
  return (key) => compiled.test(key)
}

/** A YAML map that was parsed with its order preserved. */
export type OrderedYamlMap = ReadonlyMap<unknown, unknown>

/** SOPS's names for key types other than age, as used in encrypted files and in .sops.yaml. */
export const nonAgeKeyTypes = ['pgp', 'kms', 'gcp_kms', 'hckms', 'azure_kv', 'hc_vault']

export function isOrderedYamlMap(value: unknown): value is OrderedYamlMap {
  return value instanceof Map
}

export function arrayOrEmpty(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : []
}
