/**
 * The rehearsal report, which compares predictions with measurements. It is plain data, and its shape is a public
 * contract.
 */
import type { ExitCode, Failure } from '../failure.ts'
import type { Rollout, Step } from '../rollout/rollout.ts'
import { networkAttachmentId, type Group } from '../../../renderers/renderer.ts'
import { sumBy, unique } from '../../../renderers/shared/collections.ts'
import type { AgreementHistory } from './sampling/host-sampler.ts'
import {
  findAvailabilityGaps,
  longestAvailabilityGapSeconds,
  countFailedAvailabilityChecks,
  type AvailabilityGap,
  type AvailabilityTimeSeries,
  type MissingSamplePolicy,
} from './sampling/series.ts'

export interface RehearsalReport {
  readonly format: 1
  readonly lab: string
  readonly base: string | null
  readonly commit: string | null
  readonly machines: { readonly nodes: number; readonly guests: number }
  /** The image that the Proxmox VE nodes booted from. Absent if they ran Debian with test doubles. */
  readonly nodeImage?: { readonly path: string; readonly version: string | null }
  /** True if there are no violations. */
  readonly well: boolean
  /** One sentence for each problem that counts against the rollout. */
  readonly violations: readonly string[]
  /** Describes CPU starvation that lasted long enough to be mistaken for an outage. Absent if there was none. */
  readonly busy?: string
  /** Components that were only simulated, such as "pmxcfs on pve1, pve2, pve3". */
  readonly standIns: readonly string[]
  /** One sentence for each thing that could not be rehearsed. */
  readonly notRehearsed: readonly string[]
  readonly seconds: { readonly boot: number; readonly base: number; readonly rollout: number; readonly total: number }
  /** The result of the deployment. */
  readonly deployment: { readonly exit: ExitCode; readonly digest: string | null; readonly failure: Failure | null }
  /** The final state of each host's files: "old", "new", "unchanged", or a list of paths if the state is mixed. */
  readonly hosts: Readonly<Record<string, string>>
  readonly steps: readonly RehearsalStepMeasurement[]
  readonly groups: readonly MeasuredGroup[]
  readonly offers: readonly MeasuredClientServiceAvailability[]
  readonly faults: readonly MeasuredInjectedFaultImpact[]
}

export interface RehearsalStepMeasurement {
  readonly id: number
  readonly part: string
  readonly hosts: readonly string[]
  /** Seconds since the start of the rollout. */
  readonly from: number
  readonly to: number
  readonly predicted: { readonly interrupts: readonly string[]; readonly maxSeconds: number }
  /** The outages during the step, with their durations. */
  readonly measured: readonly { readonly id: string; readonly seconds: number }[]
}

export interface MeasuredGroup {
  readonly id: string
  readonly kind: 'quorum' | 'pool'
  /** Total votes of a quorum, or total members of a pool. */
  readonly all: number
  readonly needs: number
  /** The lowest number available at any time during the rollout. */
  readonly fewest: number
}

export interface MeasuredClientServiceAvailability {
  readonly title: string
  readonly asked: number
  readonly lost: number
  readonly longestSeconds: number
}

export interface MeasuredInjectedFaultImpact {
  readonly name: string
  readonly host: string | null
  /** When the fault was injected, such as "after the rollout" or "at step 3, armed". */
  readonly when: string
  /** The outcome of the affected rollout. Null if the fault came after the rollout. */
  readonly rollout: string | null
  /** The outages from the time of the fault on, with their durations. */
  readonly away: readonly { readonly id: string; readonly seconds: number; readonly open: boolean }[]
  readonly fewest: readonly { readonly group: string; readonly fewest: number }[]
  /**
   * The votes or members that the failure analysis predicts to remain in each group. Absent if the analysis does not
   * cover this fault.
   */
  readonly predicted?: readonly { readonly group: string; readonly left: number }[]
  /** Time from powering the host on or repairing the link until everything was healthy. Null if it never recovered. */
  readonly wholeAfterSeconds: number | null
}

/** The period in which a step ran, in milliseconds since the epoch. */
export interface StepWindow {
  readonly step: Step
  readonly from: number
  readonly to: number
}

/** Shorter gaps do not count as outages, because the samplers and a busy machine can cause them on their own. */
export const minReportedOutageSeconds = 1

/**
 * Compares the outages during each step with the interruptions that the step declared. `dependencies` maps the title of
 * each client-facing service to the IDs whose interruption may take that service down.
 */
export function measureStepOutages(
  windows: readonly StepWindow[],
  series: readonly AvailabilityTimeSeries[],
  dependencies: ReadonlyMap<string, readonly string[]>,
  startedAt: number,
): { readonly steps: readonly RehearsalStepMeasurement[]; readonly violations: readonly string[] } {
  const violations: string[] = []
  const watched = series.filter(({ kind }) => kind !== 'offer')
  const steps = windows.map(({ step, from, to }): RehearsalStepMeasurement => {
    const measured = watched.flatMap((target) => {
      const seconds = longestAvailabilityGapSeconds(findAvailabilityGaps(target, from - target.intervalMs, to))
      return seconds < Math.max(0.05, target.intervalMs / 1000) ? [] : [{ id: target.id, seconds }]
    })
    return {
      id: step.id,
      part: step.part,
      hosts: step.writes.map(({ host }) => host),
      from: (from - startedAt) / 1000,
      to: (to - startedAt) / 1000,
      predicted: { interrupts: step.interrupts, maxSeconds: step.maxSeconds },
      measured,
    }
  })
  for (const target of series) {
    // Do not blame steps for a client-facing service that never responded, even before the rollout. A firewall may be
    // blocking the test client.
    if (target.kind === 'offer' && !target.samples.some(({ isUp: ok }) => ok)) continue
    const ids = target.kind === 'offer' ? (dependencies.get(target.id) ?? []) : [target.id]
    for (const { gap, during } of outagesDuringSteps(windows, target))
      violations.push(...outageViolations(target, ids, gap, during))
  }
  return { steps, violations }
}

function outagesDuringSteps(windows: readonly StepWindow[], target: AvailabilityTimeSeries) {
  const first = Math.min(...windows.map(({ from }) => from))
  const last = Math.max(...windows.map(({ to }) => to))
  if (windows.length === 0) return []
  return findAvailabilityGaps(target, first - target.intervalMs, last).map((gap) => ({
    gap,
    during: windows.filter(({ from, to }) => gap.from <= to && gap.to >= from).map(({ step }) => step),
  }))
}

function outageViolations(
  { id, intervalMs }: AvailabilityTimeSeries,
  ids: readonly string[],
  gap: AvailabilityGap,
  activeSteps: readonly Step[],
): readonly string[] {
  if (gap.seconds < minReportedOutageSeconds) return []
  const declared = activeSteps.filter(({ interrupts }) => ids.some((candidate) => interrupts.includes(candidate)))
  const names =
    activeSteps.map((step) => `step ${step.id} (${step.part})`).join(' and ') || 'the pause between two steps'
  if (declared.length === 0)
    return [
      `${id} was down for ${formatOutageSeconds(gap.seconds)} s during ${names}, but no interruption was declared`,
    ]
  const allowedSeconds = sumBy(declared, ({ maxSeconds }) => maxSeconds)
  if (gap.seconds <= allowedSeconds + intervalMs / 1000) return []
  return [
    `${id} was down for ${formatOutageSeconds(gap.seconds)} s during ${names}, longer than the declared maximum of ${allowedSeconds} s`,
  ]
}

/**
 * Maps the title of each client-facing service to the IDs that it depends on: the members of its group, and the network
 * attachment of its test client.
 */
export function clientServiceDependencyIds(
  groups: readonly Pick<Group, 'members' | 'offers'>[],
  clients: readonly { readonly network: string; readonly node: string }[],
): ReadonlyMap<string, readonly string[]> {
  const all = groups.flatMap(({ members, offers = [] }) =>
    offers.map(({ title, network }) => {
      const attachments = clients
        .filter((client) => client.network === network)
        .map(({ node }) => networkAttachmentId(network, node))
      return [title, [...members.map(({ id }) => id), ...attachments]] as const
    }),
  )
  return new Map(all)
}

/**
 * Finds the lowest number of healthy votes or members that each group had. Gaps shorter than `minSeconds` are ignored.
 */
export function measureGroupAvailability(
  groups: readonly Pick<Group, 'id' | 'kind' | 'minimum' | 'members'>[],
  series: readonly AvailabilityTimeSeries[],
  from: number,
  to: number,
  { missingSamplePolicy, minSeconds }: OutageCounting = countEveryGap,
): readonly MeasuredGroup[] {
  return groups.flatMap((group) => {
    const weight = (member: { readonly votes: number }) => (group.kind === 'quorum' ? member.votes : 1)
    const sampledMembers = group.members.flatMap((member) => {
      const own = series.find(({ id, kind }) => kind === 'member' && id === member.id)
      return own === undefined || own.samples.length === 0
        ? []
        : [
            {
              weight: weight(member),
              gaps: findAvailabilityGaps(own, from, to, missingSamplePolicy(member.host)).filter(
                ({ seconds }) => seconds >= minSeconds,
              ),
            },
          ]
    })
    if (sampledMembers.length === 0) return []
    const all = sumBy(group.members, (member) => weight(member))
    const times = sampledMembers.flatMap(({ gaps }) => gaps.map((gap) => (gap.from + gap.to) / 2))
    const availableAt = (time: number) =>
      sumBy(sampledMembers, ({ gaps, weight: own }) => (gaps.some((gap) => gap.from < time && gap.to > time) ? 0 : own))
    const totalWeight = sumBy(sampledMembers, ({ weight: own }) => own)
    const fewest = Math.min(totalWeight, ...times.map(availableAt))
    return [{ id: group.id, kind: group.kind, all, needs: group.minimum, fewest }]
  })
}

/**
 * Decides when a member counts as down: how missing samples are treated for each host, and the minimum length of a gap.
 */
interface OutageCounting {
  readonly missingSamplePolicy: (host: string) => MissingSamplePolicy
  readonly minSeconds: number
}

const countEveryGap: OutageCounting = { missingSamplePolicy: () => 'unknown', minSeconds: 0 }

export function measureClientServiceAvailability(
  series: readonly AvailabilityTimeSeries[],
  from: number,
  to: number,
): readonly MeasuredClientServiceAvailability[] {
  return series
    .filter(({ kind }) => kind === 'offer')
    .map((offer) => ({
      title: offer.id,
      ...countFailedAvailabilityChecks(offer, from, to),
      longestSeconds: longestAvailabilityGapSeconds(findAvailabilityGaps(offer, from, to)),
    }))
}

/**
 * Finds periods in which two hosts both claimed an exclusive resource. A host counts as the owner only between two
 * samples that both show it, so a handover between samples is not reported.
 */
export function findSplitBrains(histories: readonly AgreementHistory[], from: number, to: number): readonly string[] {
  const exclusive = histories.filter(({ across }) => across === 'one')
  const titles = unique(exclusive.map(({ title }) => title))
  return titles.flatMap((title) => {
    const periods = exclusive
      .filter((history) => history.title === title)
      .flatMap((history) => ownershipPeriods(history, from, to))
    return periods.flatMap((one, index) =>
      periods.slice(index + 1).flatMap((other) => {
        const overlap = Math.min(one.to, other.to) - Math.max(one.from, other.from)
        if (one.host === other.host || overlap < 100) return []
        return [`${title}: claimed by both ${one.host} and ${other.host} for ${formatOutageSeconds(overlap / 1000)} s`]
      }),
    )
  })
}

/** A host with no sample for this long is treated as having been off, because a response takes at most 2 s. */
const maxSilenceMs = 3000

function ownershipPeriods({ host, readings }: AgreementHistory, from: number, to: number) {
  const found: { host: string; from: number; to: number }[] = []
  let open: { host: string; from: number; to: number } | null = null
  for (const { at, value } of readings) {
    if (at < from || at > to) continue
    if (value === '') open = null
    else if (open === null || at - open.to > maxSilenceMs) found.push((open = { host, from: at, to: at }))
    else open.to = at
  }
  return found
}

export function rolloutStepTimeWindows(
  rollout: Rollout,
  times: ReadonlyMap<number, { readonly from: number; readonly to: number }>,
): readonly StepWindow[] {
  return rollout.waves.flat().flatMap((step) => {
    const time = times.get(step.id)
    return time === undefined ? [] : [{ step, ...time }]
  })
}

export function formatOutageSeconds(seconds: number): string {
  return seconds >= 10 ? seconds.toFixed(0) : seconds.toFixed(1)
}

/**
 * Measures the outages from a fault until recovery. `from` and `to` are milliseconds since the epoch. `affectedHosts`
 * are the hosts that the fault took down, which produce no samples while they are down.
 */
export function measureInjectedFaultImpact(
  {
    from,
    to,
    ...fault
  }: Omit<MeasuredInjectedFaultImpact, 'away' | 'fewest'> & { readonly from: number; readonly to: number },
  groups: readonly Group[],
  series: readonly AvailabilityTimeSeries[],
  affectedHosts: readonly string[],
): MeasuredInjectedFaultImpact {
  // Missing samples from other hosts only indicate CPU load, which can last for seconds while several machines boot.
  const missingSamplePolicy = (host: string) => (affectedHosts.includes(host) ? 'down' : 'unknown')
  const hosts = new Map(groups.flatMap(({ members }) => members.map(({ id, host }) => [id, host] as const)))
  const away = series.flatMap((target) => {
    const host = hosts.get(target.id)
    const gaps = findAvailabilityGaps(
      target,
      from - target.intervalMs,
      to,
      host === undefined ? 'down' : missingSamplePolicy(host),
    )
    const seconds = longestAvailabilityGapSeconds(gaps)
    if (seconds < 0.2 || !target.samples.some(({ isUp: ok }) => ok)) return []
    return [{ id: target.id, seconds, open: gaps.some(({ open }) => open) }]
  })
  // Ignore brief gaps caused by load, because the result is compared with a prediction.
  const counting = { missingSamplePolicy, minSeconds: minReportedOutageSeconds }
  const fewest = measureGroupAvailability(groups, series, from, to, counting).map(({ id: group, fewest: number }) => ({
    group,
    fewest: number,
  }))
  return { ...fault, away, fewest }
}
