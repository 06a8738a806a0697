/** `quorate secrets edit`: opens the decrypted secrets in an editor through `sops`, then checks the result. */
import { existsSync, readFileSync } from 'node:fs'
import { dirname, relative, resolve } from 'node:path'
import { createSopsFailureError, runSops, sopsExitHelp } from '../lib/secrets/sops-program.ts'
import { formatLabProblems } from '../lib/definition/problem.ts'
import type { ExitCode } from '../lib/failure.ts'
import { inspectLabSecrets } from '../lib/secrets/lab-secrets.ts'
import type { PromptInputStream } from '../cli/prompts.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import { offerFirstAgeKey } from '../cli/set-up-age-key.ts'
import { printResult } from '../cli/print-result.ts'

/** The exit code of sops if the editor changed nothing (getsops.io, cmd/sops/codes). */
const sopsUnchangedExit = 200

/** Returns 1 if the edited secrets have errors. They are saved anyway. */
export async function runSecretsEditCommand(
  options: LabCommandOptions,
  terminal: TerminalOutput,
  keyboard: PromptInputStream = process.stdin,
): Promise<ExitCode> {
  const folder = resolve(options.lab)
  const { file, repoRoot } = await offerFirstAgeKey(await inspectLabSecrets(folder), terminal, keyboard)
  const read = () => (existsSync(file) ? readFileSync(file, 'utf8') : '')
  const before = read()
  const { code } = await runSops(['edit', file], { folder: dirname(file) })
  if (code !== 0 && code !== sopsUnchangedExit) {
    const next = sopsExitHelp(code, file, 'fix the error that sops reported, then try again')
    throw createSopsFailureError('save the edited secrets', file, 'see its output above', next)
  }
  const changed = read() !== before
  const { problems } = await inspectLabSecrets(folder)
  terminal.note(formatLabProblems({ problems, files: 1 }, terminal))
  const displayPath = relative(repoRoot, file)
  const text = changed ? `${displayPath} was changed; commit it\n` : 'nothing was changed\n'
  printResult(terminal, options.json && { format: 1, file: displayPath, changed }, () => text)
  return problems.some(({ severity }) => severity === 'error') ? 1 : 0
}
