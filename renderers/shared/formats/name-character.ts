/** Names a character for a message, so that an invisible or look-alike one can be found. */

const characterNames: Readonly<Record<string, string>> = {
  ' ': 'a space',
  '\t': 'a tab',
  '\n': 'a line break',
  '\r': 'a carriage return',
  '\u00A0': 'a non-breaking space (U+00A0)',
  '"': 'a double quote',
}

export function nameCharacter(character: string): string {
  if (Object.hasOwn(characterNames, character)) return characterNames[character]!
  if (/[!-~]/.test(character)) return `"${character}"`
  const codePoint = formatCodePoint(character)
  return /[\p{C}\p{M}\p{Z}]/u.test(character)
    ? `an invisible character (${codePoint})`
    : `"${character}" (${codePoint})`
}

/** For example "U+00A0". */
export function formatCodePoint(character: string): string {
  return `U+${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`
}
