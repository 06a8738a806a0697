/** `quorate secrets generate`: gives API tokens a random value. It never prints or replaces a value. */
import { randomUUID } from 'node:crypto'
import { relative, resolve } from 'node:path'
import type { PromptInputStream } from '../cli/prompts.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { requireDeclaredSecret, setSecretInSopsFile } from '../lib/deployment/secrets/set-secret.ts'
import { FailureError, type ExitCode } from '../lib/failure.ts'
import { formatSetSecretCommandLine } from '../lib/secrets/audit.ts'
import { inspectLabSecrets, type LabSecretsReport } from '../lib/secrets/lab-secrets.ts'
import { offerFirstAgeKey } from './keygen.ts'
import type { SetSecretOptions } from './set.ts'

export async function runSecretsGenerateCommand(
  options: SetSecretOptions,
  terminal: TerminalOutput,
  keyboard: PromptInputStream = process.stdin,
): Promise<ExitCode> {
  const found = await inspectLabSecrets(resolve(options.lab))
  for (const id of options.words) requireGeneratable(id, found)
  const unset = Object.keys(found.declared).filter(
    (id) => found.declared[id]?.format !== undefined && !isSet(id, found),
  )
  const ids = unset.filter((id) => options.words.length === 0 || options.words.includes(id))
  const file = relative(found.repoRoot, found.file)
  for (const [index, id] of ids.entries()) {
    // Each write changes the file, so it is read again for the next one.
    const lab =
      index === 0 ? await offerFirstAgeKey(found, terminal, keyboard) : await inspectLabSecrets(resolve(options.lab))
    await setSecretInSopsFile(lab, id, randomUUID())
    if (!options.json) terminal.out(`"${id}" is set in ${file}\n`)
  }
  if (options.json) terminal.out(`${JSON.stringify({ format: 1, file, changed: ids.length > 0 }, null, 2)}\n`)
  else if (ids.length === 0) terminal.out('nothing to generate, because no API token lacks a value\n')
  else terminal.out('commit the file and deploy; to print a value, run: npx --no-install quorate secrets get NAME\n')
  return 0
}

function isSet(id: string, { held }: LabSecretsReport): boolean {
  return Object.hasOwn(held.fingerprints, id)
}

function requireGeneratable(id: string, lab: LabSecretsReport): void {
  requireDeclaredSecret(id, lab.declared)
  const isToken = lab.declared[id]?.format !== undefined
  if (isToken && !isSet(id, lab)) return
  const what = isToken ? `"${id}" already has a value` : `"${id}" is not the value of an API token`
  const set = formatSetSecretCommandLine(id)
  const next = isToken
    ? `to rotate the token without a gap, add a second token; to replace its value at once, run: node -p 'crypto.randomUUID()' | ${set}`
    : `set it: ${set}`
  throw new FailureError({ code: 'usage', what, where: 'secrets generate', now: 'nothing was changed', next }, 2)
}
