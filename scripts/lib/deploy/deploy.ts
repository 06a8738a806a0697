/** A deployment: plan, check, execute, and derive the outcome from what ran. */
import { pluralize } from '../../../renderers/shared/words.ts'
import type { DeployOutcome } from '../engine/outcome.ts'
import type { DeployRequest } from '../engine/request.ts'
import { recordFailedSteps } from '../engine/after-failure/failed-files.ts'
import { exitInfoForPendingManualSteps } from '../engine/exit-code.ts'
import { withDeploymentRun, type DeploymentRun, type LockedDeploymentRun } from '../engine/run.ts'
import { trackDeploymentTimeByActivity } from '../engine/time-spent.ts'
import { refused, FailureError } from '../failure.ts'
import { readStoppedDependants } from '../proxmox/guests/dependants.ts'
import { inspectAfterKilledRun } from '../engine/after-failure/wait-for-killed-run.ts'
import type { OperationKind } from '../engine/operation-kind.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import { refuseStartedGuests } from '../engine/stopped-guests.ts'
import { operationKinds } from './operation-kinds/index.ts'
import { executePlan, prepareRollout, resumeEarlierRuns, toRunFailure } from './execute-run.ts'
import { buildDeploymentOutcome } from './outcome.ts'
import { tryPlanWithoutDeployLease } from './plan-without-lease.ts'
import { refuseIfPreflightCheckFails } from './preflight.ts'
import { reportPlan } from './report-plan.ts'
import { withLockedRun, listSkippedHosts, inspectHostsBeforeLocking } from './start.ts'
import { nameCommand } from './holds.ts'

const nothingToDo = 'nothing to do, so nothing was written'

/**
 * Deploys, or only plans if `apply` is false, in which case nothing is written on any host. Host errors are never
 * thrown. They are reported in the outcome, per host, step and operation.
 */
export async function runDeployment(request: DeployRequest): Promise<DeployOutcome> {
  const timing = trackDeploymentTimeByActivity(request.clock, request.report)
  return await withDeploymentRun({ ...request, report: timing.report }, async (run) => {
    const outcome = await deployRun(run, timing.text).catch((error: unknown) => {
      const { checks, rollout } = run.progress
      // The steps help to understand a refusal that only concerns what comes around them.
      if (checks.refusals.length > 0 && rollout !== null) reportPlan(run, rollout)
      return buildDeploymentOutcome(run, toRunFailure(error))
    })
    return { ...outcome, ...run.progress.notices }
  })
}

async function deployRun(requested: DeploymentRun, describeTime: () => string): Promise<DeployOutcome> {
  const { checks } = requested.progress
  const facts = await checks.require(() => inspectHostsAfterStartingDependants(requested, operationKinds))
  const run = { ...requested, without: listSkippedHosts(requested) }
  await refuseIfPreflightCheckFails('ownership', { request: run, facts, command: nameCommand(run) }, checks)
  const plan = await tryPlanWithoutDeployLease(run, facts, operationKinds)
  if (plan !== null) {
    reportPlan(run, plan.state.rollout)
    if (run.apply) run.report({ kind: 'done', detail: nothingToDo })
    return buildDeploymentOutcome(run, run.apply ? exitInfoForPendingManualSteps(plan.state.rollout) : null)
  }
  await run.onFirstWrite?.()
  return await withLockedRun(run, (locked) => deployWithLease(locked, describeTime))
}

async function deployWithLease(run: LockedDeploymentRun, describeTime: () => string): Promise<DeployOutcome> {
  const { progress, report } = run
  await refuseStartedGuests(run)
  const facts = await resumeEarlierRuns(run, operationKinds)
  // Check again, because another run may have deployed before this run took the deployment lease.
  await refuseIfPreflightCheckFails('ownership', { request: run, facts, command: nameCommand(run) }, progress.checks)
  const plan = await prepareRollout(run, facts, operationKinds)
  reportPlan(run, plan.state.rollout)
  const { runFailure, hasRolloutFailed } = await executePlan(run, plan, operationKinds)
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

/**
 * Like `inspectHostsBeforeLocking`. A run must log in to the guests that it manages, so if those that an earlier run
 * left shut down do not answer, it first finishes that run under a lease.
 */
function inspectHostsAfterStartingDependants(run: DeploymentRun, kinds: readonly OperationKind[]): Promise<LabFacts> {
  return inspectAfterKilledRun(run, () => inspectOrStartDependants(run, kinds))
}

async function inspectOrStartDependants(run: DeploymentRun, kinds: readonly OperationKind[]): Promise<LabFacts> {
  const { checks } = run.progress
  try {
    const facts = await inspectHostsBeforeLocking(run, checks)
    if (!run.apply || !mayHaveInterruptedReboot(run, facts)) return facts
  } catch (error) {
    const isUnreachable = error instanceof FailureError && error.failure.code === 'host-unreachable'
    const stopped = isUnreachable ? await listStoppedGuests(run) : []
    if (stopped.length === 0) throw error
    const names = stopped.join(', ')
    if (!run.apply) {
      const what = `an earlier run has shut down ${names} for the restart of a storage server`
      const next = `"quorate deploy --apply" starts ${names} first; to see the plan now, add --without ${stopped.join(' ')}`
      throw refused('dependant-not-started', names, { what, next })
    }
    await resumeWithoutGuests({ ...run, without: [...listSkippedHosts(run), ...stopped] }, kinds)
    return await inspectHostsBeforeLocking(run, checks)
  }
  await resumeWithoutGuests({ ...run, without: listSkippedHosts(run) }, kinds)
  return await inspectHostsBeforeLocking(run, checks)
}

/** The rollback of a step starts a guest that the step's reboot has left stopped. */
function mayHaveInterruptedReboot({ progress }: DeploymentRun, facts: LabFacts): boolean {
  const states = [...facts.values()].flatMap(({ pve, generations }) => (pve === null ? [] : generations))
  return (
    (progress.stoppedGuests?.size ?? 0) > 0 && states.some(({ state }) => state === 'armed' || state === 'reverting')
  )
}

async function listStoppedGuests({
  commands,
  progress: { facts },
  without,
}: DeploymentRun): Promise<readonly string[]> {
  const names: string[] = []
  for (const { host, hasStoppedGuests } of facts.values())
    if (hasStoppedGuests === true) names.push(...(await readStoppedDependants(commands, host)).map(({ name }) => name))
  return names.filter((name) => !facts.has(name) && !without.includes(name))
}

async function resumeWithoutGuests(run: DeploymentRun, kinds: readonly OperationKind[]): Promise<void> {
  const { checks } = run.progress
  const facts = await inspectHostsBeforeLocking(run)
  await refuseIfPreflightCheckFails('ownership', { request: run, facts, command: nameCommand(run) }, checks)
  checks.finish()
  await withLockedRun(run, (locked) => resumeEarlierRuns(locked, kinds))
}
