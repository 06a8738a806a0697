import { parse } from 'yaml'
import type { Json } from '../../../renderers/renderer.ts'
import { applyMergePatch, type LabValues } from '../../settings/lab-files.ts'
import { buildSmallLab } from '../small-lab.ts'

/** Merge patches in YAML, keyed by file. They apply to the small lab, unless the list starts with another lab. */
export type Edits = readonly (string | LabValues)[]

/**
 * A pattern must match the message of the problem, and a string must be part of its help. A mistake that has fixes must
 * be the lab's only problem, and each fix must end it. So must the entry of `acceptWarnings` in the help of an
 * acceptable error.
 */
export type Mistake = readonly [
  problem: `${'error' | 'acceptable' | 'warning' | 'advice'} ${string}`,
  mistake: Edits,
  text: RegExp | string,
  ...fixes: (string | readonly string[])[],
]

const smallLab = buildSmallLab()

export function applyEdits(edits: Edits): LabValues {
  return edits.reduce<LabValues>(
    (lab, edit) => (typeof edit === 'string' ? applyMergePatch(lab, parse(edit) as Json) : edit),
    smallLab,
  )
}
