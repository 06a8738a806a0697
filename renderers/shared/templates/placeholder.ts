/**
 * Passes placeholders through a template. They are printed between sentinel characters and recovered from the output.
 */
import type { SecretPlaceholder, SerialPlaceholder } from '../model/managed-file.ts'

export type Placeholder = SecretPlaceholder | SerialPlaceholder

/** Unicode private-use characters that delimit a placeholder in the output. */
const startSentinel = '\ue000'
const endSentinel = '\ue001'
/** A template or value that contains a sentinel could forge a placeholder. */
export const placeholderSentinelPattern = /[\ue000\ue001]/

export function isTemplatePlaceholder(value: unknown): value is Placeholder {
  if (typeof value !== 'object' || value === null) return false
  // Templates also get the lab, in which "secret" and "serial" can be settings or names.
  const { secret, half, serial } = value as Readonly<Record<string, unknown>>
  const hasShape = typeof serial === 'string' || (typeof secret === 'string' && typeof half === 'string')
  return hasShape && !placeholderFreeValues.has(value)
}

/** Returns the value. A map in it that looks like a placeholder, such as a disk's options, is plain data from now on. */
export function markAsPlainData<T>(value: T): T {
  for (const lookalike of findPlaceholdersInValue(value)) {
    markAsPlainData(Object.values(lookalike))
    placeholderFreeValues.add(lookalike)
  }
  return value
}

/** Returns the text that represents a placeholder in template output. Equal placeholders give equal text. */
export function encodeTemplatePlaceholder(placeholder: Placeholder): string {
  const keys = 'serial' in placeholder ? ['serial'] : ['secret', 'kind', 'half', 'madeOn', 'without', 'format']
  return `${startSentinel}${JSON.stringify(placeholder, keys)}${endSentinel}`
}

/** Describes a placeholder for error messages. */
export function describePlaceholderForError(placeholder: Placeholder): string {
  return 'serial' in placeholder
    ? `the serial "${placeholder.serial}"`
    : `the secret "${placeholder.secret}" (${placeholder.half})`
}

/** Caches values that contain no placeholder, because the lab is passed to every template of every host. */
const placeholderFreeValues = new WeakSet<object>()
/**
 * The minimum number of nested lists and maps that a value must have to be cached. Searching a smaller value again is
 * faster than caching it.
 */
const minCachedSize = 4

/** Returns all placeholders in a value, at any depth. */
export function findPlaceholdersInValue(value: unknown): readonly Placeholder[] {
  const found: Placeholder[] = []
  collectPlaceholders(value, found)
  return found
}

/** Returns the number of lists and maps that were searched. */
function collectPlaceholders(value: unknown, found: Placeholder[]): number {
  if (typeof value !== 'object' || value === null || placeholderFreeValues.has(value)) return 0
  if (isTemplatePlaceholder(value)) {
    found.push(value)
    return 1
  }
  const before = found.length
  let searched = 1
  for (const member of Object.values(value)) searched += collectPlaceholders(member, found)
  if (found.length === before && searched >= minCachedSize) placeholderFreeValues.add(value)
  return searched
}

/** Splits template output into text and placeholders. Returns null if a placeholder was truncated. */
export function splitOutputAtPlaceholders(output: string): readonly (string | Placeholder)[] | null {
  const text: (string | Placeholder)[] = []
  for (const [index, piece] of output.split(startSentinel).entries()) {
    const [inside, after, ...more] = index === 0 ? ['', piece] : piece.split(endSentinel)
    if (inside === undefined || after === undefined || more.length > 0) return null
    if (index > 0) text.push(JSON.parse(inside) as Placeholder)
    if (after !== '') text.push(after)
  }
  return text
}
