/** The requirements that a lab must meet, from requirements.yaml. */
import type { Json, LabPath } from '../../../renderers/shared/model/lab.ts'
import { isValidDefinitionFile, type DefinitionFile } from './definition-file.ts'

export interface Requirement {
  /** The MoSCoW priority. "wont" means that the requirement will not be met for now. */
  readonly priority: 'must' | 'should' | 'could' | 'wont'
  readonly text: string
  /** The name of the check, such as "nodes". */
  readonly check: string
  /** The check's argument, already validated against the check's schema. */
  readonly asked: Json
  /** The location of the argument. */
  readonly at: LabPath
}

interface RawRequirement extends Pick<Requirement, 'priority' | 'text'> {
  readonly check: Readonly<Record<string, Json>>
}

/** Returns an empty list if the file is missing or has an error. */
export function parseRequirements(files: readonly DefinitionFile[]): readonly Requirement[] {
  const file = files.find(({ kind }) => kind.of === 'requirements')
  if (file === undefined || !isValidDefinitionFile(file)) return []
  return (file.value as readonly RawRequirement[]).flatMap(({ priority, text, check: checks }, index) =>
    Object.entries(checks).map(([check, asked]) => {
      return { priority, text, check, asked, at: { file: file.path, path: [index, 'check', check] } }
    }),
  )
}
