/** `quorate secrets generate`: creates the secrets that have a `format`. It never prints or replaces one. */
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { dirname, relative, resolve } from 'node:path'
import type { SecretFormat } from '../../renderers/renderer.ts'
import type { PromptInputStream } from '../cli/prompts.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { requireDeclaredSecret, setSecretInSopsFile } from '../lib/secrets/set-secret.ts'
import { failed, type ExitCode } from '../lib/failure.ts'
import { formatSetSecretCommandLine } from '../lib/secrets/audit.ts'
import { formatLabOption } from '../lib/secrets/add-lab-option.ts'
import { inspectLabSecrets, type LabSecretsReport } from '../lib/secrets/lab-secrets.ts'
import type { SecretCommandOptions } from '../cli/options.ts'
import { offerFirstAgeKey } from '../cli/set-up-age-key.ts'
import { printJson } from '../cli/print-result.ts'
import { filterValues } from '../../renderers/shared/collections.ts'

export async function runSecretsGenerateCommand(
  options: SecretCommandOptions,
  terminal: TerminalOutput,
  keyboard: PromptInputStream = process.stdin,
): Promise<ExitCode> {
  const folder = resolve(options.lab)
  const found = await inspectLabSecrets(folder)
  for (const id of options.positionals) requireGeneratable(id, found)
  const unset = Object.keys(filterValues(found.declared, ({ format }, id) => format !== undefined && !isSet(id, found)))
  const ids = unset.filter((id) => options.positionals.length === 0 || options.positionals.includes(id))
  const file = relative(found.repoRoot, found.file)
  for (const [index, id] of ids.entries()) {
    // Each write changes the file, so it is read again for the next one.
    const lab = index === 0 ? await offerFirstAgeKey(found, terminal, keyboard) : await inspectLabSecrets(folder)
    await setSecretInSopsFile(lab, id, generateValue(lab.declared[id]?.format))
    if (!options.json) terminal.out(`"${id}" is set in ${file}\n`)
  }
  if (options.json) printJson(terminal, { format: 1, file, changed: ids.length > 0 })
  else if (ids.length === 0)
    terminal.out(
      'nothing to generate; to list the secrets that you must set, run: npx --no-install quorate secrets check\n',
    )
  else terminal.out('commit the file and deploy; to print a value, run: npx --no-install quorate secrets get NAME\n')
  return 0
}

/** The account key is RSA, because dehydrated supports no other type. */
function generateValue(format: SecretFormat | undefined): string {
  if (format !== 'acme-account-key') return randomUUID()
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 3072 })
  return privateKey.export({ type: 'pkcs1', format: 'pem' }).toString()
}

function isSet(id: string, { metadata }: LabSecretsReport): boolean {
  return Object.hasOwn(metadata.fingerprints, id)
}

function requireGeneratable(id: string, lab: LabSecretsReport): void {
  requireDeclaredSecret(id, lab.declared)
  const format = lab.declared[id]?.format
  if (format !== undefined && !isSet(id, lab)) return
  const what = format === undefined ? `"${id}" cannot be generated` : `"${id}" already has a value`
  const next = `${format === undefined ? 'set it: ' : replaceAdvice[format]}${formatSetSecretCommandLine(id)}${formatLabOption(dirname(lab.file))}`
  throw failed('usage', 'secrets generate', { what, now: 'nothing was changed', next, exit: 2 })
}

const replaceAdvice: Readonly<Record<SecretFormat, string>> = {
  uuid: "to rotate the token without a gap, add a second token; to replace its value at once, run: node -p 'crypto.randomUUID()' | ",
  'acme-account-key': 'to change to a new account, run: openssl genrsa 3072 | ',
  password: 'to replace it, run: openssl rand -hex 16 | ',
}
