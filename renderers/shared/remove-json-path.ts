/** Removes one value from plain data, for an import that leaves out what the lab rejects. */
import type { Json } from './model/lab.ts'

/**
 * Also removes a list that this leaves empty. An emptied map stays only with `keepsMaps`, because its key alone may
 * mean something, such as a server without settings. Returns undefined if nothing remains.
 */
export function removeJsonPath(value: Json, path: readonly (string | number)[], keepsMaps = false): Json | undefined {
  const [step, ...rest] = path
  if (step === undefined || value === null || typeof value !== 'object') return undefined

  const entries: [string, Json][] = []
  for (const [key, item] of Object.entries(value)) {
    const remaining = key === String(step) ? removeJsonPath(item, rest, keepsMaps) : item
    if (remaining !== undefined) entries.push([key, remaining])
  }

  if (Array.isArray(value)) return entries.length === 0 ? undefined : entries.map(([, item]) => item)
  return entries.length === 0 && !keepsMaps ? undefined : Object.fromEntries(entries)
}
