/** One form for equal values: what is hashed, printed and stored does not depend on the order in which a map was built. */
import { createHash, hash } from 'node:crypto'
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

/** `sha256(canonicalJson(value))`, without that text ever being whole: of a large rollout it takes as much memory as the rollout does. */
export function canonicalDigest(value: object): Sha256 {
  const sum = createHash('sha256')
  const add = (each: unknown): void => {
    if (!Array.isArray(each)) return void sum.update(canonicalJson(each ?? null))
    sum.update('[')
    for (const [index, item] of each.entries()) {
      if (index > 0) sum.update(',')
      add(item)
    }
    sum.update(']')
  }
  const members = sortedEntries(value as Readonly<Record<string, unknown>>).filter(([, each]) => each !== undefined)
  sum.update('{')
  for (const [index, [key, each]] of members.entries()) {
    sum.update(`${index > 0 ? ',' : ''}${JSON.stringify(key)}:`)
    add(each)
  }
  return sum.update('}').digest('hex')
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
