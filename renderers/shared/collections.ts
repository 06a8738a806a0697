/** Functions on lists and maps that JavaScript lacks. */

/** Keeps the first of each value. */
export function unique<T>(items: Iterable<T> | null | undefined): T[] {
  return [...new Set(items)]
}

export function sumBy<T>(items: Iterable<T>, getValue: (item: T) => number): number {
  let sum = 0
  for (const item of items) sum += getValue(item)
  return sum
}

export function mapValues<T, Result>(
  map: Readonly<Record<string, T>>,
  transform: (value: T, key: string) => Result,
): Record<string, Result> {
  return Object.fromEntries(Object.entries(map).map(([key, value]) => [key, transform(value, key)]))
}

export function filterValues<T>(
  map: Readonly<Record<string, T>>,
  isKept: (value: T, key: string) => boolean,
): Record<string, T> {
  return Object.fromEntries(Object.entries(map).filter(([key, value]) => isKept(value, key)))
}

/** Keeps null, false and empty lists, because in a stored record they differ from an absent key. */
export function omitUndefined<const T extends object>(values: T): WithoutUndefined<T> {
  const result: Record<string, unknown> = {}
  for (const key in values) if (values[key] !== undefined) result[key] = values[key]
  return result as WithoutUndefined<T>
}

type WithoutUndefined<T> = { [K in keyof T as undefined extends T[K] ? never : K]: T[K] } & {
  [K in keyof T as undefined extends T[K] ? K : never]?: Exclude<T[K], undefined>
}

/** For a key of `omitUndefined` that is absent if its list or text is empty. */
export function unlessEmpty<T extends { readonly length: number }>(value: T | undefined): T | undefined {
  return value?.length === 0 ? undefined : value
}

/** A comparator for `sort` that does not depend on the locale. */
export function compareStrings(a: string, b: string): number {
  if (a === b) return 0
  return a < b ? -1 : 1
}

/** Returns the entries sorted by key, in code-unit order. */
export function sortedEntries<T>(map: { readonly [key: string]: T }): [string, T][] {
  // The default sort order is by code unit.
  const keys = Object.keys(map).toSorted()
  return keys.map((key) => [key, map[key] as T])
}

/** Whether a parsed YAML or JSON value is an object other than an array. */
export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

export function asMap(value: unknown): Readonly<Record<string, unknown>> {
  return isRecord(value) ? value : {}
}

/** Ignores inherited keys, because a host or a secret may be named "constructor". */
export function getOwn<T>(map: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(map, key) ? map[key] : undefined
}
