/**
 * Parses what a SOPS file reveals without a key: its values in order, which of them are encrypted, and its recipients.
 */
import type { Id } from '../../../renderers/shared/model/lab.ts'
import { textSpanToSourcePosition, type TextSpan } from '../definition/problem.ts'
import { parseYaml } from '../definition/yaml/parse-yaml.ts'
import { isOrderedYamlMap, nonAgeKeyTypes, arrayOrEmpty, type OrderedYamlMap } from './yaml-values.ts'
import { createSopsEncryptedKeyMatcher, unsupportedSopsEncryptionReason } from './encryption-rule.ts'
import { invalidSopsFileError, missingSopsMacError, modifiedSopsMacError } from './errors.ts'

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
  /**
   * Why the file needs the `sops` program, or null if age is enough. The text completes a message that ends in "because
   * it".
   */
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
  const [lastModified, mac] = [metadata.get('lastmodified'), metadata.get('mac')]
  if (typeof mac !== 'string' || mac === '') throw missingSopsMacError(at(locate(['sops'], true)))
  if (typeof lastModified !== 'string') throw modifiedSopsMacError(at(locate(['sops'], true)))
  const groups = keyGroups(metadata)
  const [group = new Map()] = groups
  const otherKeys = nonAgeKeyTypes.filter((source) => arrayOrEmpty(group.get(source)).length > 0)
  const recipients = arrayOrEmpty(group.get('age')).flatMap(parseAgeRecipient)
  const unsupportedSetup =
    groups.length > 1 ? 'splits its data key over several key groups' : unsupportedSopsEncryptionReason(metadata)
  const isEncrypted = unsupportedSetup === null ? createSopsEncryptedKeyMatcher(metadata) : () => true
  const values = [...root].flatMap(([key, value]) => {
    const keyPath = [String(key)]
    return key === 'sops'
      ? []
      : collectLeaves(value, { path: keyPath, indexedPath: keyPath, isInList: false }, isEncrypted)
  })
  const macOnlyEncrypted = metadata.get('mac_only_encrypted') === true
  return {
    values,
    lastModified,
    mac,
    macOnlyEncrypted,
    recipients,
    otherKeys,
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
  return unsupported === undefined
    ? null
    : `contains an unencrypted timestamp or fractional number, which only sops can verify: ${unsupported.id}`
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

type ValuePosition = Pick<SopsFileEntry, 'path' | 'indexedPath' | 'isInList'>

function collectLeaves(
  value: unknown,
  position: ValuePosition,
  isEncrypted: (path: readonly string[]) => boolean,
): SopsFileEntry[] {
  const { path, indexedPath } = position
  if (isOrderedYamlMap(value)) {
    return [...value].flatMap(([name, member]) => {
      const key = String(name)
      return collectLeaves(
        member,
        { ...position, path: [...path, key], indexedPath: [...indexedPath, key] },
        isEncrypted,
      )
    })
  }
  if (Array.isArray(value)) {
    return value.flatMap((member, index) =>
      collectLeaves(member, { path, indexedPath: [...indexedPath, String(index)], isInList: true }, isEncrypted),
    )
  }
  return value === null ? [] : [{ ...position, id: path.join('.'), value, isEncrypted: isEncrypted(path) }]
}
