/** A deployment: plan, check, execute, and derive the outcome from what ran. */
import { isLeftOutByRequest, listLeftOutHosts, mapStoppedGuests } from '../engine/left-out.ts'
import { pluralize, inflect } from '../../../renderers/shared/words.ts'
import { mayLeaveOutApplications } from '../engine/held-applications.ts'
import type { DeployOutcome, RunFailure } from '../engine/outcome.ts'
import type { DeployRequest } from '../engine/request.ts'
import { recordFailedSteps } from '../engine/after-failure/failed-files.ts'
import { exitInfoForPendingManualSteps } from '../engine/exit-code.ts'
import {
  withDeploymentRun,
  reportWarningsOnce,
  type DeploymentRun,
  type LockedRun,
  type RunProgress,
} from '../engine/run.ts'
import { trackDeploymentTimeByActivity } from '../engine/time-spent.ts'
import { refused, FailureError } from '../failure.ts'
import { readStoppedDependants } from '../proxmox/guests/dependants.ts'
import { inspectAfterKilledRun } from '../engine/after-failure/killed-run.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import { refuseStartedGuests } from '../engine/stopped-guests.ts'
import { listBackedUpVmids, type BackedUpVmids } from '../bundle/guests/backed-up-vmids.ts'
import { listNextBootEffects } from '../rollout/next-boot-effects.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { warnAboutFailingContainers } from './breakage/containers.ts'
import { watchForBreakages, type BreakageWatch } from './breakage/watch.ts'
import { executePlan, prepareRollout, resumeEarlierRuns, toRunFailure } from './execute-run.ts'
import { buildDeploymentOutcome, estimateRemainingRun } from './outcome.ts'
import { refuseIfPreflightCheckFails } from './preflight.ts'
import { withLockedRun, inspectHostsBeforeLocking } from './start.ts'
import { nameCommand } from './holds.ts'
import { tryPlanWithoutLease } from './plan-run.ts'
import { warnAboutStepObstacles } from './step-obstacles.ts'
import { warnAboutChangedProbes } from './changed-probes.ts'
import { checkOutageNames } from './outage-names.ts'
import { listGuestsToCreateEmpty } from '../hosts/open-work/destructions.ts'
import { deployWithDeferredReturns } from './destruction/deferred-return.ts'

const nothingToDo = 'nothing to do, so nothing was written'

/**
 * Deploys, or only plans if `apply` is false, in which case nothing is written on any host. Host errors are never
 * thrown. They are reported in the outcome, per host, step and operation.
 */
export function runDeployment(request: DeployRequest): Promise<DeployOutcome> {
  return deployWithDeferredReturns(request, deployOnce)
}

async function deployOnce(request: DeployRequest): Promise<DeployOutcome> {
  const timing = trackDeploymentTimeByActivity(request.clock, request.report)
  return await withDeploymentRun({ ...request, report: timing.report }, async (run) => {
    const watch = watchForBreakages(run)
    const watched = { ...run, report: watch.report, watchStepBackends: watch.watchStepBackends }
    const outcome = await deployRun(watched, watch, timing.text).catch(async (error: unknown) => {
      const { checks, rollout } = run.progress
      // The steps help to understand a refusal that only concerns what comes around them.
      if (checks.refusals.length > 0 && rollout !== null) reportPlan(run, rollout)
      return buildDeploymentOutcome(run, await addLeftOut(run, await watch.finish(run, toRunFailure(error))))
    })

    const warnings = [...run.progress.warnings]
    return {
      ...outcome,
      ...run.progress.notices,
      ...(warnings.length > 0 && { warnings }),
    }
  })
}

async function deployRun(
  requested: DeploymentRun,
  watch: BreakageWatch,
  describeTime: () => string,
): Promise<DeployOutcome> {
  const { checks } = requested.progress
  const facts = await checks.require(() => inspectAfterKilledRun(requested, () => inspectOrStartDependants(requested)))
  if (requested.outageNames !== undefined) checkOutageNames(requested.acceptOutage, requested.outageNames, facts)

  const run = { ...requested, createEmpty: listGuestsToCreateEmpty(facts, requested) }
  await refuseIfPreflightCheckFails('ownership', { request: run, facts, command: nameCommand(run) }, checks)
  const plan = await tryPlanWithoutLease(run, facts)
  if (plan !== null && !(run.apply && (await loadLeftOut(run))?.hasOutdatedMarks(run))) {
    reportPlan(run, plan.state.rollout)
    if (plan.state.rollout.waves.length === 0) await warnAboutFailingContainers(run, facts)
    if (run.apply) run.report({ kind: 'done', detail: nothingToDo })
    else for (const warn of [warnAboutStepObstacles, warnAboutChangedProbes]) await warn(run, plan.state)
    const ending = run.apply ? exitInfoForPendingManualSteps(plan.state.rollout) : null
    return buildDeploymentOutcome(run, await addLeftOut(run, ending))
  }
  await run.onFirstWrite?.()
  return await withLockedRun(run, (locked) => deployWithLease(locked, watch, describeTime))
}

async function deployWithLease(
  run: LockedRun,
  watch: BreakageWatch,
  describeTime: () => string,
): Promise<DeployOutcome> {
  const { progress, report } = run
  await refuseStartedGuests(run)
  const facts = await resumeEarlierRuns(run)
  // Check again, because another run may have deployed before this run took the deployment lease.
  await refuseIfPreflightCheckFails('ownership', { request: run, facts, command: nameCommand(run) }, progress.checks)
  const plan = await prepareRollout(run, facts, watch.recordBaseline)
  reportPlan(run, plan.state.rollout)
  const { runFailure, hasRolloutFailed } = await executePlan(run, plan, watch)
  const ending = await addLeftOut(run, await watch.finish(run, runFailure))
  await (await loadLeftOut(run))?.storeMarks(run)
  const outcome = buildDeploymentOutcome(run, ending)
  if (hasRolloutFailed) {
    report({ kind: 'waiting', detail: `the run took ${describeTime()}` })
    return await recordFailedSteps(run, outcome)
  }
  // After a failover, a guest's replica can have an older fencing number, so even an idle run takes the lease.
  const isIdle = progress.stepResults.size + progress.recorded.size + progress.operations.listRecords().length === 0
  report({ kind: 'done', detail: isIdle ? nothingToDo : `${describeFinishedWork(progress)} in ${describeTime()}` })
  return outcome
}

/** Null if no application is left out, and no host has a record of one. */
async function loadLeftOut(run: DeploymentRun) {
  return mayLeaveOutApplications(run, run.progress.facts) ? await import('./apps/left-out/records.ts') : null
}

async function addLeftOut(run: DeploymentRun, ending: RunFailure | null): Promise<RunFailure | null> {
  if (run.progress.heldApplications.size === 0) return ending
  const { addLeftOutApplications } = await import('./apps/left-out/ending.ts')
  return await addLeftOutApplications(run, ending)
}

/** For example "2 steps confirmed". A run without steps counts its operations instead. */
function describeFinishedWork({ stepResults, operations }: RunProgress): string {
  const done = operations.listRecords().filter(({ status, isRoutine }) => status === 'done' && isRoutine !== true)
  if (stepResults.size === 0 && done.length > 0) return `${pluralize(done.length, 'operation')} done`
  const confirmed = [...stepResults.values()].filter(({ kind }) => kind === 'confirmed')
  return `${pluralize(confirmed.length, 'step')} confirmed`
}

/**
 * Like `inspectHostsBeforeLocking`. A run must log in to the guests that it manages, so if those that an earlier run
 * left shut down do not answer, it first finishes that run under a lease.
 */
async function inspectOrStartDependants(run: DeploymentRun): Promise<LabFacts> {
  const { checks } = run.progress
  let stopped: readonly string[] = []
  try {
    const facts = await inspectHostsBeforeLocking(run, checks)
    if (!run.apply || !mayHaveInterruptedReboot(run, facts)) return facts
  } catch (error) {
    if (error instanceof FailureError && error.failure.code === 'host-unreachable')
      stopped = await listStoppedGuests(run)
    if (stopped.length === 0) throw error
    const names = stopped.join(', ')
    if (!run.apply) {
      const what = `an earlier run has shut down ${names} for the restart of a storage server`
      const next = `"quorate deploy --apply" starts ${names} first; to see the plan now, add --without ${stopped.join(' ')}`
      throw refused('dependant-not-started', names, { what, next, suggests: { without: stopped } })
    }
  }
  await resumeWithoutGuests({ ...run, without: [...listLeftOutHosts(run), ...stopped] })
  return await inspectHostsBeforeLocking(run, checks)
}

/** The rollback of a step starts a guest that the step's reboot has left stopped. */
function mayHaveInterruptedReboot({ progress }: DeploymentRun, facts: LabFacts): boolean {
  if (mapStoppedGuests(progress).size === 0) return false
  const states = [...facts.values()].flatMap(({ pve, generations }) => (pve === null ? [] : generations))
  return states.some(({ state }) => state === 'armed' || state === 'reverting')
}

async function listStoppedGuests(run: DeploymentRun): Promise<string[]> {
  const { commands, progress } = run
  const { facts } = progress
  const names: string[] = []
  for (const { host, hasStoppedGuests } of facts.values())
    if (hasStoppedGuests === true) names.push(...(await readStoppedDependants(commands, host)).map(({ name }) => name))
  return names.filter((name) => !facts.has(name) && !isLeftOutByRequest(run, name))
}

async function resumeWithoutGuests(run: DeploymentRun): Promise<void> {
  const { checks } = run.progress
  const facts = await inspectHostsBeforeLocking(run)
  await refuseIfPreflightCheckFails('ownership', { request: run, facts, command: nameCommand(run) }, checks)
  checks.finish()
  await withLockedRun(run, (locked) => resumeEarlierRuns(locked))
}

function compareBackupJobs({ progress, target }: DeploymentRun): BackedUpVmids {
  const deployed = [...progress.facts.values()].flatMap(({ manifest }) => manifest ?? [])
  return { before: listBackedUpVmids(deployed), after: listBackedUpVmids(Object.values(target.hosts)) }
}

function listSparedGuests({ target, progress }: DeploymentRun): readonly string[] {
  const planned = progress.operations.listRecords().filter(({ kind }) => kind === 'destroy-guest')
  return Object.keys(target.guestsToDestroy ?? {}).filter((name) => !planned.some(({ subject }) => subject === name))
}

function reportPlan(run: DeploymentRun, rollout: Rollout): void {
  const estimate = estimateRemainingRun(run.progress, rollout)
  const preview = run.apply ? {} : { backedUp: compareBackupJobs(run), spared: listSparedGuests(run) }
  run.report({ kind: 'planned', rollout, steps: rollout.waves.flat().length, estimate, ...preview })
  warnIfRunAffectsItself(run, rollout)
  // A dry run prints these among the plan's effects.
  const nextBoot = run.apply ? listNextBootEffects(rollout).map(({ detail }) => detail) : []
  reportWarningsOnce(run, nextBoot)
}

/** A step can kill the run if it affects the host that the deployer runs on or connects through. */
function warnIfRunAffectsItself({ deployerHosts = [], report }: DeploymentRun, { waves }: Rollout): void {
  const affectingSteps = waves.flat().filter(({ affects }) => affects.some((host) => deployerHosts.includes(host)))
  if (affectingSteps.length === 0) return
  const steps = `${inflect(affectingSteps, 'step')} ${affectingSteps.map(({ id }) => id).join(', ')}`
  const detail = `this run is running on or connected through ${deployerHosts.join(', ')}, so ${steps} may kill it. If that happens, the rollback timer rolls the step back, and "quorate deploy" resumes from there`
  report({ kind: 'warning', detail })
}
