import type { HostActionFailure } from '../step/step-result.ts'
import { reportDeploymentWarningsOnce } from '../report-warnings.ts'

/** Reports the optional actions that failed in a confirmed step. */
export function warnOfFailedActions(
  run: Parameters<typeof reportDeploymentWarningsOnce>[0],
  failures: readonly HostActionFailure[] = [],
): void {
  const warnings = failures.map(({ host, problem, usedToWork }) =>
    usedToWork
      ? `${host} has its previous files again, but this failed with them: ${problem}`
      : `${host} ran an action of a custom item for the last time, and it failed: ${problem}; check there whether it left something to clean up`,
  )
  reportDeploymentWarningsOnce(run, warnings)
}
