/** Rejects YAML that is too deeply nested or too large, both before and after it is composed. */
import type { CST } from 'yaml'

const maxDepth = 64
const maxValues = 100_000

/**
 * Returns the offset at which collections are nested more than 64 levels deep, or null. The lexer and parser of yaml
 * 2.9.1 are not recursive, but its composer is. Two deep documents, in flow or block style, crash the process with the
 * uncatchable "RegExpCompiler Allocation failed".
 */
export function findExcessiveYamlNesting(tokens: readonly CST.Token[]): number | null {
  const pending = tokens.map((token) => ({ token, depth: 0 }))
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (next.depth > maxDepth) return next.token.offset
    for (const token of listYamlChildTokens(next.token)) pending.push({ token, depth: next.depth + 1 })
  }
  return null
}

/** Returns the keys and values directly below a token. */
export function listYamlChildTokens(token: CST.Token): CST.Token[] {
  if (token.type === 'document') return token.value === undefined ? [] : [token.value]
  if (!('items' in token)) return []
  return token.items.flatMap((item) => [item.key, item.value].filter((child) => child !== undefined && child !== null))
}

/**
 * Describes the limit that a value exceeds once its aliases are expanded, or returns null. The limit also bounds the
 * running time.
 */
export function checkExpandedYamlSize(value: unknown): string | null {
  let seen = 0
  const pending: { readonly value: unknown; readonly depth: number }[] = [{ value, depth: 0 }]
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (++seen > maxValues) return `the file has more than ${maxValues} values once its aliases (*NAME) are expanded`
    if (next.depth > maxDepth)
      return `lists and maps are nested more than ${maxDepth} levels deep once the aliases (*NAME) are expanded`
    if (next.value === null || typeof next.value !== 'object') continue
    for (const child of Object.values(next.value)) {
      // Stops queuing once the pending values alone exceed the limit.
      if (pending.length <= maxValues) pending.push({ value: child, depth: next.depth + 1 })
    }
  }
  return null
}
