/**
 * Sets one secret in the lab's secrets.yaml, and creates the file if needed. If age keys are enough, this also works
 * without the `sops` program, which Debian does not package.
 */
import { writeFile, realpath, rename, rm, stat } from 'node:fs/promises'
import { dirname, basename, join } from 'node:path'
import { randomUUID } from 'node:crypto'
import type { Id } from '../../../renderers/shared/model/lab.ts'
import { formatDidYouMean } from '../../../renderers/shared/did-you-mean.ts'
import { readSecretsMetadata } from '../definition/secrets-file.ts'
import { parseYaml } from '../definition/yaml/parse-yaml.ts'
import { failed, type FailureError } from '../failure.ts'
import type { DeclaredSecrets } from './audit.ts'
import { requireSopsRecipients } from './creation-rule.ts'
import type { LabSecretsReport } from './lab-secrets.ts'
import { parseSopsFile } from './sops-file.ts'
import { validateSecretValue } from './validate-value.ts'
import { isSopsInstalled, runSops, sopsExitHelp, createSopsFailureError } from './sops-program.ts'
import { createSopsText, updateSopsText } from './sops-cipher.ts'
import { decryptSecretsFile, findDataKey } from './decrypt.ts'
import { findAgeIdentities } from './identities.ts'

/** Throws a FailureError (exit 2) if the lab does not use this secret, or if a host generates it. */
export function requireDeclaredSecret(id: Id, declared: DeclaredSecrets, command: string): void {
  const madeOn = Object.hasOwn(declared, id) ? declared[id]?.madeOn : undefined
  if (madeOn !== undefined) {
    const help =
      'let the deployment generate the key, or change the lab so that the key is no longer generated on its host'
    const problem = `the key "${id}" is generated automatically on ${madeOn}`
    throw failed('usage', command, { what: problem, now: 'nothing was changed', next: help, exit: 2 })
  }
  if (Object.hasOwn(declared, id)) return
  const next = formatDidYouMean(id, Object.keys(declared), 'secret')
  const what = `nothing in the lab uses a secret "${id}"`
  throw failed('secret-unused', command, { what, now: 'nothing was changed', next, exit: 2 })
}

/**
 * Sets the secret to `value`, given as it would appear in a deployed file. Throws a FailureError and leaves the file
 * unchanged if the value is invalid for the secret's kind (exit 1) or sops does not encrypt it (exit 4).
 */
export async function setSecretInSopsFile(lab: LabSecretsReport, id: Id, value: string): Promise<void> {
  const secret = [value, ...validateSecretValue(lab, id, value)]
  if (lab.text === null) await createSecretsFile(lab, id, value, secret)
  else await updateSecretsFile(lab, id, value, secret)
}

async function updateSecretsFile(lab: LabSecretsReport, id: Id, value: string, secret: string[]): Promise<void> {
  const { file, text } = lab
  const { values, recipients, unsupportedReason, shouldEncrypt } = parseSopsFile(text!, file)
  const path = values.find((entry) => entry.id === id)?.path ?? id.split('.')
  if (!isSopsInstalled() && unsupportedReason === null) {
    const { key } = await findDataKey(recipients, await findAgeIdentities(), file)
    // Fails with the reason why no identity fits.
    if (key === null) await decryptSecretsFile(file)
    const updated = key === null ? null : updateSopsText(text!, file, key, { path, value })
    if (updated !== null) return await replaceFile(await realpath(file), updated)
  }
  if (unsupportedReason !== null || !shouldEncrypt(path)) throw plaintextError(id, file, unsupportedReason)
  const index = path.map((key) => `[${JSON.stringify(key)}]`).join('')
  const input = JSON.stringify(value)
  const { code, words } = await runSops(['set', '--value-stdin', file, index], { folder: dirname(file), input, secret })
  const help = 'check the version: "sops set --value-stdin" requires sops 3.11 or newer'
  if (code !== 0) throw createSopsFailureError('set the secret', file, words, sopsExitHelp(code, file, help))
}

async function createSecretsFile(lab: LabSecretsReport, id: Id, value: string, secret: string[]): Promise<void> {
  const { file, rule } = lab
  requireSopsRecipients(lab)
  if (!isSopsInstalled() && rule?.otherKeys.length === 0 && rule.groupThreshold === undefined) {
    const text = await createSopsText(rule.recipients, { path: id.split('.'), value })
    if (text !== null) return await writeFile(file, text, { flag: 'wx' })
  }
  const nested = id.split('.').reduceRight<unknown>((inner, key) => ({ [key]: inner }), value)
  const args = ['encrypt', '--filename-override', file, '--input-type', 'yaml', '--output-type', 'yaml']
  // JSON is valid YAML.
  const input = JSON.stringify(nested)
  const { code, printed, words } = await runSops(args, { folder: dirname(file), input, secret })
  const help = 'check the keys in .sops.yaml, and that sops is version 3.11 or newer'
  if (code !== 0) throw createSopsFailureError('encrypt the secret', file, words, help)
  if (!Object.hasOwn(readSecretsMetadata(parseYaml(printed).value).fingerprints, id))
    throw plaintextError(id, file, null)
  await writeFile(file, printed, { flag: 'wx' })
}

/** `unsupportedReason` describes a feature of the file that only sops supports. */
function plaintextError(id: Id, where: string, unsupportedReason: string | null): FailureError {
  const what =
    unsupportedReason === null
      ? `the encryption rules would leave the secret "${id}" in plain text`
      : `quorate cannot tell whether the secret "${id}" would be encrypted, because the file ${unsupportedReason}`
  const next =
    'remove the rules (encrypted_…, unencrypted_…) from .sops.yaml; if the file exists, then run "sops decrypt --in-place" and "sops encrypt --in-place" on it'
  return failed('secret-unencrypted', where, { what, now: 'nothing was changed', next })
}

/** Renames a temporary file, so that a full disk cannot truncate the secrets. */
async function replaceFile(file: string, text: string): Promise<void> {
  const temporary = join(dirname(file), `.${basename(file)}.${randomUUID()}`)
  try {
    await writeFile(temporary, text, { mode: (await stat(file)).mode })
    await rename(temporary, file)
  } finally {
    await rm(temporary, { force: true })
  }
}
