/**
 * Determines which values of a SOPS file are encrypted. At most one rule, which is matched against a value's key path,
 * decides this (getsops.io, sops.go).
 */
import { compileGoRegExp } from './go-regexp.ts'
import type { OrderedYamlMap } from './yaml-values.ts'

const keyRules = {
  unencrypted_suffix: { wanted: false, matches: (suffix: string) => (key: string) => key.endsWith(suffix) },
  encrypted_suffix: { wanted: true, matches: (suffix: string) => (key: string) => key.endsWith(suffix) },
  unencrypted_regex: { wanted: false, matches: regexMatcher },
  encrypted_regex: { wanted: true, matches: regexMatcher },
}
const commentRules = ['unencrypted_comment_regex', 'encrypted_comment_regex']
const ruleNames = [...Object.keys(keyRules), ...commentRules]

/**
 * Returns why quorate cannot tell which values are encrypted, or null if it can. The text completes a message that ends
 * in "because it".
 */
export function unsupportedSopsEncryptionReason(metadata: OrderedYamlMap): string | null {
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
export function createSopsEncryptedKeyMatcher(metadata: OrderedYamlMap): (path: readonly string[]) => boolean {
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
