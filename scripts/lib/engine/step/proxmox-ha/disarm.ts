/**
 * Disarms HA for a step that takes so long that the watchdog could reset a node first. Rearms HA whatever the step's
 * result.
 */
import { cephReturnSeconds } from '../../../proxmox/ceph/step-guard.ts'
import { FailureError, nullForFailure, asFailure } from '../../../failure.ts'
import type { FailureCode } from '../../../failure-codes.ts'
import { mapConcurrently } from '../../../map-concurrently.ts'
import { pruneCheckSeconds } from '../../../proxmox/cluster/config/prune-check.ts'
import { estimateReadBackSeconds } from '../../../proxmox/cluster/config/api-read-back.ts'
import { estimateGuestReconfigureSeconds } from '../../../hosts/state/guest-options.ts'
import { haDeadlineSeconds, computeStepRollbackDeadline, isQuorumAtRisk, stepTimeoutFactor } from '../deadline.ts'
import { HostRefusedCallError } from '../../../hosts/call-errors.ts'
import { stepNumbers } from '../report-phase.ts'
import type { StepJob } from '../job.ts'
import { notStartedError, type StepResult, type HaRearmResult } from '../step-result.ts'
import type { StepContext } from '../context.ts'
import { cancelHaRearm, requestHaDisarm, scheduleHaRearm } from '../../../hosts/client/proxmox-ha.ts'
import { timeoutFactor } from '../../../bundle/timeout-factors.ts'
import { ifOnlyTooSlow, raiseTimeoutFactor } from '../../../ssh/too-slow.ts'
import { disarmAnyHaVersionAdvice, disarmHaAdvice, stopHaServicesAdvice } from '../../../proxmox/disarm-advice.ts'
import { pollUntil } from '../../../hosts/poll-until.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import { inspectHaState } from '../../../hosts/state/inspect.ts'
import type { HostFacts } from '../../../hosts/state/facts.ts'
import type { Session } from '../../../hosts/session.ts'
import { rearmHa, haStillDisarmedError } from './rearm.ts'

/** How long the step may stay unconfirmed, and for how much of that time the groups must stay stable. In seconds. */
export interface StepTimer {
  readonly seconds: number
  readonly soakSeconds: number
  /** The timer is as long as the HA watchdog allows, so no setting lengthens it. */
  readonly isAtHaLimit?: boolean
}

export interface HostHaState extends Pick<HostFacts, 'host' | 'ha' | 'canDisarm'> {
  /** The error, if the host could not be queried. */
  readonly why?: string
}

export interface HaDisarmWindow {
  /**
   * Disarms HA for a step that takes `seconds` and would otherwise be refused because of `why`. Throws a FailureError
   * if HA stays armed.
   */
  open(facts: readonly HostHaState[], why: string, seconds: number): Promise<void>
  isOpen(): boolean
  /** Throws a FailureError if so much time has passed that HA could be rearmed in the middle of the step. */
  refuseLate(): void
}

/**
 * Each node's resource manager needs one 10 s cycle to see the request, and the master needs another to see that all
 * have (PVE/HA/Manager.pm, handle_disarm).
 */
const disarmTimeoutSeconds = 60
/** The time for scheduling the rearm, disarming, and checking the gate afterwards. */
const leadSeconds = disarmTimeoutSeconds + 90
/** The time for arming the rollback timers and for a rollback after the deadline, in addition to the unit actions. */
const trailSeconds = 90
const pollIntervalMs = 2000

/** Runs a step, and rearms HA if the step disarmed it, even if the step throws. */
export async function withHaDisarmWindow(
  context: StepContext,
  job: StepJob,
  execute: (ha: HaDisarmWindow) => Promise<StepResult>,
): Promise<StepResult> {
  const window = createDisarmWindow(context, job)
  let result: StepResult
  try {
    result = await execute(window)
  } catch (error) {
    await window.close()
    throw error
  }
  const ha = await window.close()
  return ha === null ? result : { ...result, ha }
}

/**
 * Returns the step's deadline and soak time. If the step is too long only because HA is armed, HA is disarmed for it.
 */
export async function computeDeadlineDisarmingHaIfNeeded(
  { session, clock, ceph }: StepContext,
  job: StepJob,
  ha: HaDisarmWindow,
  backendSeconds: number,
): Promise<StepTimer> {
  const facts = isQuorumAtRisk(job.step) ? await readCurrentHaStates(session, job.haHosts) : []
  const options = {
    healthChecks: [...job.hostHealthChecks, ...job.verifyHealthChecks],
    pace: clock.pace ?? 1,
    factor: stepTimeoutFactor(session, job),
    guestSeconds:
      estimateGuestReconfigureSeconds(job.sharedWrites) +
      estimateReadBackSeconds(job.readBacks) +
      pruneCheckSeconds * (job.pruneChecks?.length ?? 0),
    cephSeconds: ceph === undefined ? 0 : cephReturnSeconds,
    backendSeconds,
    hasOptionalActions: job.stages.some(
      ({ actionNotes: notes }) => notes !== undefined && notes.retired.length + notes.restored.length > 0,
    ),
  }
  // A lost quorum may reset any host whose HA is not known to be disarmed.
  const atRisk = facts.filter((fact) => fact.ha === 'armed' || fact.ha === 'disarming' || fact.ha === 'unknown')
  const watchdogHosts = atRisk.map(({ host }) => host).toSorted()
  const deadline = computeStepRollbackDeadline(job.step, { ...options, watchdogHosts })
  if (deadline.kind === 'armed')
    return { ...deadline, isAtHaLimit: watchdogHosts.length > 0 && deadline.seconds === haDeadlineSeconds }
  const withoutHa = computeStepRollbackDeadline(job.step, { ...options, watchdogHosts: [] })
  if (withoutHa.kind === 'refused') throw haArmedError('step-too-long', withoutHa.why)
  refuseUnknownHaState(facts)
  await ha.open(facts, deadline.why, withoutHa.seconds)
  return withoutHa
}

/**
 * Reads the HA state of each host again, because HA may have been armed since the run started. The state is "unknown"
 * if a host does not respond.
 */
function readCurrentHaStates(session: Session, hosts: readonly string[]): Promise<readonly HostHaState[]> {
  return Promise.all(
    hosts.map(async (host): Promise<HostHaState> => {
      try {
        return await inspectHaState(host, session)
      } catch (error) {
        return { host, ha: 'unknown', canDisarm: false, why: asFailure(error).failure.what }
      }
    }),
  )
}

/**
 * Throws if a node's HA state could not be read. That node may have an active watchdog, but advising the user to disarm
 * HA could be wrong.
 */
function refuseUnknownHaState(facts: readonly HostHaState[]): void {
  const unknown = facts.filter(({ ha }) => ha === 'unknown')
  if (unknown.length === 0) return
  const names = unknown.map(({ host }) => host).join(', ')
  const reasons = unique(unknown.map(({ why }) => why ?? '"ha-manager status" failed'))
  const what = `the HA state on ${names} could not be read (${reasons.join('; ')}), and this step takes too long to run while HA is armed`
  const next = `deploy again when "ha-manager status" works on ${names}`
  throw notStartedError('ha-state-unknown', 'gate', what, next)
}

function createDisarmWindow(context: StepContext, job: StepJob) {
  const { session, clock, report } = context
  const { step, haHosts } = job
  const name = job.stages[0]?.generation ?? ''
  const paceAllowance = Math.ceil((clock.pace ?? 1) - 1)
  const factor = timeoutFactor(session)
  const [disarmSeconds, rearmLeadSeconds] = [disarmTimeoutSeconds * factor, leadSeconds * factor + paceAllowance]
  /** When the first host may rearm HA on its own, or null while no rearm is scheduled. */
  let autoRearmAt: number | null = null
  let latestStart = 0
  let isDisarmRequested = false
  let disarmAdvice = disarmHaAdvice

  const reportHa = (ha: 'disarmed' | 'armed-again', detail: string) =>
    report({ kind: 'ha', ...stepNumbers(job), ha, detail })

  /** Schedules the automatic rearm on the hosts. Even if this call fails, a host may have scheduled it. */
  const scheduleRearm = async (seconds: number) => {
    autoRearmAt = clock.now() + seconds * 1000
    await mapConcurrently(haHosts, (host) => scheduleHaRearm(session, host, { step: name, seconds }))
  }

  /** One host is enough, because the request applies to the whole cluster. */
  const disarm = async (neededSeconds: number): Promise<string | null> => {
    const affectedRank = (host: string) => (step.affects.includes(host) ? 1 : 0)
    const faults: string[] = []
    for (const host of haHosts.toSorted((a, b) => affectedRank(a) - affectedRank(b))) {
      try {
        const error = await requestHaDisarm(session, host, { step: name, neededSeconds })
        isDisarmRequested = true
        if (error === null) return null
        faults.push(`${host}: ${error}`)
      } catch (error) {
        if (!(error instanceof FailureError)) throw error
        // It is unknown whether the host processed the request. Polling the HA state will show.
        if (!(error instanceof HostRefusedCallError)) {
          isDisarmRequested = true
          return null
        }
        faults.push(error.failure.what)
        disarmAdvice = adviseAfter(error)
      }
    }
    return faults.join('; ')
  }

  /** Returns the hosts on which HA is still not disarmed at the timeout. */
  const waitUntilDisarmed = (): Promise<readonly HostHaState[]> =>
    pollUntil(clock, {
      awaited: 'HA to be disarmed',
      poll: async () => (await readCurrentHaStates(session, haHosts)).filter(({ ha }) => ha !== 'disarmed'),
      isDone: ({ length }) => length === 0,
      deadline: clock.now() + disarmSeconds * 1000,
      pauseMs: clock.maxPollIntervalMs ?? pollIntervalMs,
    })

  return {
    isOpen: () => isDisarmRequested,
    refuseLate() {
      const what = 'disarming HA took too long, so HA would be rearmed before this step finishes (too slow)'
      if (autoRearmAt !== null && clock.now() > latestStart)
        throw haArmedError('step-too-long', what, raiseTimeoutFactor)
    },
    async open(facts: readonly HostHaState[], why: string, seconds: number): Promise<void> {
      if (!facts.every(({ ha, canDisarm }) => ha === 'armed' && canDisarm))
        throw haArmedError('step-too-long', why, adviseOnArmedHa(facts))
      latestStart = clock.now() + rearmLeadSeconds * 1000
      const totalSeconds = rearmLeadSeconds + seconds + (step.maxSeconds + trailSeconds) * factor
      const disarmError = (what: string, next: string) => haArmedError('ha-disarm-failed', `${why}; ${what}`, next)
      try {
        await scheduleRearm(totalSeconds)
      } catch (error) {
        if (!(error instanceof FailureError)) throw error
        throw disarmError(`HA was not disarmed for the step: ${error.failure.what}`, adviseAfter(error))
      }
      const problem = await disarm(totalSeconds - rearmLeadSeconds + disarmSeconds)
      if (problem !== null) throw disarmError(`HA could not be disarmed for the step: ${problem}`, disarmAdvice)
      const notDisarmed = await waitUntilDisarmed()
      if (notDisarmed.length > 0) {
        const states = notDisarmed
          .map(({ host, ha, why: reason }) => `${ha} on ${host}${reason === undefined ? '' : ` (${reason})`}`)
          .join(', ')
        const isUnknown = notDisarmed.every(({ ha }) => ha === 'unknown')
        const next = isUnknown ? raiseTimeoutFactor : `${disarmHaAdvice}; ${ifOnlyTooSlow}`
        throw disarmError(`quorate tried to disarm HA, but after ${disarmSeconds} s it is still ${states}`, next)
      }
      const detail = `HA disarmed for this step; ${haHosts.join(', ')} will rearm it automatically in ${totalSeconds} s`
      reportHa('disarmed', detail)
    },
    /** Returns null if disarming was never requested. */
    async close(): Promise<HaRearmResult | null> {
      if (autoRearmAt === null) return null
      if (!isDisarmRequested) {
        await mapConcurrently(haHosts, (host) => cancelHaRearm(session, host, name).catch(nullForFailure))
        return null
      }
      const why = await rearmHa(context, name, haHosts)
      if (why === null) {
        reportHa('armed-again', 'HA rearmed')
        return { kind: 'armed-again' }
      }
      const seconds = Math.max(0, Math.ceil((autoRearmAt - clock.now()) / 1000))
      return { kind: 'disarmed', failure: haStillDisarmedError(why, haHosts, seconds).failure }
    },
  }
}

function adviseOnArmedHa(facts: readonly HostHaState[]): string {
  return facts.some(({ ha, canDisarm }) => ha === 'armed' && !canDisarm) ? stopHaServicesAdvice : disarmHaAdvice
}

/** A slow node is no reason to disarm HA by hand. */
function adviseAfter({ failure }: FailureError): string {
  return failure.code === 'host-too-slow' ? failure.next : disarmHaAdvice
}

function haArmedError(code: FailureCode, what: string, next = disarmAnyHaVersionAdvice): FailureError {
  return notStartedError(code, 'gate', what, next)
}
