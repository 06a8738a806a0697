import { escapeInvisibleChars } from '../escape-invisible.ts'

/** Replaces every character that Mermaid or HTML could interpret with a Mermaid numeric entity, such as "#34;". */
export function escapeMermaid(text: string): string {
  return escapeInvisibleChars(text).replaceAll(
    /[^\p{L}\p{N} .,:/@+\u2192_-]/gu,
    (character) => `#${character.codePointAt(0)};`,
  )
}
