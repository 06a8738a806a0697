/** Sets a secret without the `sops` program, which Debian does not package. This needs only age keys. */
import { randomUUID } from 'node:crypto'
import { realpath, rename, rm, stat, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import type { Id } from '../../../renderers/shared/model/lab.ts'
import { createSopsText, updateSopsText } from './encrypt-file.ts'
import type { LabSecretsReport } from './lab-secrets.ts'
import { parseSopsFile } from './sops-file.ts'
import { decryptSecretsFile, findDataKey } from './decrypt.ts'
import { findAgeIdentities } from './identities.ts'

/** Returns false, and changes nothing, if the file or its recipients need `sops`. */
export async function setSecretWithoutSops(lab: LabSecretsReport, id: Id, value: string): Promise<boolean> {
  return lab.text === null ? await createFile(lab, id, value) : await updateFile(lab.file, lab.text, id, value)
}

async function createFile({ file, rule }: LabSecretsReport, id: Id, value: string): Promise<boolean> {
  if (rule === null || rule.otherKeys.length > 0 || rule.groupThreshold !== undefined) return false
  const text = await createSopsText(rule.recipients, { path: id.split('.'), value })
  if (text !== null) await writeFile(file, text, { flag: 'wx' })
  return text !== null
}

async function updateFile(file: string, text: string, id: Id, value: string): Promise<boolean> {
  const { values, recipients, unsupportedReason } = parseSopsFile(text, file)
  if (unsupportedReason !== null) return false
  const { key } = await findDataKey(recipients, await findAgeIdentities(), file)
  if (key === null) {
    // Fails with the reason why no identity fits.
    await decryptSecretsFile(file)
    return false
  }
  const path = values.find((entry) => entry.id === id)?.path ?? id.split('.')
  const updated = updateSopsText(text, file, key, { path, value })
  if (updated !== null) await replaceFile(await realpath(file), updated)
  return updated !== null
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
