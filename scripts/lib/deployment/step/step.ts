/**
 * Runs one step through its phases: staged, validated, gated, armed, activated, probed, and then confirmed or rolled
 * back.
 */
import type { SshEndpoint } from '../../bundle/ssh-endpoint.ts'
import { FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { verifyConfigThroughApi } from '../proxmox-cluster/config/api-read-back.ts'
import { preserveHostKeys, restartFailedUnits, stoppedGuestNames } from './changed-guests.ts'
import { isConcurrentWriteError, detectOverwrittenEntries } from './files/concurrent-writes.ts'
import { confirmStepOnHost } from './confirm.ts'
import { confirmReserveSeconds } from './deadline.ts'
import { diagnoseFailures, type FailureDiagnosis } from '../groups/diagnosis.ts'
import { resolveStepTiming, withHaDisarmWindow, type HaDisarmWindow, type StepTiming } from './proxmox-ha/disarm.ts'
import type { StepPhase } from '../event.ts'
import type { GroupView } from '../groups/group-health.ts'
import { activateLockstep, confirmLockstep, assignLockstepRoles } from './lockstep.ts'
import { checkStepGate, UnhealthyGroupError } from './quorum-gate.ts'
import { armStepRollbackTimers } from './rollback-timers.ts'
import { rollBackStepHosts } from './roll-back-step.ts'
import { rollBackLockstep } from './roll-back-lockstep.ts'
import { HostRefusal } from '../host/host-refusal.ts'
import { describeRelapse, waitForHealthAndSoak } from './soak.ts'
import { validateStepFiles, discardStagedFiles, stageStepFiles } from './files/stage-step.ts'
import { recordGroupHealth } from '../groups/record-health.ts'
import { endpointsToVerify, unreachableEndpoints, type RequiredSshEndpoints } from './verify-ssh-access.ts'
import type { StepContext } from './context.ts'
import { type StepJob, stepEventNumbers } from './job.ts'
import type { StepResult } from './step-result.ts'
import { activateGeneration } from '../host/client/generation.ts'
import { describePendingChange } from '../state/guest-options.ts'

/**
 * Applies a step completely or leaves no trace of it. Host failures never throw. An internal error is rethrown only
 * after the step has been rolled back.
 */
export function executeStep(context: StepContext, job: StepJob): Promise<StepResult> {
  return withHaDisarmWindow(context, job, (ha) => runPhases(context, job, ha))
}

async function runPhases(context: StepContext, job: StepJob, ha: HaDisarmWindow): Promise<StepResult> {
  const { session, clock } = context
  const { lockstep } = job.step
  const hosts = job.stages.map(({ host }) => host)
  let ready: PreparedStep
  try {
    ready = await prepareStep(context, job, ha)
  } catch (error) {
    return abortBeforeActivation(context, job, error)
  }
  const { seconds, soak, endpoints } = ready
  const since = new Date(clock.now()).toISOString()
  const until = clock.now() + seconds * 1000
  const rollBack = async (
    code: FailureCode,
    why: string,
    failures: readonly string[] = [],
    disturbed = false,
  ): Promise<StepResult> => {
    context.report({ kind: 'failed', ...stepEventNumbers(job), hosts, why })
    const rollback =
      lockstep === undefined ? rollBackStepHosts(context, job, until) : rollBackLockstep(context, job, lockstep, until)
    const reverted = await rollback
    for (const { host } of job.guests) session.reconnect(host)
    return { kind: 'undone', code, why, faults: failures, since, hosts: reverted, disturbed }
  }
  try {
    return await runArmedPhases()
  } catch (error) {
    const why = error instanceof FailureError ? error.failure.what : `quorate failed: ${String(error)}`
    const result = await rollBack(
      error instanceof FailureError ? error.failure.code : 'internal-error',
      why,
      [],
      isConcurrentWriteError(error),
    )
    if (error instanceof FailureError) return result
    throw error
  }

  async function runArmedPhases(): Promise<StepResult> {
    await armStepRollbackTimers(context, job, seconds)
    reportPhase(context, job, 'armed', `${seconds} s`)
    const { disconnected, stopped } = await activateStep(context, job, seconds)
    reportPhase(
      context,
      job,
      'activated',
      disconnected.length === 0
        ? describeActions(job)
        : `${describeActions(job)}; the connection to ${disconnected.join(', ')} was lost in the process`,
    )
    // Reconnects, because existing connections may survive a change that blocks new ones.
    for (const host of job.step.affects) session.reconnect(host, newEndpoints(job, host))
    const running = job.guests.filter(({ host }) => !stopped.includes(host))
    for (const { host, opens } of running) session.reconnect(host, opens)
    await mapConcurrently(running, (guest) => restartFailedUnits(session, guest))
    const own = job.hostViews.filter(({ group }) => !stopped.includes(group.id))
    const checks = [
      verifyHealth(context, { ...job, hostViews: own }, until, soak),
      detectLockout(context, endpoints, until),
    ]
    const newAddresses = running.map(({ host, opens }) => ({ host, entries: opens }))
    const problem =
      (await mapConcurrently(checks, (found) => found)).find((found) => found !== null) ??
      (await detectLockout(context, newAddresses, until))
    if (problem !== null) return rollBack(problem.code, problem.text, problem.faults)
    const overwriteProblem = await detectOverwrittenEntries(session, job.shared)
    if (overwriteProblem !== null) return rollBack('concurrent-change', overwriteProblem, [overwriteProblem], true)
    const rejections = (
      await mapConcurrently(job.readBacks, (item) => verifyConfigThroughApi(session, item.host, item, clock.now()))
    ).flat()
    if (rejections.length > 0) return rollBack('validation-failed', rejections.join('; '), rejections)
    reportPhase(
      context,
      job,
      'probed',
      job.verifyViews.length === 0 ? 'probes ok' : `probes ok, ${formatGroupNames(job.verifyViews)} healthy`,
    )
    try {
      if (lockstep !== undefined) await confirmLockstep(context, assignLockstepRoles(job, lockstep))
      else for (const item of job.stages) await confirmStepOnHost(context, item)
    } catch (error) {
      if (!(error instanceof FailureError)) throw error
      return rollBack(error.failure.code, `the step could not be confirmed: ${error.failure.what}`)
    }
    reportPhase(context, job, 'confirmed', '')
    return { kind: 'confirmed', generation: job.stages[0]?.generation ?? '', shared: job.shared }
  }
}

interface StepFault extends FailureDiagnosis {
  readonly code: FailureCode
}

/**
 * Returns null if everything became healthy in time and stayed healthy for the soak. `until` is when the rollback
 * timers fire.
 */
async function verifyHealth(
  context: StepContext,
  job: StepJob,
  until: number,
  soak: number,
): Promise<StepFault | null> {
  const { hostViews, verifyViews: groups } = job
  const written = new Set(job.stages.map(({ host }) => host))
  const reported = new Set<string>()
  const recorder = recordGroupHealth([...hostViews, ...groups], ({ away }) => {
    for (const host of away.keys()) {
      if (reported.has(host) || !written.has(host)) continue
      reported.add(host)
      const secondsLeft = Math.max(0, Math.ceil((until - context.clock.now()) / 1000))
      const detail = `${host} is unreachable; its rollback timer will roll the step back in ${secondsLeft} s unless the host responds before then`
      context.report({ kind: 'waiting', detail })
    }
  })
  const deadline = until - (soak + confirmReserveSeconds) * 1000
  const request = { groups: recorder.views, lost: job.lost, until: deadline }
  const problem = await waitForHealthAndSoak(context, request)
  if (problem === null) return null
  const found = diagnoseFailures(recorder.lastResults(hostViews), recorder.lastResults(groups), job.lost)
  const { code, why } = problem
  if (found === null) return { code, text: why, faults: [why] }
  return { ...found, code, text: code === 'group-relapsed' ? describeRelapse(found.text) : found.text }
}

/** Returns null if the deployer can log in at every required endpoint. */
async function detectLockout(
  context: StepContext,
  endpoints: RequiredSshEndpoints,
  until: number,
): Promise<StepFault | null> {
  const faults = await unreachableEndpoints(context, endpoints, until)
  return faults.length === 0 ? null : { code: 'ssh-lockout', text: faults.join('; '), faults }
}

/** The SSH endpoints that this step opens on the host. */
function newEndpoints({ step }: StepJob, host: string): readonly SshEndpoint[] {
  return step.ways.flatMap((change) => (change.host === host ? change.opens : []))
}

interface PreparedStep extends StepTiming {
  readonly endpoints: RequiredSshEndpoints
}

async function prepareStep(context: StepContext, job: StepJob, ha: HaDisarmWindow): Promise<PreparedStep> {
  const { session } = context
  if (job.checked === undefined) await stageStepFiles(context, job)
  reportPhase(context, job, 'staged', formatFileCount(job))
  const { real } = job.checked ?? (await validateStepFiles(context, job))
  const checks = Object.values(job.checks).flat()
  if (checks.length > 0) {
    const onCopy = real ? '' : ' (checked on a copy, because the host does not allow mounts)'
    reportPhase(context, job, 'validated', `${[...new Set(checks.map(({ title }) => title))].join(', ')}${onCopy}`)
  }
  // Runs before the gate, because an unreachable address takes long to time out and the gate's results must be fresh.
  const endpoints = await endpointsToVerify(session, job.step)
  await mapConcurrently(job.reconfiguredVms, (vm) => preserveHostKeys(session, vm))
  await checkStepGate(context, job)
  reportPhase(
    context,
    job,
    'gated',
    job.gateViews.length === 0
      ? 'no group is affected'
      : `${formatGroupNames(job.gateViews)} ${describeGateHealth(job)}`,
  )
  const time = await resolveStepTiming(context, job, ha)
  // Checks the gate again, because disarming HA may have taken a minute.
  if (ha.isOpen()) await checkStepGate(context, job)
  ha.refuseLate()
  return { ...time, endpoints }
}

function formatGroupNames(views: readonly GroupView[]): string {
  return views.map(({ group }) => group.id).join(', ')
}

function describeGateHealth({ step }: StepJob): string {
  return step.missing.length === 0 ? 'healthy' : `healthy except for ${step.missing.join(', ')}`
}

interface ActivationResult {
  /** The hosts whose connection broke. The probes will show their state. */
  readonly disconnected: readonly string[]
  /** The guests that were due to be restarted but are powered off. */
  readonly stopped: readonly string[]
}

/** Activates the hosts without unit actions first. */
async function activateStep(context: StepContext, job: StepJob, seconds: number): Promise<ActivationResult> {
  const disconnected: string[] = []
  const stopped: string[] = []
  if (job.step.lockstep !== undefined) {
    await activateLockstep(context, assignLockstepRoles(job, job.step.lockstep), seconds)
    return { disconnected, stopped }
  }
  for (const { host, generation } of job.stages) {
    try {
      const result = await activateGeneration(context.session, { host, generation }, { seconds })
      stopped.push(...stoppedGuestNames(job.guests, result.stoppedGuests))
      // A guest that has just been restarted has no pending changes.
      const pendingChanges = job.step.restarts === undefined ? result.pendingChanges.map(describePendingChange) : []
      for (const detail of pendingChanges) context.report({ kind: 'waiting', detail })
    } catch (error) {
      if (error instanceof HostRefusal || !(error instanceof FailureError)) throw error
      disconnected.push(host)
    }
  }
  return { disconnected, stopped }
}

async function abortBeforeActivation(context: StepContext, job: StepJob, error: unknown): Promise<StepResult> {
  const why = error instanceof FailureError ? error.failure.what : `quorate failed: ${String(error)}`
  context.report({ kind: 'failed', ...stepEventNumbers(job), hosts: job.stages.map(({ host }) => host), why })
  await discardStagedFiles(context, job.stages)
  if (!(error instanceof FailureError)) throw error
  const disturbed = isConcurrentWriteError(error)
  const faults = error instanceof UnhealthyGroupError ? error.faults : []
  return {
    kind: 'not-started',
    code: error.failure.code,
    why,
    faults,
    exit: error.exit,
    next: error.failure.next,
    disturbed,
  }
}

function reportPhase(context: StepContext, job: StepJob, phase: StepPhase, detail: string): void {
  const hosts = job.stages.map(({ host }) => host)
  context.report({ kind: 'phase', ...stepEventNumbers(job), hosts, phase, detail, takingBack: job.takingBack })
}

function formatFileCount(job: StepJob): string {
  const count = job.stages.reduce(
    (sum, { files: staged }) => sum + staged.filter(({ op }) => op !== 'keep' && op !== 'copy').length,
    0,
  )
  return `${count} ${count === 1 ? 'file' : 'files'}`
}

function describeActions(job: StepJob): string {
  const acts = job.stages
    .flatMap(({ acts: own, inTurn }) => [...(inTurn?.first ?? []), ...own])
    .map((act) => ('run' in act ? act.run.join(' ') : `${act.do} ${act.unit}`))
  return acts.length === 0 ? 'files installed' : [...new Set(acts)].join(', ')
}
