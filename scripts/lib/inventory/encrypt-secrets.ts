/** Stores the secrets found on the hosts in the lab's encrypted file. They are never written anywhere else. */
import { asFoundFolder, type ImportedSecret, type Id } from '../../../renderers/renderer.ts'
import { setSecretInSopsFile } from '../secrets/set-secret.ts'
import { asFailure } from '../failure.ts'
import { inspectLabSecrets } from '../secrets/lab-secrets.ts'
import type { LabSourceFile } from '../definition/read-sources.ts'
import type { LabImportResult } from './inventory.ts'

export interface SecretImportResult {
  /** The ids of the secrets that were encrypted. */
  readonly encrypted: readonly Id[]
  /** Secrets that could not be encrypted and remain only on their hosts. */
  readonly unset: readonly { readonly secret: ImportedSecret; readonly why: string }[]
}

/** No value is ever passed to sops as an argument or written to another file, even on failure. */
export async function encryptImportedSecrets(
  labFolder: string,
  found: readonly ImportedSecret[],
): Promise<SecretImportResult> {
  const encrypted: Id[] = []
  const unset: { secret: ImportedSecret; why: string }[] = []
  for (const secret of found) {
    try {
      await setSecretInSopsFile(await inspectLabSecrets(labFolder), secret.id, secret.value)
      encrypted.push(secret.id)
    } catch (error) {
      unset.push({ secret, why: asFailure(error).failure.what })
    }
  }
  return { encrypted, unset }
}

/**
 * Leaves the files unmanaged that contain a secret that could not be encrypted, so that the lab does not need that
 * secret. `emptied` in the result has the lab files that this function changed.
 */
export function excludeFilesWithUnencryptedSecrets(
  inventory: LabImportResult,
  unset: readonly Id[],
): { readonly inventory: LabImportResult; readonly emptied: readonly LabSourceFile[] } {
  const unmanagedFiles = [...inventory.unmanagedFiles]
  const emptied: LabSourceFile[] = []
  for (const { host, parts } of Object.values(inventory.rendering.hosts))
    for (const { path, secrets } of parts.flatMap((part) => part.files)) {
      const id = unset.find((each) => Object.hasOwn(secrets, each))
      if (id === undefined) continue
      unmanagedFiles.push({ host, path, why: `it contains the secret "${id}", which was not encrypted` })
      emptied.push({ path: `${asFoundFolder}${host}${path}`, text: '' })
    }
  const paths = new Set(emptied.map(({ path }) => path))
  const kept = inventory.sources.filter(({ path }) => !paths.has(path))
  const sources = [...kept, ...emptied].toSorted((a, b) => (a.path < b.path ? -1 : 1))
  const files = inventory.files.filter(({ host, path }) => !paths.has(`${asFoundFolder}${host}${path}`))
  return { emptied, inventory: { ...inventory, sources, files, unmanagedFiles } }
}
