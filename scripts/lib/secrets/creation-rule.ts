/** Reads the required recipients of the lab's secrets from .sops.yaml, as SOPS does (getsops.io, config/config.go). */
import { readFile } from 'node:fs/promises'
import { dirname, join, relative, sep } from 'node:path'
import { parseYaml } from '../definition/yaml/parse-yaml.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { compileGoRegExp } from './go-regexp.ts'
import { isOrderedYamlMap, nonAgeKeyTypes, arrayOrEmpty, type OrderedYamlMap } from './yaml-values.ts'

export interface SopsCreationRule {
  /** The path of the .sops.yaml, relative to the repository root. */
  readonly file: string
  /** Sorted and without duplicates. Empty if `problem` is set. */
  readonly recipients: readonly string[]
  /** The key types other than age, such as "pgp" or "kms". */
  readonly otherKeys: readonly string[]
  /** The number of key groups that must each contribute a key. Absent if any single recipient can decrypt. */
  readonly groupThreshold?: number
  /**
   * Why .sops.yaml has no usable rule for the file, or null if it has one. The text has no subject, because the message
   * puts "it" in front.
   */
  readonly problem: string | null
}

/**
 * Returns the rule for a file from the nearest .sops.yaml in its folder or above, up to the repository root. Null if
 * there is no .sops.yaml.
 */
export async function findSopsCreationRule(file: string, repoRoot: string): Promise<SopsCreationRule | null> {
  for (let folder = dirname(file); ; folder = dirname(folder)) {
    const path = join(folder, '.sops.yaml')
    const text = await readFile(path, 'utf8').catch(() => null)
    if (text !== null) {
      const relativePosix = (from: string, to: string) => relative(from, to).split(sep).join('/')
      return { file: relativePosix(repoRoot, path), ...parseSopsCreationRule(text, relativePosix(folder, file)) }
    }
    if (folder === repoRoot || folder === dirname(folder)) return null
  }
}

/** `path` is the encrypted file's path, relative to the folder of the .sops.yaml. */
export function parseSopsCreationRule(text: string, path: string): Omit<SopsCreationRule, 'file'> {
  const invalid = (problem: string) => ({ recipients: [], otherKeys: [], problem })
  const { problems, toOrderedValue } = parseYaml(text)
  const root = toOrderedValue()
  if (problems.length > 0) return invalid(`is not valid YAML: ${problems[0]!.message}`)
  const rules = isOrderedYamlMap(root) ? arrayOrEmpty(root.get('creation_rules')).filter(isOrderedYamlMap) : []
  let rule: OrderedYamlMap | undefined
  try {
    rule = rules.find((one) => matchesPath(one, path))
  } catch {
    return invalid('has a "path_regex" that SOPS or quorate cannot parse')
  }
  if (rule === undefined) return invalid(`has no rule in "creation_rules" whose "path_regex" matches ${path}`)
  // If a rule has key groups, SOPS ignores the keys outside them.
  const keyGroups = arrayOrEmpty(rule.get('key_groups')).filter(isOrderedYamlMap)
  const groups = keyGroups.length > 0 ? keyGroups.flatMap(expandMergedGroups) : [rule]
  const recipients = groups.flatMap((group) => parseKeyList(group.get('age')))
  const others = [...nonAgeKeyTypes, 'azure_keyvault', 'hc_vault_transit_uri', 'hc_vault']
  const otherKeys = others.filter((source) => groups.some((group) => parseKeyList(group.get(source)).length > 0))
  const threshold = Number(rule.get('shamir_threshold') ?? 0)
  const groupThreshold = keyGroups.length > 1 ? threshold || keyGroups.length : 1
  return {
    recipients: unique(recipients).toSorted(),
    otherKeys: unique(otherKeys),
    ...(groupThreshold > 1 ? { groupThreshold } : {}),
    problem: null,
  }
}

/** Returns the position in `creation_rules` of the rule that applies. The text must have one. */
export function findSopsCreationRuleIndex(text: string, path: string): number {
  const root = parseYaml(text).toOrderedValue()
  const rules = isOrderedYamlMap(root) ? arrayOrEmpty(root.get('creation_rules')) : []
  return rules.findIndex((rule) => isOrderedYamlMap(rule) && matchesPath(rule, path))
}

/** A group includes the keys of the groups that it merges. */
function expandMergedGroups(group: OrderedYamlMap): readonly OrderedYamlMap[] {
  return [group, ...arrayOrEmpty(group.get('merge')).filter(isOrderedYamlMap).flatMap(expandMergedGroups)]
}

function matchesPath(rule: OrderedYamlMap, path: string): boolean {
  const expression = rule.get('path_regex')
  return typeof expression !== 'string' || expression === '' || compileGoRegExp(expression).test(path)
}

/** Accepts a comma-separated string, or a list of such strings. */
function parseKeyList(value: unknown): readonly string[] {
  if (typeof value !== 'string')
    return arrayOrEmpty(value).flatMap((key) => (typeof key === 'string' ? parseKeyList(key) : 'unknown'))
  return value
    .split(',')
    .map((key) => key.trim())
    .filter((key) => key !== '')
}
