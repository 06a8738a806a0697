/** Canonical JSON and sorting, so that hashed, printed and stored output does not depend on a map's insertion order. */
import { createHash, hash } from 'node:crypto'
import { sortedEntries } from '../../../renderers/shared/collections.ts'
import type { Sha256 } from './rendering.ts'

export { sortKeysDeep } from '../definition/sort-keys.ts'

/**
 * Serializes to JSON without whitespace and with keys in code-unit order. Like JSON.stringify, it omits undefined
 * values.
 */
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

/** Returns the SHA-256 of the text's UTF-8 bytes, in hexadecimal. */
export function sha256(text: string): Sha256 {
  return hash('sha256', text)
}

/**
 * Computes `sha256(canonicalJson(value))` incrementally, because the JSON of a large rollout needs as much memory as
 * the rollout itself.
 */
export function sha256OfCanonicalJson(value: object): Sha256 {
  const hasher = createHash('sha256')
  const add = (element: unknown): void => {
    if (!Array.isArray(element)) return void hasher.update(canonicalJson(element ?? null))
    hasher.update('[')
    for (const [index, item] of element.entries()) {
      if (index > 0) hasher.update(',')
      add(item)
    }
    hasher.update(']')
  }
  const members = sortedEntries(value as Record<string, unknown>).filter(([, element]) => element !== undefined)
  hasher.update('{')
  for (const [index, [key, element]] of members.entries()) {
    hasher.update(`${index > 0 ? ',' : ''}${JSON.stringify(key)}:`)
    add(element)
  }
  return hasher.update('}').digest('hex')
}
