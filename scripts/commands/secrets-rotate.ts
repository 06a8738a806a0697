/** `quorate secrets rotate`: generates a new data key, encrypted for exactly the recipients in .sops.yaml. */
import { copyFile, rename, rm } from 'node:fs/promises'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { createSopsFailureError, runSops } from '../lib/secrets/sops-program.ts'
import { failed, type ExitCode } from '../lib/failure.ts'
import { formatBackupKeyCaution } from '../lib/secrets/audit.ts'
import { inspectLabSecrets, type LabSecretsReport } from '../lib/secrets/lab-secrets.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import { pluralize } from '../../renderers/shared/words.ts'
import { printResult } from '../cli/print-result.ts'

export async function runSecretsRotateCommand(options: LabCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  const lab = await inspectLabSecrets(resolve(options.lab))
  const { file, rule } = lab
  const displayPath = relative(lab.repoRoot, file)
  const now = 'nothing was changed'
  if (lab.text === null) {
    const what = 'there is no secrets.yaml'
    throw failed('secret-missing', displayPath, { what, now, next: 'set a secret first', exit: 1 })
  }
  if (rule !== null && rule.problem !== null) {
    const next = 'fix the file so that the recipients can be determined, then try again'
    throw failed('recipients-unusable', rule.file, { what: `${rule.file} ${rule.problem}`, now, next, exit: 1 })
  }
  // Back up first, so that a full disk cannot prevent a restore. The backup is encrypted like the file itself.
  const backup = join(dirname(file), `.${basename(file)}.before`)
  await copyFile(file, backup)
  try {
    // Update the recipients before rotating, so that removed recipients never get the new data key.
    if (rule !== null)
      await runSopsOrThrow(['updatekeys', '--yes', file], 'encrypt the secrets for the recipients in .sops.yaml', lab)
    await runSopsOrThrow(['rotate', '--in-place', file], 'generate a new data key', lab)
  } catch (error) {
    // Restore the backup. With new recipients but the old data key, removed recipients could still decrypt all later
    // values.
    await rename(backup, file)
    throw error
  }
  await rm(backup)
  const recipients = rule === null ? 'the same recipients as before' : pluralize(rule.recipients.length, 'recipient')
  const caution = formatBackupKeyCaution(lab.metadata)
  const text =
    `${displayPath} was re-encrypted with a new data key for ${recipients}; commit it\n` +
    'Former recipients still know the old values, so change any secret that they should no longer have.\n' +
    (caution === null ? '' : `But ${caution}.\n`)
  return printResult(terminal, options.json && { format: 1, file: displayPath, changed: true }, () => text)
}

async function runSopsOrThrow(args: readonly string[], action: string, { file }: LabSecretsReport): Promise<void> {
  const { code, words } = await runSops(args, { folder: dirname(file), input: '' })
  const next = 'make sure that sops can find your age identity (SOPS_AGE_KEY_FILE), then try again'
  if (code !== 0) throw createSopsFailureError(action, file, words, next)
}
