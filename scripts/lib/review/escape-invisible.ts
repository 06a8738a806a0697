/**
 * Makes file contents safe to show to a reviewer, so that nothing can move the cursor, reverse the text direction or
 * stay hidden.
 */

/**
 * Control and format characters (bidi, zero width, tags), default-ignorable characters, lone surrogates, unassigned and
 * private-use code points, and unusual spaces.
 */
const invisibleCharacters = /[\p{Cc}\p{Cf}\p{DI}\p{Cs}\p{Co}\p{Cn}\p{Zl}\p{Zp}\p{Zs}]/gu

/** Replaces each invisible character in a line with its code point, such as ‹U+202E›. Keeps spaces and tabs. */
export function escapeInvisibleChars(line: string): string {
  return line.replaceAll(invisibleCharacters, (character) => {
    if (character === ' ' || character === '\t') return character
    return `‹U+${character.codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0')}›`
  })
}
