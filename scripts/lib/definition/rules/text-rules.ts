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
  if (typeof value === 'string') {
    // A guest's notes are percent-encoded.
    const isNote = file.startsWith('guest') && path.slice(-3).join() === 'create,options,description'
    if (!forbiddenCharacters.test(isNote ? value.replaceAll(/[\t\n\r]/g, '') : value)) return []
    return [controlCharacterError(file, path, value, false, isNote)]
  }
  if (value === null || typeof value !== 'object') return []
  return Object.entries(value).flatMap(([key, item]) => [
    ...(forbiddenCharacters.test(key) ? [controlCharacterError(file, [...path, key], key, true)] : []),
    ...checkControlCharacters(file, item, [...path, key]),
  ])
}

function controlCharacterError(
  file: string,
  path: readonly string[],
  text: string,
  isKey: boolean,
  isNote = false,
): Finding {
  const found = forbiddenCharacters.exec(text.replaceAll(/[\t\n\r]/g, ''))?.[0].codePointAt(0)
  const what = isNote
    ? `the character U+${found?.toString(16).toUpperCase().padStart(4, '0')}`
    : 'a line break, a tab or another control character'
  const message = `${formatUntrustedValueForMessage(text)} contains ${what}`
  const help = isNote ? 'remove that character' : 'write it on one line, without control characters'
  return (isKey ? keyErrorFinding : errorFinding)('control-character', { file, path }, message, help)
}
