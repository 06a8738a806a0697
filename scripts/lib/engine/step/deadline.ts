/** Computes how long a step may stay unconfirmed before each host rolls it back automatically. */
import type { Probe } from '../../../../renderers/renderer.ts'
import type { Step } from '../../rollout/rollout.ts'
import type { GroupHealthCheckSpec } from '../../hosts/groups/group-health.ts'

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

export interface StepRollbackDeadlineOptions {
  /** The health checks of the changed hosts and of the groups. */
  readonly healthChecks: readonly GroupHealthCheckSpec[]
  /** The hosts whose watchdog may reset them if quorum is lost. */
  readonly watchdogHosts: readonly string[]
  /** The speed factor of the clock. */
  readonly pace: number
  /** The time that Proxmox VE may need for the step's guests and to read its files back. */
  readonly guestSeconds?: number
  /** The time that Ceph may need to return. */
  readonly cephSeconds?: number
  readonly hasOptionalActions?: boolean
  /** The highest timeout factor of the step's hosts. It never lengthens a timer beyond what the watchdog allows. */
  readonly factor?: number
}

/**
 * Adds up the time for unit actions, the longest probe timeout and the soak. Only the longest timeout counts, because
 * probes wait concurrently. Within a group, only the probes of members that the step changes or interrupts are
 * considered.
 */
export function computeStepRollbackDeadline(
  step: TimedStep,
  {
    healthChecks,
    watchdogHosts,
    pace,
    guestSeconds = 0,
    cephSeconds = 0,
    factor = 1,
    hasOptionalActions = false,
  }: StepRollbackDeadlineOptions,
): StepRollbackDeadline {
  const soakSeconds = Math.max(0, ...healthChecks.map(({ group }) => group.soakSeconds))
  const probeSeconds = Math.max(0, ...awaitedProbes(step, healthChecks).map((probe) => probe.withinSeconds))
  const paceAllowance = (pace - 1) * 0.8
  const actionSeconds = step.maxSeconds + (hasOptionalActions ? optionalActionSeconds : 0)
  const needed = (actionSeconds + probeSeconds + guestSeconds + cephSeconds) * factor + soakSeconds + paceAllowance
  const atRisk = quorumsAtRisk(step)
  if (atRisk.length === 0 || watchdogHosts.length === 0)
    return { kind: 'armed', seconds: Math.ceil(needed + reserveSeconds * factor), soakSeconds }
  const seconds = Math.ceil(needed + haReserveSeconds * factor)
  if (seconds <= haDeadlineSeconds) return { kind: 'armed', seconds, soakSeconds }
  if (step.maxSeconds + soakSeconds + secondsReservedForStepConfirm <= haDeadlineSeconds)
    return { kind: 'armed', seconds: haDeadlineSeconds, soakSeconds }
  const names = atRisk.map(({ group }) => group).join(', ')
  const sum = `units ${step.maxSeconds} s, soak ${soakSeconds} s, confirmation ${secondsReservedForStepConfirm} s`
  return {
    kind: 'refused',
    why: `HA is armed on ${watchdogHosts.join(', ')}, so a step that may interrupt ${names} must be confirmed or start rolling back within ${haDeadlineSeconds} s, but this step needs ${step.maxSeconds + soakSeconds + secondsReservedForStepConfirm} s (${sum})`,
  }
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
      kind === 'quorum' && external === undefined && (during < before || layer === 8),
  )
}

function awaitedProbes(step: TimedStep, specs: readonly GroupHealthCheckSpec[]): readonly Probe[] {
  const written = new Set([...step.writes.map(({ host }) => host), ...(step.restarts ?? [])])
  return specs.flatMap(({ group, members }) =>
    members
      .filter(({ id, host }) => written.has(host) || step.interrupts.includes(id) || step.completes.includes(group.id))
      .flatMap(({ up }) => up),
  )
}
