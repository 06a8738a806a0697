/**
 * The same value with the keys of every map in code-unit order. The order of lists means something and stays. What is in it at many places as one
 * object is one afterwards, too, and what is in order already is no copy.
 */
export function sortedKeys<T>(value: T): T {
  return sortedWithin(value, new Map()) as T
}

function sortedWithin(value: unknown, known: Map<object, unknown>): unknown {
  if (typeof value !== 'object' || value === null) return value
  const before = known.get(value)
  if (before !== undefined) return before
  const sorted = Array.isArray(value)
    ? sortedList(value, known)
    : sortedMembers(value as Readonly<Record<string, unknown>>, known)
  known.set(value, sorted)
  return sorted
}

function sortedList(list: readonly unknown[], known: Map<object, unknown>): readonly unknown[] {
  const sorted = list.map((item) => sortedWithin(item, known))
  return sorted.every((item, index) => item === list[index]) ? list : sorted
}

function sortedMembers(map: Readonly<Record<string, unknown>>, known: Map<object, unknown>) {
  const keys = Object.keys(map)
  const isInOrder = keys.every(
    (key, index) => (index === 0 || keys[index - 1]! < key) && sortedWithin(map[key], known) === map[key],
  )
  if (isInOrder) return map
  const members = keys.toSorted().map((key) => [key, sortedWithin(map[key], known)] as const)
  const isSame = members.every(([key, member], index) => key === keys[index] && member === map[key])
  return isSame ? map : Object.fromEntries(members)
}
