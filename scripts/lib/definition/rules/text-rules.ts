/** Prevents text from the lab from injecting lines into configuration files. */
import type { Finding } from '../../../../renderers/renderer.ts'
import { errorFinding, keyErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import { formatUntrustedValueForMessage } from '../display-value.ts'

// Control characters, line and paragraph separators, and the private-use characters that mark placeholders during
// rendering.
const forbiddenCharacters = /[\p{Cc}\p{Co}\p{Cs}\u2028\u2029]/u

/**
 * Reports every string and key with a character that could add a line to a configuration file. The value must not
 * contain cycles.
 */
export function checkControlCharacters(file: string, value: unknown, path: readonly string[] = []): readonly Finding[] {
  if (typeof value === 'string')
    return forbiddenCharacters.test(value) ? [controlCharacterError(file, path, value, false)] : []
  if (value === null || typeof value !== 'object') return []
  return Object.entries(value).flatMap(([key, item]) => [
    ...(forbiddenCharacters.test(key) ? [controlCharacterError(file, [...path, key], key, true)] : []),
    ...checkControlCharacters(file, item, [...path, key]),
  ])
}

function controlCharacterError(file: string, path: readonly string[], text: string, isKey: boolean): Finding {
  const message = `${formatUntrustedValueForMessage(text)} contains a line break, a tab or another control character`
  const help = 'write it on one line, without control characters'
  return (isKey ? keyErrorFinding : errorFinding)('control-character', { file, path }, message, help)
}
