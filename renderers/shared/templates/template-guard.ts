/** Runtime checks for every value that a template prints, indexes, iterates over or filters. */
import {
  describePlaceholderForError,
  isTemplatePlaceholder,
  encodeTemplatePlaceholder,
  placeholderSentinelPattern,
} from './placeholder.ts'

/**
 * Characters that some program may treat as a line end, or that change how a line is displayed: control characters,
 * separators, direction overrides and lone surrogates.
 */
const unprintable = /[\p{Cc}\p{Zl}\p{Zp}\p{Cs}\u202a-\u202e\u2066-\u2069]/u

/**
 * An error that occurs while a template runs. `member` is used to find the template line that caused the error. The
 * `Update` and `lineno` members exist so that nunjucks rethrows the error unchanged.
 */
export class TemplateRuntimeError extends Error {
  readonly lineno: number
  readonly member: string | null
  constructor(problem: string, lineno: number | null, memberName: string | null = null) {
    super(problem)
    this.lineno = lineno ?? -1
    this.member = memberName
  }
  Update(): this {
    return this
  }
}

/** Returns the text to print for a value, or throws a TemplateRuntimeError. `lineno` is 0-based, as in nunjucks. */
export function guardTemplatePrintedValue(value: unknown, lineno: number): string {
  const error = (problem: string) => new TemplateRuntimeError(problem, lineno + 1)
  if (value === undefined || value === null) throw error('the value to print is undefined or null')
  if (isTemplatePlaceholder(value)) return encodeTemplatePlaceholder(value)
  if (typeof value !== 'string' && typeof value !== 'number' && typeof value !== 'boolean')
    throw error(`${Array.isArray(value) ? 'a list' : 'a map'} cannot be printed; print its entries instead`)
  const text = String(value)
  if (unprintable.test(text) || placeholderSentinelPattern.test(text))
    throw error(`${JSON.stringify(text)} contains a line break or another unprintable character`)
  return text
}

/** Returns a member of a map or list. Throws a TemplateRuntimeError if the member does not exist. */
export function guardTemplatePropertyAccess(target: unknown, key: unknown): unknown {
  const name = String(key)
  const error = (problem: string) => new TemplateRuntimeError(problem, null, name)
  if (target === null || typeof target !== 'object') {
    const shown = JSON.stringify(target) ?? 'an undefined value'
    throw error(`cannot look up "${name}" in ${shown}, which is not a map or a list`)
  }
  if (isTemplatePlaceholder(target)) throw error(`cannot look up "${name}" in a placeholder for a secret or serial`)
  if (Object.hasOwn(target, name)) return (target as Record<string, unknown>)[name]
  const available = Array.isArray(target) ? `a list of length ${target.length}` : formatAvailableKeys(target)
  throw error(`"${name}" is not defined; available: ${available}`)
}

/** Returns the list or map to iterate over. Throws a TemplateRuntimeError for any other value. */
export function guardTemplateLoopIterable(values: unknown): unknown {
  if (Array.isArray(values)) return values
  if (values === null || typeof values !== 'object' || isTemplatePlaceholder(values)) {
    throw new TemplateRuntimeError(`cannot loop over ${JSON.stringify(values)}, which is not a list or a map`, null)
  }
  // The proxy catches a loop with only one variable over a map. nunjucks would read the map's `length`, get undefined
  // and silently print nothing.
  return new Proxy(values, {
    get(target, key) {
      if (key === 'length') throw new TemplateRuntimeError('a loop over a map needs two variables: key, value', null)
      return Reflect.get(target, key) as unknown
    },
  })
}

/** Throws a TemplateRuntimeError for a value that a filter would drop or corrupt. */
export function guardTemplateFilterInput(name: string, value: unknown): void {
  const error = (problem: string) => new TemplateRuntimeError(problem, null, name)
  if (value === undefined || value === null) throw error(`the input of the filter "${name}" is undefined or null`)
  const values: readonly unknown[] = Array.isArray(value) ? value : [value]
  for (const item of values) {
    if (isTemplatePlaceholder(item))
      throw error(`${describePlaceholderForError(item)} cannot be passed to the filter "${name}"`)
    if (typeof item === 'object' && !['length', 'first', 'last'].includes(name))
      throw error(`a map cannot be passed to the filter "${name}"`)
  }
}

export function formatAvailableKeys(map: object): string {
  const names = Object.keys(map)
  return names.length === 0 ? 'nothing' : names.toSorted().join(', ')
}
