/**
 * Detects the most common errors in hand-written PromQL without running Prometheus. promtool finds the remaining errors
 * on the server.
 */

export interface PromqlError {
  readonly message: string
  readonly help: string
}

const closingBrackets: Readonly<Record<string, string>> = { '(': ')', '[': ']', '{': '}' }

/** Returns the first error, or null if none is detected. */
export function findPromqlError(expr: string): PromqlError | null {
  const open: string[] = []
  for (let index = 0; index < expr.length; index++) {
    const character = expr.charAt(index)
    if (character === '"' || character === "'" || character === '`') {
      const end = endOfString(expr, index)
      const message = `the string that starts at ${expr.slice(index, index + 20)} is not closed`
      if (end === null) return { message, help: 'add the closing quote' }
      index = end
    } else if (closingBrackets[character] !== undefined) {
      open.push(closingBrackets[character])
    } else if (')]}'.includes(character)) {
      const expected = open.pop()
      if (expected !== character) return unbalancedBracketError(character, expected)
    } else if (character === '=' && open.at(-1) !== '}') {
      if (!isComparison(expr, index)) {
        const excerpt = expr.slice(Math.max(0, index - 12), index + 6).trim()
        return { message: `"=" is not a comparison operator: ${excerpt}`, help: 'write ==' }
      }
      if (expr.charAt(index + 1) === '=') index++
    }
  }
  const missing = open.at(-1)
  return missing === undefined ? null : { message: `a "${missing}" is missing at the end`, help: `add "${missing}"` }
}

/**
 * Returns the index of the quote that closes the string starting at `from`, or null if there is none. Backtick strings
 * have no escapes.
 */
function endOfString(expr: string, from: number): number | null {
  const quote = expr.charAt(from)
  for (let index = from + 1; index < expr.length; index++) {
    if (expr.charAt(index) === '\\' && quote !== '`') index++
    else if (expr.charAt(index) === quote) return index
  }
  return null
}

/** Whether the "=" is part of ==, !=, >= or <=. */
function isComparison(expr: string, index: number): boolean {
  return expr.charAt(index + 1) === '=' || '!<>'.includes(expr.charAt(index - 1) || ' ')
}

function unbalancedBracketError(character: string, expected: string | undefined): PromqlError {
  if (expected === undefined) return { message: `"${character}" has no matching opening bracket`, help: 'remove it' }
  return { message: `expected "${expected}" but found "${character}"`, help: 'close the inner brackets first' }
}
