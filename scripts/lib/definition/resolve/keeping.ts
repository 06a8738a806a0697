/** How often the nodes are copied, as lab.yaml says (keep:). */
import { labFile } from '../../../../renderers/shared/model/lab.ts'
import type { Source } from '../source.ts'
import { readYaml } from '../yaml/yaml-file.ts'

export interface Keeping {
  readonly hours: number
  /** Of each node. */
  readonly copies: number
}

/** Of a lab without errors. */
export function keepingOf(sources: readonly Source[]): Keeping {
  const root = readYaml(sources.find(({ path }) => path === labFile)?.text ?? '').inOrder()
  const keep: unknown = root instanceof Map ? root.get('keep') : undefined
  const number = (key: string, unsaid: number) => {
    const value: unknown = keep instanceof Map ? keep.get(key) : undefined
    return typeof value === 'number' ? value : unsaid
  }
  return { hours: number('hours', 24), copies: number('copies', 14) }
}
