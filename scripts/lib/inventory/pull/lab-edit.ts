/** Edits of the lab's files, as values. Pure. */
import { findKeySpelling } from '../../../../renderers/shared/formats/normalize-path.ts'
import { asMap, unique, filterValues, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import { valueAtPath } from '../../definition/value-at-path.ts'

export type KeyPath = readonly string[]

/** What a note says about a change that is not pulled. */
export interface PullSubject {
  /** What the change is about. */
  readonly subject: string
  /** What the user can do then. */
  readonly next?: string
  /** Set if it needs no note, because it is not drift and not new. */
  readonly isQuiet?: boolean
}

export interface LabEdit extends PullSubject {
  /** Relative to the lab's folder. The file need not exist. */
  readonly file: string
  readonly update: (value: unknown) => unknown
  /** Set if an account gains a right, in words. */
  readonly grant?: string | undefined
}

/** A change for which there is no edit. */
export interface PullObstacle extends PullSubject {
  readonly reason: string
}

export type PullChange = LabEdit | PullObstacle

export const changeByHandAdvice = 'change it in Proxmox VE and pull again'

/** Undefined removes the key, and also the maps that this leaves empty, unless `mayBeEmpty` accepts their path. */
export function setValue(root: unknown, path: KeyPath, value: unknown, mayBeEmpty: (at: KeyPath) => boolean): unknown {
  const key = path.at(-1)
  if (key === undefined) return value
  if (valueAtPath(root, path) === value) return root
  const parentPath = path.slice(0, -1)
  const old = asMap(valueAtPath(root, parentPath))
  const parent = filterValues({ ...old, [findKeySpelling(old, key)]: value }, (each) => each !== undefined)
  const isKept = Object.keys(parent).length > 0 || mayBeEmpty(parentPath)
  return setValue(root, parentPath, isKept ? parent : undefined, mayBeEmpty)
}

/** A file may have a single item in place of a list. */
export function asList(value: unknown): readonly unknown[] {
  return [value ?? []].flat()
}

/** Keeps the order of the items that stay. Returns undefined for an empty list. */
export function updateList(old: unknown, items: readonly unknown[]): readonly unknown[] | undefined {
  return unlessEmpty(unique([...asList(old).filter((item) => items.includes(item)), ...items]))
}
