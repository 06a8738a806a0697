/** Computes how long a step may stay unconfirmed before its hosts roll it back, and advises if that was too short. */
import type { Probe } from '../../../../renderers/renderer.ts'
import type { Step } from '../../rollout/rollout.ts'
import type { HealthCheckSpec } from '../../hosts/groups/group-health.ts'
import { findProbeLimits } from '../../hosts/groups/healthy-deadline.ts'
import { disarmAnyHaVersionAdvice } from '../../proxmox/disarm-advice.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import type { FailureTraits } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import type { Session } from '../../hosts/session.ts'
import { replaceTimeoutAdvice, timeoutAdvice } from '../../ssh/too-slow.ts'
import { parseGuestPartId } from '../../../../renderers/shared/guests/part-id.ts'
import { parseApplicationPartId } from '../../../../renderers/shared/model/application.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'
import type { StepJob } from './job.ts'

/**
 * The maximum deadline while HA is armed. pve-ha's watchdog resets a node about 60 s after quorum is lost, and its last
 * renewal may be 10 s old. A step that loses quorum must therefore end within 30 s of its activation, of which 6 s are
 * reserved for the rollback.
 */
export const haDeadlineSeconds = 24

/**
 * Extra time for new connections and for the host script. The reserve is larger if no HA watchdog runs. That costs
 * little, because only a busy host uses all of it.
 */
const reserveSeconds = 15
const haReserveSeconds = 8

/** What an optional action leaves for the rest of the step if it hangs. host-script/actions.sh has the same number. */
const optionalActionSeconds = 15

/** The minimum time reserved for the confirmation. */
export const secondsReservedForStepConfirm = 3

/** A single or merged step. */
type TimedStep = Omit<Step, 'service' | 'part'>

export type StepRollbackDeadline =
  /**
   * `seconds` is the time from arming until the timer fires. `soakSeconds` is the part of it during which the groups must stay
   * stable.
   */
  | { readonly kind: 'armed'; readonly seconds: number; readonly soakSeconds: number }
  | { readonly kind: 'refused'; readonly why: string }

export interface DeadlineOptions {
  /** The health checks of the changed hosts and of the groups. */
  readonly healthChecks: readonly HealthCheckSpec[]
  /** The hosts whose watchdog may reset them if quorum is lost. */
  readonly watchdogHosts: readonly string[]
  /** The speed factor of the clock. */
  readonly pace: number
  /** The time that Proxmox VE may need for the step's guests and to read its files back. */
  readonly guestSeconds?: number
  /** The time that Ceph may need to return. */
  readonly cephSeconds?: number
  /** The time that proxies may need to find the step's applications healthy, after the probes. */
  readonly backendSeconds?: number
  readonly hasOptionalActions?: boolean
  /** The highest timeout factor of the step's hosts. It never lengthens a timer beyond what the watchdog allows. */
  readonly factor?: number
}

/**
 * Adds up the time for unit actions, the longest probe timeout and the soak. Only the longest timeout counts, because
 * probes wait concurrently, after the wait for containers. Within a group, only the probes of members that the step
 * changes or interrupts are considered.
 */
export function computeStepRollbackDeadline(step: TimedStep, options: DeadlineOptions): StepRollbackDeadline {
  const { healthChecks, watchdogHosts, pace, guestSeconds = 0, cephSeconds = 0, factor = 1 } = options
  const soakSeconds = Math.max(0, ...healthChecks.map(({ group }) => group.soakSeconds))
  const { subjectSeconds, otherSeconds } = findProbeLimits(awaitedProbes(step, healthChecks))
  const probeSeconds = (subjectSeconds ?? 0) + otherSeconds + (options.backendSeconds ?? 0)
  const paceAllowance = (pace - 1) * 0.8
  const actionSeconds = step.maxSeconds + (options.hasOptionalActions ? optionalActionSeconds : 0)
  const needed = (actionSeconds + probeSeconds + guestSeconds + cephSeconds) * factor + soakSeconds + paceAllowance
  const atRisk = quorumsAtRisk(step)
  if (atRisk.length === 0 || watchdogHosts.length === 0)
    return { kind: 'armed', seconds: Math.ceil(needed + reserveSeconds * factor), soakSeconds }
  const seconds = Math.ceil(needed + haReserveSeconds * factor)
  if (seconds <= haDeadlineSeconds) return { kind: 'armed', seconds, soakSeconds }
  const minimum = step.maxSeconds + soakSeconds + secondsReservedForStepConfirm
  if (minimum <= haDeadlineSeconds) return { kind: 'armed', seconds: haDeadlineSeconds, soakSeconds }
  const names = atRisk.map(({ group }) => group).join(', ')
  const sum = `units ${step.maxSeconds} s, soak ${soakSeconds} s, confirmation ${secondsReservedForStepConfirm} s`
  const why = `HA is armed on ${watchdogHosts.join(', ')}, so a step that may interrupt ${names} must be confirmed or start rolling back within ${haDeadlineSeconds} s, but this step needs ${minimum} s (${sum})`
  return { kind: 'refused', why }
}

/** Whether the step may cost a quorum some votes, so that the HA watchdog must be considered. */
export function isQuorumAtRisk(step: TimedStep): boolean {
  return quorumsAtRisk(step).length > 0
}

/**
 * A step in layer 8 (cluster membership) always puts its quorums at risk. A correct change loses no vote, but a wrong
 * one loses all votes on all hosts at once. Ceph's monitors do not count, because no watchdog depends on them.
 */
function quorumsAtRisk({ groups, layer }: TimedStep): Step['groups'] {
  return groups.filter(
    ({ kind, before, during, external }) =>
      kind === 'quorum' && external === undefined && (during < before || layer === layers.clusterMembership),
  )
}

function awaitedProbes(step: TimedStep, specs: readonly HealthCheckSpec[]): readonly Probe[] {
  const written = new Set([...step.writes.map(({ host }) => host), ...(step.restarts ?? [])])
  return specs.flatMap(({ group, members }) =>
    members
      .filter(({ id, host }) => written.has(host) || step.interrupts.includes(id) || step.completes.includes(group.id))
      .flatMap(({ up }) => up),
  )
}

/** The highest factor of the hosts that the step changes or probes. */
export function stepTimeoutFactor(session: Session, job: StepJob): number {
  const members = [...job.hostHealthChecks, ...job.verifyHealthChecks].flatMap((spec) => spec.members)
  return timeoutFactor(session, ...[...job.stages, ...members].map(({ host }) => host))
}

/** Failures after a wait that a slow host exceeds just as a broken one does. */
const expiredWaitCodes: FailureCode[] = ['group-unhealthy', 'group-unstable', 'ceph-not-recovered', 'ssh-lockout']

interface FailedStepTiming {
  readonly code: FailureCode
  readonly traits: FailureTraits
  readonly parts: readonly string[]
  readonly phase: 'arming' | 'activating' | 'probing'
  /** The duration of the rollback timer. */
  readonly seconds: number
  /** The timer ran out before the activation or the confirmation had ended. */
  readonly isLate: boolean
  /** A probe failed in a way that more time would not change. */
  readonly isFinal?: boolean
  readonly isAtHaLimit: boolean
}

/** Makes the reason for a rollback name what would have given the step more time. Other reasons are unchanged. */
export function adviseOnSlowStep(why: string, timing: FailedStepTiming): string {
  const { parts, phase, isAtHaLimit } = timing
  if (phase === 'arming') return why
  const timeNote = describeLackOfTime(why, timing)
  if (isAtHaLimit) return replaceTimeoutAdvice(why + timeNote, haLimitAdvice)

  // A single command of a probe has a limit of its own, which no key of the item changes.
  if (phase === 'activating' || timing.isLate) return nameItemTimeLimit(why + timeNote, parts)
  return why + nameItemTimeLimit(timeNote, parts, " and the probes' withinSeconds")
}

/** Extends the advice for a timeout with the keys of the lab's own items and applications among `parts`. */
export function nameItemTimeLimit(text: string, parts: readonly string[], otherKeys = ''): string {
  const describe = (key: string, names: readonly string[], service: string) =>
    names.length === 0 ? [] : [`${key}${otherKeys} of ${names.join(' or ')} in services/${service}.yaml`]
  const items = parts.flatMap((part) => /^custom\.(.+)/.exec(part)?.[1] ?? [])
  const applications = parts.flatMap((part) => parseApplicationPartId(part) ?? [])
  const keys = [...describe('maxSeconds', items, 'custom'), ...describe('healthyWithinSeconds', applications, 'apps')]
  const advice = `for more time, raise ${keys.join(', ')}, or timeoutFactor in lab.yaml`
  return keys.length === 0 ? text : replaceTimeoutAdvice(text, advice)
}

/** What follows the reason. Empty if nothing suggests that time was short. */
function describeLackOfTime(why: string, timing: FailedStepTiming): string {
  const { code, seconds, isLate, isFinal = false } = timing
  const ranOut = isLate ? `; the rollback timer of ${seconds} s ran out` : ''
  if (isLockout(timing)) return ranOut
  if (isLate) return `${ranOut}, because a host was cut off or is too slow (${timeoutAdvice})`
  if (isFinal || !expiredWaitCodes.includes(code) || why.includes(timeoutAdvice)) return ''
  return `; a host may also be too slow (${timeoutAdvice})`
}

/** A step that changes a guest may have rebooted it, and a boot can be slow. */
function isLockout({ traits: { isCutOff = false, isDenied = false }, parts }: FailedStepTiming): boolean {
  return isDenied || (isCutOff && parts.every((part) => parseGuestPartId(part) === null))
}

const haLimitAdvice = `the HA watchdog allows this step only ${haDeadlineSeconds} s; run again when the nodes are less busy, or ${disarmAnyHaVersionAdvice}`
