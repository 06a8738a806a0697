import { findKeySpelling } from '../../../renderers/shared/formats/normalize-path.ts'

/** Undefined if the path leads nowhere. */
export function valueAtPath(value: unknown, path: readonly (string | number)[]): unknown {
  return path.reduce<unknown>((inner, step) => {
    if (inner === null || typeof inner !== 'object') return undefined
    const key = findKeySpelling(inner, String(step))
    return Object.hasOwn(inner, key) ? (inner as Readonly<Record<string, unknown>>)[key] : undefined
  }, value)
}
