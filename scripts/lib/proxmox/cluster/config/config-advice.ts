/** The advice for problems in the cluster-wide configuration files. Pure. */
import { unique } from '../../../../../renderers/shared/collections.ts'
import type { PveConfigProblem } from './config-files.ts'

/** Returns the next step for a failure that has these problems. */
export function adviseOnPveConfigProblems(problems: readonly PveConfigProblem[]): string {
  const ids = unique(problems.map(({ accept }) => accept))
  const overrideHint = ids.includes(undefined) ? '' : `. To deploy anyway, add --accept-loss ${ids.join(' ')}`
  return `${unique(problems.map(({ fix }) => fix)).join('; ')}; then deploy again${overrideHint}`
}
