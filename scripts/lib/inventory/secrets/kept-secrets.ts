/** Secrets that were found in clear → the lab's encrypted file, or nowhere. */
import type { FoundSecret, Id } from '../../../../renderers/renderer.ts'
import { setSecret } from '../../deployment/secrets/set-secret.ts'
import { FailureError } from '../../failure.ts'
import { labSecrets } from '../../secrets/lab-secrets.ts'

export interface KeptSecrets {
  /** Encrypted, by id. */
  readonly kept: readonly Id[]
  /** They stand on their hosts alone. */
  readonly unset: readonly { readonly secret: FoundSecret; readonly why: string }[]
}

/** Has the program sops encrypt each. A value is in no argument and in no other file, whatever goes wrong. */
export async function keptSecrets(labFolder: string, found: readonly FoundSecret[]): Promise<KeptSecrets> {
  const kept: Id[] = []
  const unset: { secret: FoundSecret; why: string }[] = []
  for (const secret of found) {
    try {
      await setSecret(await labSecrets(labFolder), secret.id, secret.value)
      kept.push(secret.id)
    } catch (error) {
      if (!(error instanceof FailureError)) throw error
      unset.push({ secret, why: error.failure.what })
    }
  }
  return { kept, unset }
}
