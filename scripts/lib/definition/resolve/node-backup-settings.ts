/** The interval and retention of node backups, from `keep:` in lab.yaml. */
import { labFile } from '../../../../renderers/shared/model/lab.ts'
import type { LabSourceFile } from '../read-sources.ts'
import { parseYaml } from '../yaml/parse-yaml.ts'

export interface NodeBackupSettings {
  readonly hours: number
  /** The number of backups to keep per node. */
  readonly copies: number
}

/** The lab must have no errors. */
export function readNodeBackupSettings(sources: readonly LabSourceFile[]): NodeBackupSettings {
  const root = parseYaml(sources.find(({ path }) => path === labFile)?.text ?? '').toOrderedValue()
  const keep: unknown = root instanceof Map ? root.get('keep') : undefined
  const readNumber = (key: string, fallback: number) => {
    const value: unknown = keep instanceof Map ? keep.get(key) : undefined
    return typeof value === 'number' ? value : fallback
  }
  return { hours: readNumber('hours', 24), copies: readNumber('copies', 14) }
}
