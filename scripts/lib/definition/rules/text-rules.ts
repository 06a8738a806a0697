/** Prevents text from the lab from injecting lines into configuration files. */
import { showValue } from '../../../../renderers/shared/display-value.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { errorFinding } from '../../../../renderers/shared/model/findings.ts'
import type { LabPath } from '../../../../renderers/shared/model/lab.ts'
import { formatCodePoint } from '../../../../renderers/shared/formats/name-character.ts'

// Control characters, line and paragraph separators, and the private-use characters that mark placeholders during
// rendering.
const forbiddenCharacters = /[\p{Cc}\p{Co}\p{Cs}\u2028\u2029]/u

/**
 * Reports every string and key with a character that could add a line to a configuration file. The value must not
 * contain cycles.
 */
export function checkControlCharacters(file: string, value: unknown, path: readonly string[] = []): readonly Finding[] {
  if (typeof value === 'string') {
    // A guest's notes are percent-encoded, and its cloud-init data is a file of its own.
    const isEncoded =
      file.startsWith('guest') && /(?:^|,)create,(?:options,description$|cloudInit(?:,|$))/.test(path.join())
    if (!forbiddenCharacters.test(isEncoded ? value.replaceAll(/[\t\n\r]/g, '') : value)) return []
    return [controlCharacterError({ file, path }, value, isEncoded)]
  }
  if (value === null || typeof value !== 'object') return []
  return Object.entries(value).flatMap(([key, item]) => {
    const inner = checkControlCharacters(file, item, [...path, key])
    if (!forbiddenCharacters.test(key)) return inner
    return [{ ...controlCharacterError({ file, path: [...path, key] }, key, false), onKey: true }, ...inner]
  })
}

function controlCharacterError(at: LabPath, text: string, isEncoded: boolean): Finding {
  const [found = ''] = forbiddenCharacters.exec(text.replaceAll(/[\t\n\r]/g, '')) ?? []
  const what = isEncoded
    ? `the character ${formatCodePoint(found)}`
    : 'a line break, a tab or another control character'
  const help = isEncoded ? 'remove that character' : 'write it on one line, without control characters'
  return errorFinding('control-character', at, `${showValue(text)} contains ${what}`, help)
}
