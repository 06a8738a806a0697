/** A deployment: plan, check, execute, and derive the outcome from what ran. */
import { pluralize } from '../plural.ts'
import { operationKinds } from './operation-kinds/index.ts'
import type { DeployOutcome } from '../engine/outcome.ts'
import type { DeployRequest } from '../engine/request.ts'
import { recordFailedSteps } from '../engine/after-failure/failed-files.ts'
import { createLockedContext, executePlan, prepareRollout, resumeEarlierRuns, toRunFailure } from './execute-run.ts'
import { exitInfoForPendingManualSteps } from '../engine/exit-code.ts'
import { buildDeploymentOutcome } from './outcome.ts'
import { tryPlanWithoutDeployLease } from './plan-without-lease.ts'
import { refuseIfPreflightCheckFails } from './preflight.ts'
import { reportPlan } from './report-plan.ts'
import { createDeploymentRun, type DeploymentRun, type LockedDeploymentRun } from '../engine/run.ts'
import { inspectHostsAfterStartingDependants } from './start-left-dependants.ts'
import { listSkippedHosts, lockHostsAndStartDeployment } from './start.ts'
import { trackDeploymentTimeByActivity } from '../engine/time-spent.ts'

const nothingToDo = 'nothing to do, so nothing was written'

/**
 * Deploys, or only plans if `apply` is false, in which case nothing is written on any host. Host errors are never
 * thrown. They are reported in the outcome, per host, step and operation.
 */
export async function runDeployment(request: DeployRequest): Promise<DeployOutcome> {
  const timing = trackDeploymentTimeByActivity(request.clock, request.report)
  const run = createDeploymentRun({ ...request, report: timing.report })
  try {
    const outcome = await deployRun(run, timing.text).catch((error: unknown) => {
      const { checks, rollout } = run.progress
      // The steps help to understand a refusal that only concerns what comes around them.
      if (checks.refusals.length > 0 && rollout !== null) reportPlan(run, rollout)
      return buildDeploymentOutcome(run, toRunFailure(error))
    })
    return { ...outcome, ...run.progress.notices }
  } finally {
    run.session.close()
  }
}

async function deployRun(requested: DeploymentRun, describeTime: () => string): Promise<DeployOutcome> {
  const { checks } = requested.progress
  const facts = await checks.require(() => inspectHostsAfterStartingDependants(requested, operationKinds))
  const run = { ...requested, without: listSkippedHosts(requested) }
  await refuseIfPreflightCheckFails('ownership', { request: run, facts }, checks)
  const plan = await tryPlanWithoutDeployLease(run, facts, operationKinds)
  if (plan !== null) {
    reportPlan(run, plan.state.rollout)
    if (run.apply) run.report({ kind: 'done', detail: nothingToDo })
    return buildDeploymentOutcome(run, run.apply ? exitInfoForPendingManualSteps(plan.state.rollout) : null)
  }
  await run.onFirstWrite?.()
  const lockedRun = await lockHostsAndStartDeployment(run)
  try {
    return await deployWithLease(lockedRun, describeTime)
  } finally {
    await lockedRun.release()
  }
}

async function deployWithLease(run: LockedDeploymentRun, describeTime: () => string): Promise<DeployOutcome> {
  const { progress, report } = run
  const context = createLockedContext(run)
  const facts = await resumeEarlierRuns(context, operationKinds)
  // Check again, because another run may have deployed before this run took the deployment lease.
  await refuseIfPreflightCheckFails('ownership', { request: run, facts }, progress.checks)
  const plan = await prepareRollout(context, facts, operationKinds)
  reportPlan(run, plan.state.rollout)
  const { runFailure, hasRolloutFailed } = await executePlan(context, plan, operationKinds)
  const outcome = buildDeploymentOutcome(run, runFailure)
  if (!hasRolloutFailed) {
    // After a failover, a guest's replica can have an older fencing number, so even an idle run takes the lease.
    const steps = progress.stepResults.size
    const isIdle = steps + progress.operations.listRecords().length === 0
    report({
      kind: 'done',
      detail: isIdle ? nothingToDo : `${pluralize(steps, 'step')} confirmed in ${describeTime()}`,
    })
    return outcome
  }
  report({ kind: 'waiting', detail: `the run took ${describeTime()}` })
  return await recordFailedSteps(run, outcome)
}
