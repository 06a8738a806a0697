import type { FoundSecret, SecretHole } from '../../../../renderers/renderer.ts'
import { fill, type Secrets } from '../../bundle/fill.ts'
import { rememberingSecrets } from '../../deployment/secrets/secrets.ts'

/** Secrets that were found in clear, as values for a text's holes. */
export function foundValues(secrets: readonly FoundSecret[]): Secrets {
  return rememberingSecrets((id) => secrets.find((secret) => secret.id === id)?.value ?? '')
}

/** What a hole is filled with; null where that is not known, or is no value that could stand there. */
export function valueIn(hole: SecretHole, values: Secrets): string | null {
  try {
    return fill([hole], values, {}) || null
  } catch {
    return null
  }
}
