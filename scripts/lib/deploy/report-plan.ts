/** Announces the rollout before its first step. */
import { listNextBootEffects } from '../rollout/next-boot-effects.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { reportDeploymentWarningsOnce } from '../engine/report-warnings.ts'
import type { DeploymentRun } from '../engine/run.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import { estimateRemainingRun } from './operations-outcome.ts'

type ReportingRun = Pick<DeploymentRun, 'apply' | 'deployerHosts' | 'report' | 'progress'>

export function reportPlan(run: ReportingRun, rollout: Rollout): void {
  const estimate = estimateRemainingRun(run.progress, rollout)
  run.report({ kind: 'planned', rollout, steps: rollout.waves.flat().length, estimate })
  warnIfRunAffectsItself(run, rollout)
  // A dry run prints these among the plan's effects.
  const nextBoot = run.apply ? listNextBootEffects(rollout).map(({ detail }) => detail) : []
  reportDeploymentWarningsOnce(run, nextBoot)
}

/**
 * Warns in advance if a step affects the host that the deployer runs on or connects through, because that can kill the
 * run.
 */
function warnIfRunAffectsItself({ deployerHosts = [], report }: ReportingRun, rollout: Rollout): void {
  const affectingSteps = rollout.waves
    .flat()
    .filter(({ affects }) => affects.some((host) => deployerHosts.includes(host)))
  if (affectingSteps.length === 0) return
  const steps = `${inflect(affectingSteps, 'step')} ${affectingSteps.map(({ id }) => id).join(', ')}`
  const detail = `this run is running on or connected through ${deployerHosts.join(', ')}, so ${steps} may kill it. If that happens, the rollback timer rolls the step back, and "quorate deploy" resumes from there`
  report({ kind: 'waiting', detail })
}
