import type { ImportedSecret, SecretPlaceholder } from '../../../../renderers/renderer.ts'
import { fillPlaceholders, type SecretSource } from '../../bundle/fill-placeholders.ts'
import { createSecretSource } from '../../deployment/secrets/sources.ts'

/** Wraps the plaintext secrets found on the hosts so that they can fill placeholders. */
export function importedSecretValues(secrets: readonly ImportedSecret[]): SecretSource {
  return createSecretSource((id) => secrets.find((secret) => secret.id === id)?.value ?? '')
}

/** The value for a placeholder; null if the secret is unknown or not valid there. */
export function tryResolvePlaceholder(placeholder: SecretPlaceholder, values: SecretSource): string | null {
  try {
    return fillPlaceholders([placeholder], values, {}) || null
  } catch {
    return null
  }
}
