import type { ErrorObject } from 'ajv/dist/2020.js'
import { steps } from './complaint.ts'

/** Puts single values into lists, in the value itself, where the schema has a list and nothing else. Whether there was any. */
export function listsOfOne(value: unknown, errors: readonly ErrorObject[]): boolean {
  const complaints = new Map<string, number>()
  for (const { instancePath } of errors) complaints.set(instancePath, (complaints.get(instancePath) ?? 0) + 1)
  const singles = errors.filter(({ keyword, params, data, instancePath }) => {
    const isSingle = ['string', 'number', 'boolean'].includes(typeof data)
    const isList = keyword === 'type' && (params as { type: unknown }).type === 'array'
    // Where the schema has several forms, there is a complaint of each.
    return isSingle && isList && complaints.get(instancePath) === 1
  })
  return singles.filter(({ instancePath, data }) => put(value, instancePath, [data])).length > 0
}

/** Whether there is such a place. */
function put(root: unknown, pointer: string, item: unknown): boolean {
  const path = steps(pointer)
  const last = path.pop()
  const holder = path.reduce<unknown>((inner, step) => (inner as Record<string, unknown>)[step], root)
  if (last === undefined || holder === null || typeof holder !== 'object') return false
  return Reflect.defineProperty(holder, last, { value: item, configurable: true, enumerable: true, writable: true })
}
