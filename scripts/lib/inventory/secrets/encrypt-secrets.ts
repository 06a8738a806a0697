/**
 * Stores the plaintext secrets found on the hosts in the lab's encrypted file. They are never written anywhere else.
 */
import type { ImportedSecret, Id } from '../../../../renderers/renderer.ts'
import { setSecretInSopsFile } from '../../secrets/set-secret.ts'
import { asFailure } from '../../failure.ts'
import { inspectLabSecrets } from '../../secrets/lab-secrets.ts'

export interface SecretImportResult {
  /** The ids of the secrets that were encrypted. */
  readonly encrypted: readonly Id[]
  /** Secrets that could not be encrypted and remain only on their hosts. */
  readonly unset: readonly { readonly secret: ImportedSecret; readonly why: string }[]
}

/**
 * Encrypts each secret with sops. No value is ever passed as an argument or written to another file, even on failure.
 */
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
