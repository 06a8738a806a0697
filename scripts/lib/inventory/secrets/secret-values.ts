import type { ImportedSecret, SecretPlaceholder } from '../../../../renderers/renderer.ts'
import { fillSecretAndSerialPlaceholders, type SecretValueProvider } from '../../bundle/fill-placeholders.ts'
import { createSecretSource } from '../../secrets/sources.ts'

/** Wraps the plaintext secrets found on the hosts so that they can fill placeholders. */
export function secretSourceFromImportedSecrets(secrets: readonly ImportedSecret[]): SecretValueProvider {
  return createSecretSource((id) => secrets.find((secret) => secret.id === id)?.value ?? '')
}

/** The value for a placeholder; null if the secret is unknown or not valid there. */
export function tryResolveSecretPlaceholder(
  placeholder: SecretPlaceholder,
  values: SecretValueProvider,
): string | null {
  try {
    return fillSecretAndSerialPlaceholders([placeholder], values, {}) || null
  } catch {
    return null
  }
}
