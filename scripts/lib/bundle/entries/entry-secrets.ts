/**
 * Secrets in the entries of shared files. A manifest has "<secret ID>" in place of the value, which must be the whole
 * value of its field.
 */
import type { FileContent } from '../../../../renderers/renderer.ts'
import { fillSecretAndSerialPlaceholders, type SecretValueProvider } from '../fill-placeholders.ts'
import type { SharedConfigFileFormat } from './format.ts'

export function isSecretFieldValue(value: string | undefined): boolean {
  return value !== undefined && /^<secret \S+>$/.test(value)
}

/** Returns the entries with their real values, one character per byte. They must never be stored or shown. */
export function fillEntrySecrets(
  format: SharedConfigFileFormat,
  content: FileContent,
  secrets: SecretValueProvider,
): ReadonlyMap<string, string> {
  const text = Buffer.from(fillSecretAndSerialPlaceholders(content, secrets, {})).toString('latin1')
  return new Map(format.split(text).flatMap(({ entries }) => entries))
}
