/** Compares two versions of a map in the lab. */
import { isDeepStrictEqual } from 'node:util'
import { unique } from '../collections.ts'

/** Lists the entries that were added, changed or removed. */
export function compareEntries<Value>(
  before: Readonly<Record<string, Value>> = {},
  after: Readonly<Record<string, Value>> = {},
): readonly { readonly name: string; readonly old: Value | undefined; readonly next: Value | undefined }[] {
  const [old, next] = [new Map(Object.entries(before)), new Map(Object.entries(after))]
  return unique([...next.keys(), ...old.keys()])
    .map((name) => ({ name, old: old.get(name), next: next.get(name) }))
    .filter((entry) => !isDeepStrictEqual(entry.old, entry.next))
}

/** A title is only for readers. */
export function listChangedKeys(old: object | undefined, next: object | undefined): readonly string[] {
  return compareEntries<unknown>({ ...old }, { ...next }).flatMap(({ name }) => (name === 'title' ? [] : [name]))
}
