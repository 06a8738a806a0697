/** What differs between two labs, place by place, so that differences of several can be put together. */
import { isDeepStrictEqual } from 'node:util'
import type { Json } from '../../renderers/shared/model/lab.ts'
import { withValue, type LabFiles, type Path } from './lab-files.ts'
import { isMap } from '../../scripts/lib/definition/is-map.ts'

export interface Edit {
  readonly path: Path
  /** Undefined: taken out. */
  readonly value: Json | undefined
}

/** As deep down as possible; a list that gets longer or shorter is one place. */
export function editsBetween(from: Json | undefined, to: Json | undefined, path: Path = []): readonly Edit[] {
  if (isDeepStrictEqual(from, to)) return []
  const below = (steps: readonly (string | number)[], at: (value: Json, step: string | number) => Json | undefined) =>
    steps.flatMap((step) => editsBetween(at(from as Json, step), at(to as Json, step), [...path, step]))
  if (Array.isArray(from) && Array.isArray(to) && from.length === to.length) {
    return below([...from.keys()], (value, step) => (value as readonly Json[])[step as number])
  }
  if (isMap(from) && isMap(to)) {
    return below([...new Set([...Object.keys(from), ...Object.keys(to)])], (value, step) =>
      Object.hasOwn(value as object, step) ? (value as Readonly<Record<string, Json>>)[step] : undefined,
    )
  }
  return [{ path, value: to }]
}

export function edited(files: LabFiles, edits: readonly Edit[]): LabFiles {
  return edits.reduce((all, { path, value }) => withValue(all, path, value), files)
}

/** Both can be made, and each can be seen: they say the same, or neither stands within the other. */
export function areApart(a: Edit, b: Edit): boolean {
  const [short, long] = a.path.length <= b.path.length ? [a, b] : [b, a]
  return short.path.some((step, at) => step !== long.path[at]) || isDeepStrictEqual(a, b)
}
