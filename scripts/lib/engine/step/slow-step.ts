/** How much more time a step gets on slow hosts, and what to advise if that was not enough. */
import { disarmAnyHaVersionAdvice } from '../../proxmox/disarm-advice.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import type { FailureCode } from '../../failure-codes.ts'
import type { Session } from '../../hosts/session.ts'
import { replaceTimeoutAdvice, timeoutAdvice } from '../../ssh/too-slow.ts'
import { haDeadlineSeconds } from './deadline.ts'
import type { PreparedRolloutStep } from './job.ts'

/** The highest factor of the hosts that the step changes or probes. */
export function stepTimeoutFactor(
  session: Session,
  { stages, hostHealthChecks, verifyHealthChecks }: PreparedRolloutStep,
): number {
  const members = [...hostHealthChecks, ...verifyHealthChecks].flatMap((spec) => spec.members)
  return timeoutFactor(session, ...[...stages, ...members].map(({ host }) => host))
}

/** Failures after a wait that a slow host exceeds just as a broken one does. */
const expiredWaitCodes: readonly FailureCode[] = [
  'group-unhealthy',
  'group-unstable',
  'ceph-not-recovered',
  'ssh-lockout',
]

interface FailedStepTiming {
  readonly code: FailureCode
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
  const text = addTimeoutAdvice(why, timing)
  if (isAtHaLimit) return replaceTimeoutAdvice(text, haLimitAdvice)
  const items = parts.flatMap((part) => /^custom\.(.+)/.exec(part)?.[1] ?? [])
  if (phase !== 'activating' || items.length === 0) return text
  return replaceTimeoutAdvice(
    text,
    `for more time, raise maxSeconds of ${items.join(' or ')} in services/custom.yaml, or timeoutFactor in lab.yaml`,
  )
}

function addTimeoutAdvice(why: string, { code, seconds, isLate, isFinal = false }: FailedStepTiming): string {
  if (isLate)
    return `${why}; the rollback timer of ${seconds} s ran out, because a host was cut off or is too slow (${timeoutAdvice})`
  if (isFinal || !expiredWaitCodes.includes(code) || why.includes(timeoutAdvice)) return why
  return `${why}; a host may also be too slow (${timeoutAdvice})`
}

const haLimitAdvice = `the HA watchdog allows this step only ${haDeadlineSeconds} s; run again when the nodes are less busy, or ${disarmAnyHaVersionAdvice}`
