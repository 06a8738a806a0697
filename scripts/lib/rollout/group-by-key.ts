/** Groups items by key, preserving the order of keys and items. Replaces Map.groupBy, which Node 20 lacks. */
export function groupByKey<T, K>(items: Iterable<T>, getKey: (item: T) => K): ReadonlyMap<K, readonly T[]> {
  const groups = new Map<K, T[]>()
  for (const item of items) {
    const key = getKey(item)
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [item])
    else group.push(item)
  }
  return groups
}
