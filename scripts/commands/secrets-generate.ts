/** `quorate secrets generate`: creates the secrets that need no outside party. It never prints or replaces one. */
import { dirname, relative, resolve } from 'node:path'
import type { SecretFormat } from '../../renderers/renderer.ts'
import type { SecretRecipe } from '../../renderers/shared/model/secret-recipe.ts'
import type { PromptInputStream } from '../cli/prompts.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { requireDeclaredSecret, setSecretInSopsFile } from '../lib/secrets/set-secret.ts'
import { failed, type ExitCode } from '../lib/failure.ts'
import { formatSetSecretCommandLine, listUnsetIds } from '../lib/secrets/audit.ts'
import { formatLabOption } from '../lib/secrets/add-lab-option.ts'
import { inspectLabSecrets, type LabSecretsReport } from '../lib/secrets/lab-secrets.ts'
import type { SecretCommandOptions } from '../cli/options.ts'
import { offerFirstAgeKey } from '../cli/set-up-age-key.ts'
import { printJson } from '../cli/print-result.ts'
import { generateSecretValue } from '../cli/generate-secret-value.ts'

export async function runSecretsGenerateCommand(
  options: SecretCommandOptions & { readonly all?: boolean },
  terminal: TerminalOutput,
  keyboard: PromptInputStream = process.stdin,
): Promise<ExitCode> {
  const folder = resolve(options.lab)
  const found = await inspectLabSecrets(folder)
  for (const id of options.positionals) requireGeneratable(id, found)

  const unset = listUnsetIds(found.metadata, found.declared)
  const ids = unset.filter((id) => {
    const selectedBy = found.declared[id]?.generation?.selectedBy
    if (options.positionals.includes(id)) return true
    if (options.all === true) return selectedBy === 'default' || selectedBy === 'all'
    return selectedBy === 'default' && options.positionals.length === 0
  })

  const file = relative(found.repoRoot, found.file)
  for (const [index, id] of ids.entries()) {
    // Each write changes the file, so it is read again for the next one.
    const lab = index === 0 ? await offerFirstAgeKey(found, terminal, keyboard) : await inspectLabSecrets(folder)
    const { recipe } = found.declared[id]!.generation!
    await setSecretInSopsFile(lab, id, generateSecretValue(recipe))
    if (!options.json) terminal.out(`"${id}" is set in ${file}${cautions[recipe.type] ?? ''}\n`)
  }

  const rest = unset.filter((id) => !ids.includes(id))
  if (options.json) printJson(terminal, { format: 1, file, changed: ids.length > 0 })
  else terminal.out(formatSummary(ids, rest, found))
  return 0
}

const cautions: Readonly<Partial<Record<SecretRecipe['type'], string>>> = {
  certificate: '; it is self-signed, so clients must trust it or skip verification (in a realm, "verify: false")',
  'backup-key': '; without this file and your age key, the backups cannot be restored if all nodes are lost',
}

function formatSummary(generated: readonly string[], rest: readonly string[], lab: LabSecretsReport): string {
  const command = (words: string): string =>
    `npx --no-install quorate secrets ${words}${formatLabOption(dirname(lab.file))}`
  const lines = [
    generated.length === 0
      ? `nothing to generate; to list all secrets, run: ${command('check')}`
      : `commit the file${rest.length === 0 ? ' and deploy' : ''}; to print a value, run: ${command('get NAME')}`,
  ]

  const advice = {
    default: `to generate them, run: ${command('generate')}`,
    all: `set those that the hosts already have, and then run: ${command('generate --all')}`,
    name: `set each, or if a random password will do, run: ${command('generate NAME')}`,
    none: `they come from outside the lab, so set each: ${command('set NAME')}`,
  }
  for (const [selectedBy, help] of Object.entries(advice)) {
    const ids = rest.filter((id) => (lab.declared[id]?.generation?.selectedBy ?? 'none') === selectedBy)
    if (ids.length > 0) lines.push('', `these secrets have no value; ${help}`, ...ids.map((id) => `  ${id}`))
  }
  return `${lines.join('\n')}\n`
}

function requireGeneratable(id: string, lab: LabSecretsReport): void {
  requireDeclaredSecret(id, lab.declared, 'secrets generate')
  const { format, generation } = lab.declared[id]!
  if (generation !== undefined && !Object.hasOwn(lab.metadata.fingerprints, id)) return

  const [what, advice] =
    generation === undefined
      ? [`"${id}" cannot be generated, because it comes from outside the lab`, 'set it: ']
      : [`"${id}" already has a value`, format === undefined ? 'to replace it, run: ' : replaceAdvice[format]]
  const next = `${advice}${formatSetSecretCommandLine(id)}${formatLabOption(dirname(lab.file))}`
  throw failed('usage', 'secrets generate', { what, now: 'nothing was changed', next, exit: 2 })
}

const replaceAdvice: Readonly<Record<SecretFormat, string>> = {
  uuid: "to rotate the token without a gap, add a second token; to replace its value at once, run: node -p 'crypto.randomUUID()' | ",
  'acme-account-key': 'to change to a new account, run: openssl genrsa 3072 | ',
  password: 'to replace it, run: openssl rand -hex 16 | ',
}
