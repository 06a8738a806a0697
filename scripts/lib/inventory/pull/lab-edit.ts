/** Edits of the lab's files, as values. Pure. */
import { asMap } from '../../definition/guest-defaults/read-defaults.ts'

export type KeyPath = readonly string[]

export interface LabEdit {
  /** What the edit is about, for the message if it cannot be made. */
  readonly subject: string
  /** Relative to the lab's folder. The file need not exist. */
  readonly file: string
  readonly update: (value: unknown) => unknown
  /** Set if an account gains a right, in words. */
  readonly grant?: string
}

export function getValue(value: unknown, path: KeyPath): unknown {
  return path.reduce((inner, key) => (Object.hasOwn(asMap(inner), key) ? asMap(inner)[key] : undefined), value)
}

/** Undefined removes the key, and also the maps that this leaves empty, unless `mayBeEmpty` accepts their path. */
export function setValue(
  root: unknown,
  path: KeyPath,
  value: unknown,
  mayBeEmpty: (path: KeyPath) => boolean,
): unknown {
  const [key, parentPath] = [path.at(-1), path.slice(0, -1)]
  if (key === undefined) return value
  if (getValue(root, path) === value) return root
  const entries = Object.entries({ ...asMap(getValue(root, parentPath)), [key]: value }).filter(
    ([, each]) => each !== undefined,
  )
  return setValue(
    root,
    parentPath,
    entries.length > 0 || mayBeEmpty(parentPath) ? Object.fromEntries(entries) : undefined,
    mayBeEmpty,
  )
}

/** A file may have a single item in place of a list. */
export function asList(value: unknown): readonly unknown[] {
  return [value ?? []].flat()
}

/** Keeps the order of the items that stay. Returns undefined for an empty list. */
export function updateList(old: unknown, items: readonly unknown[]): readonly unknown[] | undefined {
  const list = [...new Set([...asList(old).filter((item) => items.includes(item)), ...items])]
  return list.length === 0 ? undefined : list
}
