/** The interval and retention of node backups, from `keep:` in lab.yaml. */
import { labFile } from '../../../../renderers/shared/model/lab.ts'
import type { LabSourceFile } from '../read-sources.ts'
import { parseYaml } from '../yaml/parse-yaml.ts'
import type { RawLab } from '../schema/raw-types.ts'

export interface NodeBackupSettings {
  readonly hours: number
  /** The number of backups to keep per node. */
  readonly copies: number
}

/** The lab must have no errors. */
export function readNodeBackupSettings(sources: readonly LabSourceFile[]): NodeBackupSettings {
  const { value } = parseYaml(sources.find(({ path }) => path === labFile)?.text ?? '')
  const { hours = 24, copies = 14 } = (value as RawLab | null | undefined)?.keep ?? {}
  return { hours, copies }
}
