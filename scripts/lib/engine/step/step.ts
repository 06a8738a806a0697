/**
 * Runs one step through its phases: staged, validated, gated, armed, activated, probed, and then confirmed or rolled
 * back.
 */
import type { SshEndpoint } from '../../bundle/ssh-route.ts'
import { FailureError, mergeTraits, type Fault } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { omitUnitChecks } from '../../hosts/groups/host-health.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { verifyConfigThroughPveApi } from '../../proxmox/cluster/config/api-read-back.ts'
import { findLossesToPruning } from '../../proxmox/cluster/config/prune-check.ts'
import { HostRefusedCallError } from '../../hosts/call-errors.ts'
import { activateGeneration, armRollbackTimer, type GuestChangeAwaitingRestart } from '../../hosts/client/generation.ts'
import { describeGuestChangeNeedingRestart } from '../../hosts/state/guest-options.ts'
import { diagnoseProbeFailures, recordGroupHealth } from '../../hosts/groups/diagnosis.ts'
import { restartFailedGuestUnits } from './changed-guests.ts'
import { isConcurrentWriteError, detectOverwrittenConfigEntries } from './files/concurrent-writes.ts'
import { readContainerLogs, type HostProbe } from './container-logs.ts'
import { confirmStepOnHost } from './confirm.ts'
import { secondsReservedForStepConfirm, adviseOnSlowStep } from './deadline.ts'
import { withHaDisarmWindow, type HaDisarmWindow } from './proxmox-ha/disarm.ts'
import {
  activateLockstepChange,
  confirmLockstepChange,
  chooseLockstepLeader,
  rollBackLockstepChange,
  armLockstepRollbackTimers,
} from './lockstep.ts'
import { rollBackStepOnAllHosts } from './roll-back-step.ts'
import type { StepContext } from './context.ts'
import type { StartedStepJob, StepJob } from './job.ts'
import type { HostActionFailure, StepResult, UndoneStep } from './step-result.ts'
import { describeActions, describeProbedGroups, reportPhase, reportStepFailure } from './report-phase.ts'
import { abortBeforeActivation, prepareStep, type PreparedStep } from './prepare-step.ts'
import { describeFailedPeerLogins, type PeerLogin } from './access/peer-logins.ts'
import { describeGroupUnhealthyAgain, waitUntilGroupsStayHealthy } from './soak.ts'
import { describeUnreachableSshEndpoints, type RequiredSshEndpoints } from './access/deployer-logins.ts'
import { adviseOnPveConfigProblems } from '../../proxmox/cluster/config/config-advice.ts'

/**
 * Applies a step completely or leaves no trace of it. Host failures never throw. An internal error is rethrown only
 * after the step has been rolled back.
 */
export function executeRolloutStep(context: StepContext, job: StartedStepJob): Promise<StepResult> {
  return withHaDisarmWindow(context, job, (ha) => runPhases(context, job, ha))
}

async function runPhases(context: StepContext, job: StartedStepJob, ha: HaDisarmWindow): Promise<StepResult> {
  const { session, clock } = context
  const { lockstep } = job.step
  let ready: PreparedStep
  try {
    ready = await prepareStep(context, job, ha)
  } catch (error) {
    return abortBeforeActivation(context, job, error)
  }

  const { seconds, soakSeconds, endpoints, peerLogins, groupChecks, backends, isAtHaLimit = false } = ready
  const armedAt = new Date(clock.now()).toISOString()
  const until = clock.now() + seconds * 1000
  let phase: 'arming' | 'activating' | 'probing' = 'arming'
  let isLate = false
  let rebooted: readonly string[] = []

  const rollBack = async (fault: StepFault, hadConcurrentWrite = false): Promise<UndoneStep> => {
    const { code, text, traits = {}, faults = [], isFinal = false } = fault
    const { parts } = job.step
    const why = adviseOnSlowStep(text, { code, traits, parts, phase, seconds, isLate, isFinal, isAtHaLimit })
    reportStepFailure(context, job, why)
    const canReadLogs = phase !== 'arming' && traits.isCutOff !== true && !isLate
    const containerLogs = canReadLogs ? await readContainerLogs(context, listHostProbes(job)) : []
    // Not even a bug may prevent the rollback.
    if (phase !== 'arming' && code !== 'internal-error')
      await context.beforeRollback?.({ code, why }, canReadLogs).catch(() => {})
    const timed = { ...context, timer: { seconds, actionSeconds: job.step.maxSeconds } }
    const rollback =
      lockstep === undefined
        ? rollBackStepOnAllHosts(timed, job, until)
        : rollBackLockstepChange(timed, job, lockstep, until)
    const reverted = await rollback
    for (const { host } of job.guests) session.reconnect(host)
    const isRestored = Object.values(reverted).every(({ state, needsCheck }) => state === 'reverted' && !needsCheck)
    if (isRestored && phase !== 'arming') await backends?.waitUntilRestored()
    const result = { code, why, traits, faults, armedAt, hosts: reverted, hadConcurrentWrite, rebooted }
    return { kind: 'undone', ...result, ...(containerLogs.length > 0 && { containerLogs }) }
  }

  try {
    return await runArmedPhases()
  } catch (error) {
    isLate ||= error instanceof HostRefusedCallError && error.reason === 'overtaken'
    if (error instanceof FailureError) return rollBack(toStepFault(error), isConcurrentWriteError(error))
    await rollBack({ code: 'internal-error', text: `quorate failed: ${String(error)}` })
    throw error
  }

  async function runArmedPhases(): Promise<StepResult> {
    await armStepRollbackTimers(context, job, seconds)
    reportPhase(context, job, 'armed', `${seconds} s`)

    phase = 'activating'
    const activation = await activateStep(context, job, seconds)
    const { disconnected, stopped, failures, idleUnits, pendingGuestChanges } = activation
    rebooted = job.step.restarts?.filter((guest) => !stopped.includes(guest)) ?? []
    phase = 'probing'
    const activatedAt = clock.now()
    isLate = activatedAt >= until
    const loss =
      disconnected.length === 0 ? '' : `; the connection to ${disconnected.join(', ')} was lost in the process`
    reportPhase(context, job, 'activated', `${describeActions(job)}${loss}`)

    // Reconnects, because existing connections may survive a change that blocks new ones.
    for (const host of job.step.affects) session.reconnect(host, listOpenedEndpoints(job, host))
    const running = job.guests.filter(({ host }) => !stopped.includes(host))
    for (const { host, newEndpoints } of running) session.reconnect(host, newEndpoints)
    await mapConcurrently(running, (guest) => restartFailedGuestUnits(session, guest))

    const runningHostChecks = ready.hostChecks
      .filter(({ group }) => !stopped.includes(group.id))
      .map((spec) => omitUnitChecks(spec, idleUnits.get(spec.group.id) ?? []))
    const checks = [
      verifyHealth(
        context,
        { ...job, hostHealthChecks: runningHostChecks, verifyHealthChecks: groupChecks },
        until,
        soakSeconds,
      ),
      detectLockout(context, endpoints, until, peerLogins),
    ]
    const problem =
      (await mapConcurrently(checks, (found) => found)).find((found) => found !== null) ??
      (await detectLostAddresses(context, running, until))
    if (problem !== null) return rollBack(problem)

    const confirmBy = until - secondsReservedForStepConfirm * 1000
    const backendFaults = (await backends?.findFaults(activatedAt, confirmBy)) ?? []
    if (backendFaults.length > 0) return rollBack(joinFaults('group-unhealthy', backendFaults))
    const cephProblem = (await context.ceph?.waitUntilRecovered(confirmBy)) ?? null
    if (cephProblem !== null) return rollBack(joinFaults('ceph-not-recovered', [{ text: cephProblem }]))
    const overwriteProblem = await detectOverwrittenConfigEntries(session, job.sharedWrites)
    if (overwriteProblem !== null) return rollBack(joinFaults('concurrent-change', [overwriteProblem]), true)
    const readBack = await mapConcurrently(job.readBacks, async (item) => {
      const texts = await verifyConfigThroughPveApi(session, item.host, item)
      return texts.map((text) => ({ text, traits: { paths: [`/etc/pve/${item.file}`] } }))
    })
    const rejections = readBack.flat()
    if (rejections.length > 0) return rollBack(joinFaults('validation-failed', rejections))
    for (const check of job.pruneChecks ?? []) {
      const losses = await findLossesToPruning(session, check, clock.now())
      // A new place that cannot be listed is safe, because its jobs are paused.
      if (typeof losses === 'string' || losses.length === 0) continue
      const reasons = losses.map(({ what, accept }) => ({
        text: `${what} (not accepted with --accept-loss ${accept})`,
      }))
      const result = await rollBack(joinFaults('validation-failed', reasons))
      return { ...result, next: adviseOnPveConfigProblems(losses) }
    }
    reportPhase(context, job, 'probed', describeProbedGroups(job, groupChecks))

    try {
      if (lockstep !== undefined) await confirmLockstepChange(context, chooseLockstepLeader(job, lockstep))
      else for (const item of job.stages) await confirmStepOnHost(context, item)
    } catch (error) {
      if (!(error instanceof FailureError)) throw error
      isLate = error instanceof HostRefusedCallError && clock.now() >= until
      return rollBack({ ...toStepFault(error), text: `the step could not be confirmed: ${error.failure.what}` })
    }
    reportPhase(context, job, 'confirmed', '')
    return {
      kind: 'confirmed',
      generation: job.stages[0]?.generation ?? '',
      sharedWrites: job.sharedWrites,
      ...(failures.length > 0 && { failures }),
      rebooted,
      pendingGuestChanges,
    }
  }
}

function listHostProbes({ hostHealthChecks }: StepJob): readonly HostProbe[] {
  const members = hostHealthChecks.flatMap((spec) => spec.members)
  return members.flatMap(({ host, up }) => up.map((probe) => ({ host, probe })))
}

/** `seconds` is the time until the timers fire. Throws a FailureError if a host fails to arm its timer. */
async function armStepRollbackTimers(context: StepContext, job: StepJob, seconds: number): Promise<void> {
  const armAll = async () => {
    await mapConcurrently(job.stages, (stage) => armRollbackTimer(context.session, stage, { seconds }))
  }
  return job.step.lockstep === undefined ? armAll() : armLockstepRollbackTimers(context, job.step.lockstep, armAll)
}

/** The SSH endpoints that this step opens on the host. */
function listOpenedEndpoints({ step }: StepJob, host: string): readonly SshEndpoint[] {
  return step.ways.flatMap((change) => (change.host === host ? change.opens : []))
}

interface ActivationResult {
  /** The hosts whose connection broke. The probes will show their state. */
  readonly disconnected: readonly string[]
  /** The guests that were due to be restarted but are powered off. */
  readonly stopped: readonly string[]
  /** The optional actions that failed. */
  readonly failures: readonly HostActionFailure[]
  /** By host, the units whose optional action failed or was skipped. They need not be running. */
  readonly idleUnits: ReadonlyMap<string, readonly string[]>
  readonly pendingGuestChanges: readonly GuestChangeAwaitingRestart[]
}

/** Activates the hosts without unit actions first. */
async function activateStep(context: StepContext, job: StepJob, seconds: number): Promise<ActivationResult> {
  const disconnected: string[] = []
  const stopped: string[] = []
  const failures: HostActionFailure[] = []
  const idleUnits = new Map<string, readonly string[]>()
  const pendingGuestChanges: GuestChangeAwaitingRestart[] = []
  if (job.step.lockstep !== undefined) {
    await activateLockstepChange(context, chooseLockstepLeader(job, job.step.lockstep), seconds)
    return { disconnected, stopped, failures, idleUnits, pendingGuestChanges }
  }
  for (const { host, generation, actions, actionNotes } of job.stages) {
    try {
      const result = await activateGeneration(context.session, { host, generation }, { seconds })
      for (const guest of job.guests) if (result.stoppedGuests.includes(guest.vmid)) stopped.push(guest.host)
      for (const { index, problem } of result.tolerated)
        failures.push({ host, problem, usedToWork: actionNotes?.restored.includes(index) === true })
      const idle = [...result.skipped, ...result.tolerated.map(({ index }) => index)]
      const units = actions.flatMap((action, index) => ('unit' in action && idle.includes(index) ? [action.unit] : []))
      idleUnits.set(host, units)
      // A guest that has just been restarted has no pending changes.
      const restarted = job.guests.filter((guest) => job.step.restarts?.includes(guest.host) === true)
      const pending = result.pendingChanges.filter(({ vmid }) => restarted.every((guest) => guest.vmid !== vmid))
      pendingGuestChanges.push(...pending)
      for (const change of pending)
        context.report({ kind: 'waiting', detail: describeGuestChangeNeedingRestart(change) })
    } catch (error) {
      if (error instanceof HostRefusedCallError || !(error instanceof FailureError)) throw error
      disconnected.push(host)
    }
  }
  return { disconnected, stopped, failures, idleUnits, pendingGuestChanges }
}

interface StepFault extends Fault {
  readonly code: FailureCode
  /** One message for each failed check. */
  readonly faults?: readonly string[]
  /** More time would not have helped. */
  readonly isFinal?: boolean
}

function toStepFault({ failure, traits }: FailureError): StepFault {
  return { code: failure.code, text: failure.what, traits }
}

function joinFaults(code: FailureCode, causes: readonly Fault[]): StepFault {
  const faults = causes.map(({ text }) => text)
  return { code, text: faults.join('; '), faults, traits: mergeTraits(causes) }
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
  const { hostHealthChecks, verifyHealthChecks: groups } = job
  const written = new Set(job.stages.map(({ host }) => host))
  const reported = new Set<string>()
  const recorder = recordGroupHealth([...hostHealthChecks, ...groups], ({ unreachable }) => {
    for (const host of unreachable.keys()) {
      if (reported.has(host) || !written.has(host)) continue
      reported.add(host)
      const secondsLeft = Math.max(0, Math.ceil((until - context.clock.now()) / 1000))
      const detail = `${host} is unreachable; its rollback timer will roll the step back in ${secondsLeft} s unless the host responds before then`
      context.report({ kind: 'waiting', detail })
    }
  })
  const deadline = until - (soak + secondsReservedForStepConfirm) * 1000
  const request = { groups: recorder.specs, lost: job.lost, until: deadline }
  const problem = await waitUntilGroupsStayHealthy(context, request)
  if (problem === null) return null
  const found = diagnoseProbeFailures(recorder.lastResults(hostHealthChecks), recorder.lastResults(groups), job.lost)
  const { code, why, isFinal = false } = problem
  if (found === null) return { code, isFinal, text: why, faults: [why] }
  const text = code === 'group-relapsed' ? describeGroupUnhealthyAgain(found.text) : found.text
  return { ...found, code, isFinal, text }
}

/** A new address may answer at first and fail during the soak, so it needs a login after that. */
function detectLostAddresses(
  context: StepContext,
  guests: StepJob['guests'],
  until: number,
): Promise<StepFault | null> {
  const readdressed = guests.filter(({ newEndpoints }) => newEndpoints.length > 0)
  for (const { host, newEndpoints } of readdressed) context.session.reconnect(host, newEndpoints)
  const required = readdressed.map(({ host, newEndpoints }) => ({ host, endpoints: newEndpoints }))
  return detectLockout(context, required, until)
}

/** Returns null if the deployer can log in at every required endpoint, and the other nodes can log in too. */
async function detectLockout(
  context: StepContext,
  endpoints: RequiredSshEndpoints,
  until: number,
  peerLogins: readonly PeerLogin[] = [],
): Promise<StepFault | null> {
  const accessProblem = await describeUnreachableSshEndpoints(context, endpoints, until)
  const faults = accessProblem.length > 0 ? accessProblem : await describeFailedPeerLogins(context, peerLogins, until)
  return faults.length === 0 ? null : joinFaults('ssh-lockout', faults)
}
