/**
 * Runs one step through its phases: staged, validated, gated, armed, activated, probed, and then confirmed or rolled
 * back.
 */
import type { SshEndpoint } from '../../bundle/ssh-endpoint.ts'
import { FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { verifyConfigThroughPveApi } from '../proxmox-cluster/config/api-read-back.ts'
import { preserveVmSshHostKeys, restartFailedGuestUnits, stoppedGuestNames } from './changed-guests.ts'
import { isConcurrentWriteError, detectOverwrittenConfigEntries } from './files/concurrent-writes.ts'
import { describeFailedPeerLogins, findWorkingPeerLogins, type PeerLogin } from './access/peer-logins.ts'
import { confirmStepOnHost } from './confirm.ts'
import { secondsReservedForStepConfirm } from './deadline.ts'
import { diagnoseProbeFailures, type ProbeFailureDiagnosis } from '../groups/diagnosis.ts'
import {
  computeDeadlineDisarmingHaIfNeeded,
  withHaDisarmWindow,
  type HaDisarmWindow,
  type StepDeadlineAndSoakSeconds,
} from './proxmox-ha/disarm.ts'
import type { RolloutStepPhase } from '../event.ts'
import type { GroupHealthCheckSpec } from '../groups/group-health.ts'
import { activateLockstepChange, confirmLockstepChange, chooseLockstepLeader } from './lockstep.ts'
import { assertStepSafeToStart, UnhealthyAvailabilityGroupError } from './quorum-gate.ts'
import { armStepRollbackTimers } from './rollback-timers.ts'
import { rollBackStepOnAllHosts } from './roll-back-step.ts'
import { rollBackLockstepChange } from './roll-back-lockstep.ts'
import { HostRefusedCallError } from '../host/host-refusal.ts'
import { describeGroupUnhealthyAgain, waitUntilGroupsStayHealthy } from './soak.ts'
import { validateStepFilesOnAllHosts, discardStagedFiles, stageStepFiles } from './files/stage-step.ts'
import { recordGroupHealth } from '../groups/record-health.ts'
import {
  sshEndpointsRequiredAfterStep,
  describeUnreachableSshEndpoints,
  type RequiredSshEndpoints,
} from './verify-ssh-access.ts'
import type { RolloutStepContext } from './context.ts'
import { type PreparedRolloutStep, stepNumbersForProgressEvents } from './job.ts'
import type { RolloutStepResult } from './step-result.ts'
import { activateStagedGeneration } from '../host/client/generation.ts'
import { describeGuestChangeNeedingRestart } from '../state/guest-options.ts'
import { adviseOnSlowStep } from './slow-step.ts'

/**
 * Applies a step completely or leaves no trace of it. Host failures never throw. An internal error is rethrown only
 * after the step has been rolled back.
 */
export function executeRolloutStep(context: RolloutStepContext, job: PreparedRolloutStep): Promise<RolloutStepResult> {
  return withHaDisarmWindow(context, job, (ha) => runPhases(context, job, ha))
}

async function runPhases(
  context: RolloutStepContext,
  job: PreparedRolloutStep,
  ha: HaDisarmWindow,
): Promise<RolloutStepResult> {
  const { session, clock } = context
  const { lockstep } = job.step
  const hosts = job.stages.map(({ host }) => host)
  let ready: PreparedStep
  try {
    ready = await prepareStep(context, job, ha)
  } catch (error) {
    return abortBeforeActivation(context, job, error)
  }
  const { seconds, soak, endpoints, peerLogins } = ready
  const since = new Date(clock.now()).toISOString()
  const until = clock.now() + seconds * 1000
  let phase: 'arming' | 'activating' | 'probing' = 'arming'
  let isLate = false
  const rollBack = async (
    code: FailureCode,
    reason: string,
    failures: readonly string[] = [],
    disturbed = false,
  ): Promise<RolloutStepResult> => {
    const why = adviseOnSlowStep(reason, {
      code,
      parts: job.step.parts,
      phase,
      seconds,
      isLate,
      isAtHaLimit: ready.isAtHaLimit === true,
    })
    context.report({ kind: 'failed', ...stepNumbersForProgressEvents(job), hosts, why })
    const timed = { ...context, timer: { seconds, actionSeconds: job.step.maxSeconds } }
    const rollback =
      lockstep === undefined
        ? rollBackStepOnAllHosts(timed, job, until)
        : rollBackLockstepChange(timed, job, lockstep, until)
    const reverted = await rollback
    for (const { host } of job.guests) session.reconnect(host)
    return { kind: 'undone', code, why, faults: failures, since, hosts: reverted, disturbed }
  }
  try {
    return await runArmedPhases()
  } catch (error) {
    const why = error instanceof FailureError ? error.failure.what : `quorate failed: ${String(error)}`
    isLate ||= error instanceof HostRefusedCallError && error.reason === 'overtaken'
    const result = await rollBack(
      error instanceof FailureError ? error.failure.code : 'internal-error',
      why,
      [],
      isConcurrentWriteError(error),
    )
    if (error instanceof FailureError) return result
    throw error
  }

  async function runArmedPhases(): Promise<RolloutStepResult> {
    await armStepRollbackTimers(context, job, seconds)
    reportPhase(context, job, 'armed', `${seconds} s`)
    phase = 'activating'
    const { disconnected, stopped } = await activateStep(context, job, seconds)
    phase = 'probing'
    isLate = clock.now() >= until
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
    await mapConcurrently(running, (guest) => restartFailedGuestUnits(session, guest))
    const own = job.hostViews.filter(({ group }) => !stopped.includes(group.id))
    const checks = [
      verifyHealth(context, { ...job, hostViews: own }, until, soak),
      detectLockout(context, endpoints, until, peerLogins),
    ]
    const newAddresses = running.map(({ host, opens }) => ({ host, entries: opens }))
    const problem =
      (await mapConcurrently(checks, (found) => found)).find((found) => found !== null) ??
      (await detectLockout(context, newAddresses, until))
    if (problem !== null) return rollBack(problem.code, problem.text, problem.faults)
    const cephProblem = (await context.ceph?.waitUntilBack(until - secondsReservedForStepConfirm * 1000)) ?? null
    if (cephProblem !== null) return rollBack('ceph-not-recovered', cephProblem, [cephProblem])
    const overwriteProblem = await detectOverwrittenConfigEntries(session, job.shared)
    if (overwriteProblem !== null) return rollBack('concurrent-change', overwriteProblem, [overwriteProblem], true)
    const rejections = (
      await mapConcurrently(job.readBacks, (item) => verifyConfigThroughPveApi(session, item.host, item, clock.now()))
    ).flat()
    if (rejections.length > 0) return rollBack('validation-failed', rejections.join('; '), rejections)
    reportPhase(
      context,
      job,
      'probed',
      job.verifyViews.length === 0 ? 'probes ok' : `probes ok, ${formatGroupNames(job.verifyViews)} healthy`,
    )
    try {
      if (lockstep !== undefined) await confirmLockstepChange(context, chooseLockstepLeader(job, lockstep))
      else for (const item of job.stages) await confirmStepOnHost(context, item)
    } catch (error) {
      if (!(error instanceof FailureError)) throw error
      isLate = error instanceof HostRefusedCallError && clock.now() >= until
      return rollBack(error.failure.code, `the step could not be confirmed: ${error.failure.what}`)
    }
    reportPhase(context, job, 'confirmed', '')
    return { kind: 'confirmed', generation: job.stages[0]?.generation ?? '', shared: job.shared }
  }
}

interface StepFault extends ProbeFailureDiagnosis {
  readonly code: FailureCode
}

/**
 * Returns null if everything became healthy in time and stayed healthy for the soak. `until` is when the rollback
 * timers fire.
 */
async function verifyHealth(
  context: RolloutStepContext,
  job: PreparedRolloutStep,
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
  const deadline = until - (soak + secondsReservedForStepConfirm) * 1000
  const request = { groups: recorder.views, lost: job.lost, until: deadline }
  const problem = await waitUntilGroupsStayHealthy(context, request)
  if (problem === null) return null
  const found = diagnoseProbeFailures(recorder.lastResults(hostViews), recorder.lastResults(groups), job.lost)
  const { code, why } = problem
  if (found === null) return { code, text: why, faults: [why] }
  return { ...found, code, text: code === 'group-relapsed' ? describeGroupUnhealthyAgain(found.text) : found.text }
}

/** Returns null if the deployer can log in at every required endpoint, and the other nodes can log in too. */
async function detectLockout(
  context: RolloutStepContext,
  endpoints: RequiredSshEndpoints,
  until: number,
  peerLogins: readonly PeerLogin[] = [],
): Promise<StepFault | null> {
  const own = await describeUnreachableSshEndpoints(context, endpoints, until)
  const faults = own.length > 0 ? own : await describeFailedPeerLogins(context, peerLogins, until)
  return faults.length === 0 ? null : { code: 'ssh-lockout', text: faults.join('; '), faults }
}

/** The SSH endpoints that this step opens on the host. */
function newEndpoints({ step }: PreparedRolloutStep, host: string): readonly SshEndpoint[] {
  return step.ways.flatMap((change) => (change.host === host ? change.opens : []))
}

interface PreparedStep extends StepDeadlineAndSoakSeconds {
  readonly endpoints: RequiredSshEndpoints
  readonly peerLogins: readonly PeerLogin[]
}

async function prepareStep(
  context: RolloutStepContext,
  job: PreparedRolloutStep,
  ha: HaDisarmWindow,
): Promise<PreparedStep> {
  const { session } = context
  if (job.checked === undefined) await stageStepFiles(context, job)
  reportPhase(context, job, 'staged', formatFileCount(job))
  const { real, passed, warnings } = job.checked ?? (await validateStepFilesOnAllHosts(context, job))
  for (const detail of warnings) context.report({ kind: 'warning', detail })
  if (passed.length > 0) {
    const onCopy = real ? '' : ' (checked on a copy, because the host does not allow mounts)'
    reportPhase(context, job, 'validated', `${passed.join(', ')}${onCopy}`)
  }
  // Test the endpoints before the health gate, because an unreachable address takes long to time out and the gate's
  // results must be fresh.
  const endpoints = await sshEndpointsRequiredAfterStep(session, job.step)
  const peerLogins = await findWorkingPeerLogins(session, job.nodesWithPeers)
  await mapConcurrently(job.reconfiguredVms, (vm) => preserveVmSshHostKeys(session, vm))
  // Ceph comes first, because its gate may wait for minutes.
  const cephSummary = (await context.ceph?.assertMayStart()) ?? []
  await assertStepSafeToStart(context, job)
  const groupSummary = job.gateViews.length === 0 ? [] : `${formatGroupNames(job.gateViews)} ${describeGateHealth(job)}`
  reportPhase(context, job, 'gated', [groupSummary, cephSummary].flat().join('; ') || 'no group is affected')
  const time = await computeDeadlineDisarmingHaIfNeeded(context, job, ha)
  // Checks the gate again, because disarming HA may have taken a minute.
  if (ha.isOpen()) await context.ceph?.assertMayStart()
  if (ha.isOpen()) await assertStepSafeToStart(context, job)
  ha.refuseLate()
  return { ...time, endpoints, peerLogins }
}

function formatGroupNames(views: readonly GroupHealthCheckSpec[]): string {
  return views.map(({ group }) => group.id).join(', ')
}

function describeGateHealth({ step }: PreparedRolloutStep): string {
  return step.missing.length === 0 ? 'healthy' : `healthy except for ${step.missing.join(', ')}`
}

interface ActivationResult {
  /** The hosts whose connection broke. The probes will show their state. */
  readonly disconnected: readonly string[]
  /** The guests that were due to be restarted but are powered off. */
  readonly stopped: readonly string[]
}

/** Activates the hosts without unit actions first. */
async function activateStep(
  context: RolloutStepContext,
  job: PreparedRolloutStep,
  seconds: number,
): Promise<ActivationResult> {
  const disconnected: string[] = []
  const stopped: string[] = []
  if (job.step.lockstep !== undefined) {
    await activateLockstepChange(context, chooseLockstepLeader(job, job.step.lockstep), seconds)
    return { disconnected, stopped }
  }
  for (const { host, generation } of job.stages) {
    try {
      const result = await activateStagedGeneration(context.session, { host, generation }, { seconds })
      stopped.push(...stoppedGuestNames(job.guests, result.stoppedGuests))
      // A guest that has just been restarted has no pending changes.
      const pendingChanges =
        job.step.restarts === undefined ? result.pendingChanges.map(describeGuestChangeNeedingRestart) : []
      for (const detail of pendingChanges) context.report({ kind: 'waiting', detail })
    } catch (error) {
      if (error instanceof HostRefusedCallError || !(error instanceof FailureError)) throw error
      disconnected.push(host)
    }
  }
  return { disconnected, stopped }
}

async function abortBeforeActivation(
  context: RolloutStepContext,
  job: PreparedRolloutStep,
  error: unknown,
): Promise<RolloutStepResult> {
  const why = error instanceof FailureError ? error.failure.what : `quorate failed: ${String(error)}`
  context.report({
    kind: 'failed',
    ...stepNumbersForProgressEvents(job),
    hosts: job.stages.map(({ host }) => host),
    why,
  })
  await discardStagedFiles(context, job.stages)
  if (!(error instanceof FailureError)) throw error
  const disturbed = isConcurrentWriteError(error)
  const faults = error instanceof UnhealthyAvailabilityGroupError ? error.faults : []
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

function reportPhase(
  context: RolloutStepContext,
  job: PreparedRolloutStep,
  phase: RolloutStepPhase,
  detail: string,
): void {
  const hosts = job.stages.map(({ host }) => host)
  context.report({
    kind: 'phase',
    ...stepNumbersForProgressEvents(job),
    hosts,
    phase,
    detail,
    takingBack: job.takingBack,
  })
}

function formatFileCount(job: PreparedRolloutStep): string {
  const count = job.stages.reduce(
    (sum, { files: staged }) => sum + staged.filter(({ op }) => op !== 'keep' && op !== 'copy').length,
    0,
  )
  return `${count} ${count === 1 ? 'file' : 'files'}`
}

function describeActions(job: PreparedRolloutStep): string {
  const acts = job.stages
    .flatMap(({ acts: own, inTurn }) => [...(inTurn?.first ?? []), ...own])
    .map((act) => ('run' in act ? act.run.join(' ') : `${act.do} ${act.unit}`))
  return acts.length === 0 ? 'files installed' : [...new Set(acts)].join(', ')
}
