/** `quorate secrets rotate`: a new data key, for those whom .sops.yaml names and nobody else. */
import { copyFile, rename, rm } from 'node:fs/promises'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { sopsFailed } from '../lib/deployment/secrets/set-secret.ts'
import { runSops } from '../lib/deployment/secrets/sops-program.ts'
import { FailureError, type Exit } from '../lib/failure.ts'
import { labSecrets, type LabSecrets } from '../lib/secrets/lab-secrets.ts'
import type { Terminal } from '../cli/terminal.ts'
import type { SecretsOptions } from './check.ts'
import { plural } from '../lib/plural.ts'

export async function rotate(options: SecretsOptions, terminal: Terminal): Promise<Exit> {
  const lab = await labSecrets(resolve(options.lab))
  const { file, rule } = lab
  const shown = relative(lab.repoRoot, file)
  if (lab.text === null) throw nothingToRotate(shown)
  if (rule !== null && rule.fault !== null) throw ruleIsFaulty(rule.file, rule.fault)
  // Beforehand: then a full disk does not keep it from coming back. It is encrypted as the file is.
  const copy = join(dirname(file), `.${basename(file)}.before`)
  await copyFile(file, copy)
  try {
    // Before the new data key, so that nobody gets it who is not named any more.
    if (rule !== null)
      await sops(['updatekeys', '--yes', file], 'encrypt the secrets for the people in .sops.yaml', lab)
    await sops(['rotate', '--in-place', file], 'make a new data key', lab)
  } catch (error) {
    // With the old data key and new readers, those who went could still open every later value.
    await rename(copy, file)
    throw error
  }
  await rm(copy)
  if (options.json) terminal.out(`${JSON.stringify({ format: 1, file: shown, changed: true }, null, 2)}\n`)
  else terminal.out(done(shown, rule?.recipients.length ?? null))
  return 0
}

async function sops(args: readonly string[], doing: string, { file }: LabSecrets): Promise<void> {
  const { code, words } = await runSops(args, { folder: dirname(file), input: '' })
  const next = 'make sure that sops finds your age identity (SOPS_AGE_KEY_FILE), then run this again'
  if (code !== 0) throw sopsFailed(doing, file, words, next)
}

function done(file: string, readers: number | null): string {
  const whom = readers === null ? 'for the same recipients as before' : `for ${plural(readers, 'recipient')}`
  return (
    `${file} has a new data key, ${whom}; commit it\n` +
    'Whoever could read the secrets before still knows them: set new values for those that they should not know.\n'
  )
}

function nothingToRotate(where: string): FailureError {
  const what = 'there is no secrets.yaml'
  return new FailureError(
    { code: 'secret-missing', what, where, now: 'nothing was changed', next: 'set a secret first' },
    1,
  )
}

function ruleIsFaulty(where: string, fault: string): FailureError {
  const next = 'fix it, then run this again: until then it is not known whom to encrypt for'
  return new FailureError(
    { code: 'recipients-unusable', what: `${where} ${fault}`, where, now: 'nothing was changed', next },
    1,
  )
}
