import type { ErrorObject } from 'ajv/dist/2020.js'
import { parseJsonPointer } from './schema-error-messages.ts'

/**
 * Wraps a scalar in a list wherever the schema only allows a list. Modifies `value` in place, and returns whether
 * anything was wrapped.
 */
export function wrapScalarsInLists(value: unknown, errors: readonly ErrorObject[]): boolean {
  const errorCounts = new Map<string, number>()
  for (const { instancePath } of errors) errorCounts.set(instancePath, (errorCounts.get(instancePath) ?? 0) + 1)
  const singles = errors.filter(({ keyword, params, data, instancePath }) => {
    const isSingle = ['string', 'number', 'boolean'].includes(typeof data)
    const isList = keyword === 'type' && (params as { type: unknown }).type === 'array'
    // If the schema allows several forms, there is one error for each.
    return isSingle && isList && errorCounts.get(instancePath) === 1
  })
  return singles.filter(({ instancePath, data }) => setAtPointer(value, instancePath, [data])).length > 0
}

/** Returns false if the pointer does not refer to a member of an object or list. */
function setAtPointer(root: unknown, pointer: string, item: unknown): boolean {
  const path = parseJsonPointer(pointer)
  const last = path.pop()
  const parent = path.reduce<unknown>((inner, step) => (inner as Record<string, unknown>)[step], root)
  if (last === undefined || parent === null || typeof parent !== 'object') return false
  return Reflect.defineProperty(parent, last, { value: item, configurable: true, enumerable: true, writable: true })
}
