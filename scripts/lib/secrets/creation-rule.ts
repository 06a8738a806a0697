/** Reads the recipients from .sops.yaml as SOPS does (getsops.io, config/config.go), and adds the first one. */
import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join, relative, sep } from 'node:path'
import { existsSync } from 'node:fs'
import { parseYaml } from '../definition/yaml/parse-yaml.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { setYamlValues, formatYaml } from '../definition/yaml/format-yaml.ts'
import { failed, type FailureError } from '../failure.ts'
import { compileGoRegExp } from './go-regexp.ts'
import { isOrderedYamlMap, nonAgeKeyTypes, arrayOrEmpty, type OrderedYamlMap } from './sops-file.ts'
import { formatLabOption } from './add-lab-option.ts'

export interface SopsCreationRule {
  /** The path of the .sops.yaml, relative to the repository root. */
  readonly file: string
  /** Sorted and without duplicates. Empty if `problem` is set. */
  readonly recipients: readonly string[]
  /** The key types other than age, such as "pgp" or "kms". */
  readonly otherKeys: readonly string[]
  /** The number of key groups that must each contribute a key. Absent if any single recipient can decrypt. */
  readonly groupThreshold?: number
  /** Why .sops.yaml has no usable rule for the file, or null if it has one. The text follows "it" in a message. */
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
    if (text !== null)
      return { file: relativePosix(repoRoot, path), ...parseSopsCreationRule(text, relativePosix(folder, file)) }
    if (folder === repoRoot || folder === dirname(folder)) return null
  }
}

export function relativePosix(from: string, to: string): string {
  return relative(from, to).split(sep).join('/')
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
  const recipients = unique(groups.flatMap((group) => parseKeyList(group.get('age')))).toSorted()
  const others = [...nonAgeKeyTypes, 'azure_keyvault', 'hc_vault_transit_uri']
  const otherKeys = others.filter((source) => groups.some((group) => parseKeyList(group.get(source)).length > 0))
  const threshold = Number(rule.get('shamir_threshold') ?? 0)
  const groupThreshold = keyGroups.length > 1 ? threshold || keyGroups.length : 1
  return { recipients, otherKeys, ...(groupThreshold > 1 && { groupThreshold }), problem: null }
}

/** Returns the position in `creation_rules` of the rule that applies. The text must have one. */
function findSopsCreationRuleIndex(text: string, path: string): number {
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
  const keys = value.split(',').map((key) => key.trim())
  return keys.filter((key) => key !== '')
}

/** The location of a lab's secrets, which need not exist yet, and the rule that applies to them. */
export interface SecretsFileLocation {
  readonly repoRoot: string
  /** An absolute path. */
  readonly file: string
  readonly rule: SopsCreationRule | null
}

/** True if there is no .sops.yaml, or if its rule is valid but lists no key of any type. */
export function hasNoRecipients(rule: SopsCreationRule | null): boolean {
  return rule === null || (rule.problem === null && rule.recipients.length + rule.otherKeys.length === 0)
}

/** Throws a FailureError (exit 4) if .sops.yaml does not say for whom a new secrets file is encrypted. */
export function requireSopsRecipients({ file, rule }: SecretsFileLocation): void {
  if (rule !== null && rule.problem !== null)
    throw recipientsError(rule.file, `${rule.file} ${rule.problem}`, `fix ${rule.file}, then try again`)
  if (!hasNoRecipients(rule)) return
  const what = rule ? `${rule.file} lists no key to encrypt for` : 'there is no .sops.yaml with a key to encrypt for'
  const keygen = `npx --no-install quorate secrets keygen${formatLabOption(dirname(file))}`
  const next = `create your age key and add it to .sops.yaml, then try again: ${keygen}`
  throw recipientsError(rule?.file ?? '.sops.yaml', what, next)
}

/**
 * Call this only if `hasNoRecipients`. Keeps the other rules and the comments. Returns the path of the .sops.yaml,
 * relative to the repository root.
 */
export async function addFirstRecipient(location: SecretsFileLocation, recipient: string): Promise<string> {
  const { repoRoot, file, rule } = location
  const isRepository = ['.git', 'package.json'].some((name) => existsSync(join(repoRoot, name)))
  // Outside a repository, the folder above the lab may be the user's home, where the file would affect other projects.
  const config = join(rule !== null || isRepository ? repoRoot : dirname(file), rule?.file ?? '.sops.yaml')
  const path = relativePosix(dirname(config), file)
  try {
    if (rule === null) await writeFile(config, formatSopsConfig(path, [recipient]), { flag: 'wx' })
    else {
      const text = await readFile(config, 'utf8')
      const at = ['creation_rules', findSopsCreationRuleIndex(text, path), 'age']
      await writeFile(config, setYamlValues(text, [[at, recipient]]))
    }
  } catch (error) {
    const what = `the public key cannot be added: ${(error as Error).message}`
    const next = `add it by hand, in the rule for ${path}: age: ${recipient}`
    throw failed('file-unwritable', config, { what, now: 'your age key exists', next })
  }
  return relative(repoRoot, config)
}

/** Returns the text of a .sops.yaml. `path` is the secrets file, relative to it. */
export function formatSopsConfig(path: string, recipients: readonly string[]): string {
  // Comma-separated, because older versions of SOPS do not accept a list.
  const rule = { path_regex: `${path.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`)}$`, age: recipients.join(',') }
  return `# The public age keys that can decrypt the lab's secrets, separated by commas.\n${formatYaml({ creation_rules: [rule] })}`
}

function recipientsError(where: string, what: string, next: string): FailureError {
  return failed('recipients-unusable', where, { what, now: 'nothing was changed', next })
}
