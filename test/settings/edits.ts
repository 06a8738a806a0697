/** The differences between two labs as edits by path, so that several sets of differences can be combined. */
import { isDeepStrictEqual } from 'node:util'
import type { Json } from '../../renderers/shared/model/lab.ts'
import { isRecord } from '../../renderers/shared/collections.ts'
import { replaceLabValue, type LabValues, type LabValuePath } from './lab-files.ts'

export interface LabValueEdit {
  readonly path: LabValuePath
  /** Undefined removes the value. */
  readonly value: Json | undefined
}

/** Returns edits at the deepest possible paths. A list whose length changes is a single edit. */
export function diffLabValues(
  from: Json | undefined,
  to: Json | undefined,
  path: LabValuePath = [],
): readonly LabValueEdit[] {
  if (isDeepStrictEqual(from, to)) return []
  const diffChildren = (
    steps: readonly (string | number)[],
    at: (value: Json, step: string | number) => Json | undefined,
  ) => steps.flatMap((step) => diffLabValues(at(from as Json, step), at(to as Json, step), [...path, step]))
  if (Array.isArray(from) && Array.isArray(to) && from.length === to.length) {
    return diffChildren([...from.keys()], (value, step) => (value as readonly Json[])[step as number])
  }
  if (isRecord(from) && isRecord(to)) {
    return diffChildren([...new Set([...Object.keys(from), ...Object.keys(to)])], (value, step) =>
      Object.hasOwn(value as object, step) ? (value as Readonly<Record<string, Json>>)[step] : undefined,
    )
  }
  return [{ path, value: to }]
}

export function applyLabEdits(files: LabValues, edits: readonly LabValueEdit[]): LabValues {
  return edits.reduce((all, { path, value }) => replaceLabValue(all, path, value), files)
}

/** Two edits are compatible if they are equal or neither path contains the other, so that both take effect. */
export function areEditsCompatible(a: LabValueEdit, b: LabValueEdit): boolean {
  const [short, long] = a.path.length <= b.path.length ? [a, b] : [b, a]
  return short.path.some((step, at) => step !== long.path[at]) || isDeepStrictEqual(a, b)
}
