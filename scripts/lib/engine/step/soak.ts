/** Waits until groups are healthy, and then verifies that they stay healthy for the soak time. */
import { probeGroupHealth, describeUnhealthyGroup, type HealthCheckSpec } from '../../hosts/groups/group-health.ts'
import { findProbeLimits, trackHealthyDeadline, type SubjectState } from '../../hosts/groups/healthy-deadline.ts'
import type { Session } from '../../hosts/session.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { doublingPauses, pollUntil } from '../../hosts/poll-until.ts'
import type { Group } from '../../../../renderers/renderer.ts'
import type { Clock } from '../../clock.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { StepContext } from './context.ts'

export interface HealthSoakRequest {
  readonly groups: readonly HealthCheckSpec[]
  readonly lost: ReadonlySet<string>
  /** The deadline on the run's clock, in milliseconds since the epoch. */
  readonly until: number
}

export interface GroupHealthCheckFailure {
  readonly code: Extract<FailureCode, 'group-unhealthy' | 'group-relapsed' | 'group-unstable'>
  readonly why: string
  /** Set if more time would not have helped. */
  readonly isFinal?: true
}

/** The message for a group that was healthy and then failed. */
export function describeGroupUnhealthyAgain(why: string): string {
  return `did not stay healthy: ${why}`
}

/** The initial polling interval is short, because most daemons are healthy almost immediately. */
const firstPauseMs = 250
const pauseMs = 1000
/** Containers that are not ready after the first polls may take minutes. */
const quickPolls = 8
const containerPauseMs = 3000
/** How long members may still list a peer that is down. Measured: a node drops out 7 s after its VPN is stopped. */
const failureDetectionMs = 10_000
/**
 * The polling interval during a soak. A long interval misses nothing, because even a brief outage changes corosync's
 * ring ID.
 */
const soakPauseMs = 5000

/**
 * Returns why the groups did not become or stay healthy, or null on success. Each daemon gets its probe's
 * `withinSeconds` to become healthy. Everything must then stay healthy for the longest soak time of any group. That
 * wait restarts whenever a value that the members must agree on changes, but not past `request.until`.
 */
export async function waitUntilGroupsStayHealthy(
  { session, clock, onSoakStart }: Omit<StepContext, 'report'>,
  request: HealthSoakRequest,
): Promise<GroupHealthCheckFailure | null> {
  const members = request.groups.flatMap((spec) => spec.members)
  const probes = members.flatMap(({ up, endpoint }) => [{ withinSeconds: endpoint?.bootSeconds ?? 0 }, ...up])
  const factor = timeoutFactor(session, ...members.map(({ host }) => host))
  const updateDeadline = trackHealthyDeadline(findProbeLimits(probes), clock.now(), factor)
  let deadline = request.until
  let awaited: readonly string[] = []
  let snapshot = await pollUntil(clock, {
    awaited: () => (awaited.length > 0 ? awaited.join('; ') : 'the changed services to become healthy'),
    async poll() {
      const found = await checkAllGroups(session, request)
      deadline = Math.min(request.until, updateDeadline(found.subjects, clock.now()))
      awaited = found.awaited
      return found
    },
    isDone: ({ why, hasGivenUp }) => why === null || hasGivenUp,
    deadline: () => deadline,
    pauseMs(count) {
      const maxMs = awaited.length > 0 && count >= quickPolls ? containerPauseMs : pauseMs
      return doublingPauses(firstPauseMs, clock.maxPollIntervalMs ?? maxMs)(count)
    },
  })
  if (snapshot.why !== null)
    return { code: 'group-unhealthy', why: snapshot.why, ...(snapshot.isFinal && { isFinal: true }) }
  onSoakStart?.()
  let soakMs = longestSoakMs(request, snapshot.finished)
  let hasChanged = false
  const firstHealthyAt = clock.now()
  let stableSince = firstHealthyAt
  let lastHealthyAt = firstHealthyAt
  let { agreedValues } = snapshot
  while (clock.now() < stableSince + soakMs) {
    await clock.sleep(Math.min(clock.soakPauseMs ?? soakPauseMs, stableSince + soakMs - clock.now()))
    // The deadline for recovering from a failure since the last check. If the failure may be a late effect of the step,
    // the daemon gets as long as if the failure had been noticed immediately.
    const recoveryDeadline =
      lastHealthyAt < firstHealthyAt + failureDetectionMs
        ? Math.max(deadline, firstHealthyAt + failureDetectionMs)
        : lastHealthyAt
    let noticedAt: number | null = null
    snapshot = await pollUntil(clock, {
      awaited: 'the changed services to stay healthy',
      poll() {
        if (noticedAt !== null) stableSince = clock.now()
        return checkAllGroups(session, request)
      },
      isDone: ({ why, hasGivenUp }) => why === null || hasGivenUp,
      deadline({ toleratedSeconds }) {
        noticedAt ??= clock.now()
        const pauseDeadline = toleratedSeconds === 0 ? 0 : noticedAt + toleratedSeconds * 1000 * factor
        return Math.min(request.until, Math.max(recoveryDeadline, pauseDeadline))
      },
      pauseMs,
    })
    if (snapshot.why !== null) return { code: 'group-relapsed', why: describeGroupUnhealthyAgain(snapshot.why) }
    lastHealthyAt = clock.now()
    const changed = [...snapshot.agreedValues].filter(([title, value]) => agreedValues.get(title) !== value)
    // A daemon that has restarted gets its full watch, even if it proves its reload.
    hasChanged ||= changed.length > 0
    soakMs = longestSoakMs(request, hasChanged ? new Set() : snapshot.finished)
    if (changed.length === 0) continue
    // Members may notice an outage several seconds late and only then form a new corosync ring, which restarts the soak
    // time.
    if (clock.now() > request.until) {
      const titles = changed.map(([title]) => title).join(', ')
      return { code: 'group-unstable', why: `not stable: ${titles} changed during the soak time of ${soakMs / 1000} s` }
    }
    stableSince = clock.now()
    agreedValues = snapshot.agreedValues
  }
  return null
}

function longestSoakMs({ groups }: HealthSoakRequest, finished: HealthSnapshot['finished']): number {
  const proven = [...finished].flatMap(({ provenGroups = [] }) => provenGroups)
  const soaked = groups.filter((spec) => !finished.has(spec) && !proven.includes(spec.group.id))
  return Math.max(0, ...soaked.map(({ group }) => group.soakSeconds)) * 1000
}

interface HealthSnapshot {
  /** Why something is unhealthy, or null if everything is healthy. */
  readonly why: string | null
  readonly isFinal: boolean
  readonly hasGivenUp: boolean
  readonly subjects: SubjectState
  /** Why the probes with a `subject` fail. */
  readonly awaited: readonly string[]
  /** How long the failure in `why` may be tolerated. */
  readonly toleratedSeconds: number
  /** The values that all members must agree on and that must stay stable, keyed by their description. */
  readonly agreedValues: ReadonlyMap<string, string>
  /** The health checks that need no further monitoring. */
  readonly finished: ReadonlySet<HealthCheckSpec>
}

/** Checks all groups concurrently, so that each host is called only once. */
async function checkAllGroups(session: Session, { groups, lost }: HealthSoakRequest): Promise<HealthSnapshot> {
  const results = await Promise.all(
    groups.map(async (spec) => ({ spec, health: await probeGroupHealth(spec, session, lost) })),
  )
  const reasons: string[] = []
  const agreedValues = new Map<string, string>()
  const finished = new Set<HealthCheckSpec>()
  let toleratedSeconds = Infinity
  for (const { spec, health } of results) {
    for (const [title, picked] of health.agreedValues) agreedValues.set(`${title} of ${spec.group.id}`, picked)
    if (spec.isFinished?.(health.agreedValues, health.passedOptionalProbes) === true) finished.add(spec)
    const why = describeUnhealthyGroup(spec, health, lost)
    if (why === null) continue
    reasons.push(why)
    toleratedSeconds = Math.min(toleratedSeconds, health.toleratedSeconds ?? 0)
  }
  const isFinal = results.some(({ health }) => health.hasFinalFailure === true)
  const hasGivenUp = results.some(({ health }) => health.hasGivenUp === true)
  const awaited = results.flatMap(({ health }) => health.awaited ?? [])
  const isUnanswered = results.some(({ health }) => health.unreachable.size > 0)
  const subjects = awaited.length > 0 ? 'waiting' : isUnanswered ? 'unknown' : 'ready'
  const why = reasons.length === 0 ? null : reasons.join('; ')
  return { why, isFinal, hasGivenUp, subjects, awaited, toleratedSeconds, agreedValues, finished }
}

/**
 * Returns why the groups are unhealthy, ignoring the `lost` hosts, or why they do not stay healthy for their soak
 * time. Null if they are healthy. Calls `onFinalFailure` if more time would not help.
 */
export type GroupHealthCheck = (
  groups: readonly Group[],
  lost: readonly string[],
  onFinalFailure?: () => void,
) => Promise<string | null>

/**
 * Returns the same health check that follows a deployment step. The check uses new SSH connections, and waits to see
 * that the groups stay healthy.
 */
export function createGroupHealthCheck(session: Session, clock: Clock): GroupHealthCheck {
  return async (groups, lost, onFinalFailure) => {
    const hosts = groups.flatMap(({ members }) => members.map(({ host, endpoint }) => endpoint?.nodes[0] ?? host))
    for (const host of unique(hosts)) session.reconnect(host)
    const specs = groups.map((group) => {
      // A member that is not probed may be the active one.
      const allMembersPresent = group.members.every(({ host }) => !lost.includes(host))
      const agree = group.agree.filter(({ across }) => allMembersPresent || across === 'same')
      return { group: { ...group, agree }, members: group.members }
    })
    const { subjectSeconds } = findProbeLimits(groups.flatMap(({ members }) => members).flatMap(({ up }) => up))
    const until = clock.now() + (300 + (subjectSeconds ?? 0)) * 1000 * timeoutFactor(session)
    const problem = await waitUntilGroupsStayHealthy({ session, clock }, { groups: specs, lost: new Set(lost), until })
    if (problem?.isFinal === true) onFinalFailure?.()
    return problem?.why ?? null
  }
}
