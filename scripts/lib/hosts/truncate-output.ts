/**
 * Truncates command output to `length` characters at a word boundary, because a secret that was cut in half could no
 * longer be recognised and masked. A single overlong word is replaced by a note about its length.
 */
export function truncateOutput(text: string, length: number): string {
  if (text.length <= length) return text
  const wholeWords = text
    .slice(0, length + 1)
    .replace(/\S*$/u, '')
    .trimEnd()
  return wholeWords === '' ? `(one word of more than ${length} characters)` : `${wholeWords} …`
}
