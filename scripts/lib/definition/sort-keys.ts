import { compareStrings } from '../../../renderers/shared/collections.ts'

/**
 * Returns the value with the keys of every object in code-unit order. Lists keep their order. Shared references remain
 * shared, and values that are already sorted are not copied.
 */
export function sortKeysDeep<T>(value: T): T {
  return sortValue(value, new Map()) as T
}

function sortValue(value: unknown, cache: Map<object, unknown>): unknown {
  if (typeof value !== 'object' || value === null) return value
  const cached = cache.get(value)
  if (cached !== undefined) return cached
  const sorted = Array.isArray(value)
    ? sortInList(value, cache)
    : sortObject(value as Readonly<Record<string, unknown>>, cache)
  cache.set(value, sorted)
  return sorted
}

function sortInList(list: readonly unknown[], cache: Map<object, unknown>): readonly unknown[] {
  const sorted = list.map((item) => sortValue(item, cache))
  return sorted.every((item, index) => item === list[index]) ? list : sorted
}

function sortObject(map: Readonly<Record<string, unknown>>, cache: Map<object, unknown>) {
  const keys = Object.keys(map)
  const isInOrder = keys.every(
    (key, index) => (index === 0 || keys[index - 1]! < key) && sortValue(map[key], cache) === map[key],
  )
  if (isInOrder) return map
  const members = keys.toSorted().map((key) => [key, sortValue(map[key], cache)] as const)
  const isSame = members.every(([key, member], index) => key === keys[index] && member === map[key])
  return isSame ? map : Object.fromEntries(members)
}

/** Builds a map whose keys are in code-unit order. Of two entries with the same key, the later one wins. */
export function toSortedMap<T>(entries: Iterable<readonly [string, T]>): Readonly<Record<string, T>> {
  return Object.fromEntries([...entries].toSorted(([a], [b]) => compareStrings(a, b)))
}
