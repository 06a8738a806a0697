/** The value of a setting as found at one location on a host. */
import type { ImportConflict, HostFileLocation } from './import-reader.ts'

export interface ObservedValue<T> {
  readonly at: HostFileLocation
  readonly value: T
}

/**
 * Returns the first observed value, or undefined if there is none. There is no majority vote: if values differ, a
 * conflict that lists each of them is added to `disagreements`.
 */
export function reconcileObservedValues<T extends string | number | null>(
  what: string,
  observations: readonly ObservedValue<T>[],
  disagreements: ImportConflict[],
): T | undefined {
  const [first] = observations
  if (first === undefined) return undefined
  const others = observations.filter(
    ({ value }, index) =>
      value !== first.value && observations.findIndex((observation) => observation.value === value) === index,
  )
  if (others.length > 0) {
    const places = [first, ...others].map(({ at, value }) => ({ at, says: value === null ? 'nothing' : String(value) }))
    disagreements.push({ what, places })
  }
  return first.value
}
