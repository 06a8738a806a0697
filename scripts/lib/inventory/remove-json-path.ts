import type { Json } from '../../../renderers/renderer.ts'

/**
 * Returns `value` without the entry at `path` and without any containers that this leaves empty; undefined if nothing
 * remains.
 */
export function removeJsonPath(value: Json, path: readonly (string | number)[]): Json | undefined {
  const [step, ...rest] = path
  if (step === undefined || value === null || typeof value !== 'object') return undefined
  if (Array.isArray(value)) {
    const items = (value as readonly Json[]).flatMap((item, index) => {
      const remaining = index === Number(step) ? removeJsonPath(item, rest) : item
      return remaining === undefined ? [] : [remaining]
    })
    return items.length === 0 ? undefined : items
  }
  const entries = Object.entries(value).flatMap(([key, item]): readonly (readonly [string, Json])[] => {
    const remaining = key === String(step) ? removeJsonPath(item, rest) : item
    return remaining === undefined ? [] : [[key, remaining]]
  })
  return entries.length === 0 ? undefined : Object.fromEntries(entries)
}
