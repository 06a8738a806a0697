/**
 * `quorate secrets set`: sets one secret from standard input or a hidden prompt. The value is never taken from an
 * argument.
 */
import { isUtf8 } from 'node:buffer'
import { relative, resolve } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { isBackupKeySecret } from '../../renderers/shared/model/backups.ts'
import { createRedactingTerminal } from '../cli/redacting-terminal.ts'
import { requireDeclaredSecret, setSecretInSopsFile } from '../lib/secrets/set-secret.ts'
import { failed, type ExitCode } from '../lib/failure.ts'
import { inspectLabSecrets } from '../lib/secrets/lab-secrets.ts'
import { promptWithoutEcho } from '../cli/hidden-prompt.ts'
import type { PromptInputStream } from '../cli/prompts.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import type { SecretCommandOptions } from '../cli/options.ts'
import { offerFirstAgeKey } from '../cli/set-up-age-key.ts'
import { printResult } from '../cli/print-result.ts'

export async function runSecretsSetCommand(
  options: SecretCommandOptions,
  terminal: TerminalOutput,
  keyboard: PromptInputStream = process.stdin,
): Promise<ExitCode> {
  const redacted = createRedactingTerminal(terminal)
  const found = await inspectLabSecrets(resolve(options.lab))
  const id = options.positionals[0]!
  requireDeclaredSecret(id, found.declared, 'secrets set')
  const lab = await offerFirstAgeKey(found, terminal, keyboard)
  const value = keyboard.isTTY === true ? await askForValue(id, keyboard, redacted) : await readPipedValue(id, keyboard)
  if (value.trim() === '')
    throw failed('usage', 'secrets set', {
      what: `no value for "${id}" was given on standard input`,
      now: 'nothing was changed',
      next: `type the value at the prompt, or pipe it in: npx --no-install quorate secrets set ${id} <FILE`,
      exit: 2,
    })
  redacted.maskSecrets([{ id, value }])
  await setSecretInSopsFile(lab, id, stripTrailingNewline(value))
  const file = relative(lab.repoRoot, lab.file)
  const next = 'commit the file, and the next deployment will install the secret on the hosts'
  const document = { format: 1, file, changed: true }
  printResult(redacted, options.json && document, () => `"${id}" is set in ${file}; ${next}\n`)
  if (isBackupKeySecret(id, lab.metadata.sizes[id]))
    redacted.note(
      `Existing backups need the earlier value of this key. To keep it in the lab, see "Replace a key" in quorate's docs/guides/storage-and-backups.md.\n`,
    )
  return 0
}

/** Returns an empty string if the user cancels. */
async function askForValue(id: string, keyboard: PromptInputStream, terminal: TerminalOutput): Promise<string> {
  const answer = await promptWithoutEcho(`value of ${id} (input is hidden): `, keyboard, terminal)
  if (answer.kind === 'entered') return answer.value
  if (answer.kind === 'cancelled') return ''

  throw failed('usage', 'secrets set', {
    what: `the value for "${id}" has several lines, and quorate cannot tell whether all of them have arrived`,
    now: 'nothing was changed',
    next: `pipe the value in: npx --no-install quorate secrets set ${id} <FILE`,
    exit: 2,
  })
}

/** Decoding a binary key file would silently replace some of its bytes. */
async function readPipedValue(id: string, input: PromptInputStream): Promise<string> {
  const bytes = await buffer(input)
  if (isUtf8(bytes)) return new TextDecoder().decode(bytes)

  throw failed('secret-invalid', 'secrets set', {
    what: `the value for "${id}" is not UTF-8 text (value not shown)`,
    now: 'nothing was changed',
    next: 'convert a text to UTF-8, or a binary key to a text format such as PEM, then try again',
    exit: 1,
  })
}

/** Removes the trailing newline that `echo` and files add. A multi-line value, such as a key, keeps its newline. */
function stripTrailingNewline(value: string): string {
  const line = value.replace(/\r?\n$/, '')
  return line.includes('\n') ? value : line
}
