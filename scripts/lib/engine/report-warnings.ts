import { unique } from '../../../renderers/shared/collections.ts'
import type { DeploymentRun } from './run.ts'

/** Prints warnings and adds them to the outcome. Each warning is reported once, although a run repeats its checks. */
export function reportDeploymentWarningsOnce(
  { progress, report }: Pick<DeploymentRun, 'progress' | 'report'>,
  warnings: readonly string[],
): void {
  const reported = progress.notices?.warnings ?? []
  const fresh = unique(warnings).filter((warning) => !reported.includes(warning))
  for (const detail of fresh) report({ kind: 'warning', detail })
  if (fresh.length > 0) progress.notices = { ...progress.notices, warnings: [...reported, ...fresh] }
}
