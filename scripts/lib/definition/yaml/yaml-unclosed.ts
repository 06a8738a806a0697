/**
 * Finds quotes and brackets that are never closed. The composer only reports where it gave up, which is often the end
 * of the file.
 */
import type { CST } from 'yaml'
import { listYamlChildTokens } from './yaml-limits.ts'

/**
 * Returns the offset of the first unclosed quote or bracket, or null. `missingQuoteOffsets` are the offsets at which
 * the composer expected a closing quote.
 */
export function findUnclosedYamlQuoteOrBracket(
  tokens: readonly CST.Token[],
  missingQuoteOffsets: readonly number[],
): number | null {
  let first: number | null = null
  const pending = [...tokens]
  for (let token = pending.pop(); token !== undefined; token = pending.pop()) {
    if (isUnclosed(token, missingQuoteOffsets) && (first === null || token.offset < first)) first = token.offset
    // Pushed one by one, because spreading a very long list would exceed the limit on function arguments.
    for (const child of listYamlChildTokens(token)) pending.push(child)
  }
  return first
}

function isUnclosed(token: CST.Token, missingQuoteOffsets: readonly number[]): boolean {
  if (token.type === 'flow-collection') {
    return !token.end.some(({ type }) => type === 'flow-map-end' || type === 'flow-seq-end')
  }
  const isQuoted = token.type === 'double-quoted-scalar' || token.type === 'single-quoted-scalar'
  return isQuoted && missingQuoteOffsets.includes(token.offset + token.source.length)
}

const closing: Readonly<Record<string, string>> = { '{': '}', '[': ']' }

/**
 * Scans from the unclosed bracket at `open`, and returns the offset of a nested bracket that is closed by the wrong
 * kind of bracket. Returns `open` if there is none.
 */
export function findMismatchedBracket(text: string, open: number): number {
  const pending: number[] = []
  // A quote in the middle of a word does not start a string.
  for (const { 0: found, index } of text.slice(open).matchAll(/(?<![^\s,:[{])(?:"(?:[^"\\]|\\.)*"|'[^']*')|[[\]{}]/g)) {
    if (found in closing) pending.push(open + index)
    else if (found === ']' || found === '}') {
      const last = pending.pop()
      if (last === undefined) return open
      if (closing[text[last]!] !== found) return last
    }
  }
  return open
}
