/** Detects a lab whose .sops.yaml lists no key yet, and adds the first one. */
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join, relative, sep } from 'node:path'
import { setYamlValues, formatYaml } from '../definition/yaml/format-yaml.ts'
import { failed, type FailureError } from '../failure.ts'
import { quoteShellWord } from '../quote-shell-word.ts'
import { findSopsCreationRuleIndex, type SopsCreationRule } from './creation-rule.ts'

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

/** Returns the command that creates the user's key, to be run in the current folder. */
export function formatKeygenCommandLine(labFolder: string): string {
  return `npx --no-install quorate secrets keygen${formatLabOption(labFolder)}`
}

/** Returns " --lab FOLDER", quoted for a shell, or nothing for the default folder. */
export function formatLabOption(labFolder: string): string {
  const lab = relative('', labFolder) || '.'
  return lab === 'lab' ? '' : ` --lab ${quoteShellWord(lab)}`
}

/** Throws a FailureError (exit 4) if .sops.yaml does not say for whom a new secrets file is encrypted. */
export function requireSopsRecipients({ file, rule }: SecretsFileLocation): void {
  if (rule !== null && rule.problem !== null)
    throw recipientsError(rule.file, `${rule.file} ${rule.problem}`, `fix ${rule.file}, then try again`)
  if (!hasNoRecipients(rule)) return
  throw recipientsError(
    rule?.file ?? '.sops.yaml',
    rule === null ? 'there is no .sops.yaml with a key to encrypt for' : `${rule.file} lists no key to encrypt for`,
    `create your age key and add it to .sops.yaml, then try again: ${formatKeygenCommandLine(dirname(file))}`,
  )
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
  const path = relative(dirname(config), file).split(sep).join('/')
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
