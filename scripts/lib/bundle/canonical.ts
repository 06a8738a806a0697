/** One form for equal values: what is hashed, printed and stored does not depend on the order in which a map was built. */
import { hash } from 'node:crypto'
import type { Sha256 } from './rendering.ts'

export { sortedKeys } from '../definition/sorted-keys.ts'

/** JSON without white space, keys in code-unit order; keys without a value (undefined) are left out, as JSON does. */
export function canonicalJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map((item) => canonicalJson(item ?? null)).join(',')}]`
  if (typeof value !== 'object' || value === null) return JSON.stringify(value)
  const members: string[] = []
  for (const key of Object.keys(value).toSorted()) {
    const member = (value as Readonly<Record<string, unknown>>)[key]
    if (member !== undefined) members.push(`${JSON.stringify(key)}:${canonicalJson(member)}`)
  }
  return `{${members.join(',')}}`
}

/** SHA-256 of the text's UTF-8 bytes, hexadecimal. */
export function sha256(text: string): Sha256 {
  return hash('sha256', text)
}

/** Plain code-unit order, for `sort`: the same on every machine, whatever its language. */
export function byCodeUnits(a: string, b: string): number {
  if (a === b) return 0
  return a < b ? -1 : 1
}

/** By key, in code-unit order. */
export function sortedEntries<T>(map: { readonly [key: string]: T }): [string, T][] {
  // What sort() does without being told how.
  const keys = Object.keys(map).toSorted()
  return keys.map((key) => [key, map[key] as T])
}
