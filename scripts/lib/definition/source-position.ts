/** Turns offsets in a source text into a line, a column and an excerpt that is safe to show. */
import { sanitizeForDisplay } from '../../../renderers/shared/display-value.ts'
import type { TextSpan } from '../../../renderers/shared/text-span.ts'

export interface SourcePosition {
  /** Starts at 1. */
  readonly line: number
  /** Starts at 1 and counts characters. */
  readonly column: number
  /** The number of characters that the value occupies on its line, at least 1. */
  readonly length: number
  /** The source line, cut to 120 characters around the column. Empty if the problem has no source line. */
  readonly excerpt: string
}

/**
 * Column and length are in characters, and the length stops at the end of the line. If `hidden` is set, the excerpt is
 * empty.
 */
export function textSpanToSourcePosition(text: string, span: TextSpan, hidden: boolean): SourcePosition {
  const start = Math.min(span.start, text.length)
  const lineStart = text.lastIndexOf('\n', start - 1) + 1
  const newline = text.indexOf('\n', start)
  const lineEnd = newline === -1 ? text.length : newline
  const line = text.slice(lineStart, lineEnd).replace(/\r$/, '')
  const value = text.slice(start, Math.min(span.end, lineEnd)).trimEnd()
  return {
    line: lineNumber(text, lineStart),
    column: countCodePoints(text.slice(lineStart, start)) + 1,
    length: Math.max(1, countCodePoints(value)),
    excerpt: hidden ? '' : sourceLineExcerpt(line, start - lineStart),
  }
}

/** Caches the line starts of the most recent text, because positions are looked up file by file. */
let lineStartCache: { readonly text: string; readonly starts: readonly number[] } = { text: '', starts: [0] }

function lineNumber(text: string, lineStart: number): number {
  if (lineStartCache.text !== text)
    lineStartCache = { text, starts: [0, ...Array.from(text.matchAll(/\n/g), ({ index }) => index + 1)] }
  const { starts } = lineStartCache
  let [low, high] = [0, starts.length - 1]
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    if (starts[middle]! <= lineStart) low = middle
    else high = middle - 1
  }
  return low + 1
}

const maxExcerptLength = 120
const leadingContext = 40

/**
 * Returns at most 120 characters of the line around the offset `at` (in UTF-16 units). Truncation is marked with "…".
 */
export function sourceLineExcerpt(line: string, at: number): string {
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

/** A surrogate pair counts as one character. */
function countCodePoints(text: string): number {
  return text.length - (text.match(/[\uD800-\uDBFF][\uDC00-\uDFFF]/g)?.length ?? 0)
}

/**
 * The number of characters cut from the start of the line. It depends only on the column, so that the carets can be
 * aligned without the full line.
 */
export function sourceExcerptStartOffset(column: number): number {
  return column <= maxExcerptLength - leadingContext ? 0 : column - 1 - leadingContext
}
