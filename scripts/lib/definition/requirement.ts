/** What a lab has to be, as requirements.yaml says it. */
import type { Json, Place } from '../../../renderers/shared/model/lab.ts'
import { isSound, type LabFile } from './lab-file.ts'

export interface Requirement {
  /** MoSCoW. wont: it will not be so by now. */
  readonly priority: 'must' | 'should' | 'could' | 'wont'
  readonly text: string
  /** The check's name, "nodes". */
  readonly check: string
  /** As the check's schema promises. */
  readonly asked: Json
  /** Of what is asked. */
  readonly at: Place
}

interface Written extends Pick<Requirement, 'priority' | 'text'> {
  readonly check: Readonly<Record<string, Json>>
}

/** None where the file is missing or has a mistake. */
export function requirementsIn(files: readonly LabFile[]): readonly Requirement[] {
  const file = files.find(({ kind }) => kind.of === 'requirements')
  if (file === undefined || !isSound(file)) return []
  return (file.value as readonly Written[]).flatMap(({ priority, text, check: written }, index) =>
    Object.entries(written).map(([check, asked]) => {
      return { priority, text, check, asked, at: { file: file.path, path: [index, 'check', check] } }
    }),
  )
}
