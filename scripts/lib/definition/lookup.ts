/** Looks up a key in a cache, or in a map whose keys come from the lab. */

/** Ignores inherited keys, because a host or a secret may be named "constructor". */
export function getOwn<T>(map: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(map, key) ? map[key] : undefined
}

/** A Map or a WeakMap. */
interface KeyedCache<Key, Value> {
  get(key: Key): Value | undefined
  set(key: Key, value: Value): unknown
}

/** Computes and stores the value unless the cache has one. Null counts as a value, but undefined does not. */
export function getOrCompute<Key, Value>(
  cache: KeyedCache<Key, Value>,
  key: Key,
  compute: () => NoInfer<Value>,
): Value {
  const cached = cache.get(key)
  if (cached !== undefined) return cached
  const value = compute()
  cache.set(key, value)
  return value
}
