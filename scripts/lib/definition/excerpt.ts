/** Cuts out the part of a line that is shown with a problem. */
import { sanitizeForDisplay } from './display-value.ts'

const maxExcerptLength = 120
const leadingContext = 40

/**
 * Returns at most 120 characters of the line around the offset `at` (in UTF-16 units). Truncation is marked with "…".
 */
export function sourceLineExcerpt(source: string, at: number): string {
  const line = maskPrivateKeys(source, at)
  const column = countCodePoints(line.slice(0, at)) + 1
  const offset = sourceExcerptStartOffset(column)
  const left = column - 1 - offset
  const right = maxExcerptLength - left
  // A line can be as long as a file, so only the UTF-16 units that the excerpt can need are split into characters. One
  // extra character shows whether the line continues.
  const head = left === 0 ? [] : Array.from(line.slice(Math.max(0, at - 2 * left), at)).slice(-left)
  const tail = Array.from(line.slice(at, at + 2 * (right + 1)))
  const piece = [...head, ...tail.slice(0, right)]
  if (offset > 0) piece[0] = '…'
  if (tail.length > right) piece[piece.length - 1] = '…'
  return sanitizeForDisplay(piece.join(''))
}

/** Masks the values of keys such as "privateKey" near the offset, and keeps the length of the line. */
function maskPrivateKeys(line: string, at: number): string {
  const [start, end] = [Math.max(0, at - 4 * maxExcerptLength), at + 4 * maxExcerptLength]
  const near = line.slice(start, end)
  const masked = near.replaceAll(
    /((?:private|preshared)[-_]?key["']? *[:=] *["']?)([\w+/=]+)/gi,
    (_, key: string, value: string) => key + '*'.repeat(value.length),
  )
  return masked === near ? line : line.slice(0, start) + masked + line.slice(end)
}

/** A surrogate pair counts as one character. */
export function countCodePoints(text: string): number {
  return text.length - (text.match(/[\uD800-\uDBFF][\uDC00-\uDFFF]/g)?.length ?? 0)
}

/**
 * The number of characters cut from the start of the line. It depends only on the column, so that the carets can be
 * aligned without the full line.
 */
export function sourceExcerptStartOffset(column: number): number {
  return column <= maxExcerptLength - leadingContext ? 0 : column - 1 - leadingContext
}
