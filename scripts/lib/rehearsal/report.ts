/**
 * The rehearsal report, which compares predictions with measurements. It is plain data, and its shape is a public
 * contract.
 */
import type { ExitCode, Failure } from '../failure.ts'
import type { Step } from '../rollout/rollout.ts'
import { networkAttachmentId, type Group, type GroupMember } from '../../../renderers/renderer.ts'
import { sumBy } from '../../../renderers/shared/collections.ts'
import type { AgreementHistory } from './sampling/host-sampler.ts'
import {
  findAvailabilityGaps,
  longestGapSeconds,
  countFailedChecks,
  type AvailabilityGap,
  type SampleSeries,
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
  /** The changed parts whose commands did not run, such as applications. Absent if there are none. */
  readonly untestedChanges?: { readonly parts: readonly string[]; readonly isWholeChange: boolean }
  readonly seconds: { readonly boot: number; readonly base: number; readonly rollout: number; readonly total: number }
  /** The result of the deployment. */
  readonly deployment: { readonly exit: ExitCode; readonly digest: string | null; readonly failure: Failure | null }
  /** The final state of each host's files: "old", "new", "unchanged", or a list of paths if the state is mixed. */
  readonly hosts: Readonly<Record<string, string>>
  readonly steps: readonly MeasuredStep[]
  readonly groups: readonly MeasuredGroup[]
  readonly offers: readonly MeasuredOffer[]
  readonly faults: readonly MeasuredFault[]
}

export interface MeasuredStep {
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

export interface MeasuredOffer {
  readonly title: string
  readonly asked: number
  readonly lost: number
  readonly longestSeconds: number
}

export interface MeasuredFault {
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
  series: readonly SampleSeries[],
  dependencies: ReadonlyMap<string, readonly string[]>,
  startedAt: number,
): { readonly steps: readonly MeasuredStep[]; readonly violations: readonly string[] } {
  const violations: string[] = []
  const watched = series.filter(({ kind }) => kind !== 'offer')
  const steps = windows.map(({ step, from, to }): MeasuredStep => {
    const measured = watched.flatMap((target) => {
      const seconds = longestGapSeconds(findAvailabilityGaps(target, from - target.intervalMs, to))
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
    violations.push(...findUndeclaredOutages(target, ids, windows))
  }
  return { steps, violations }
}

/** `ids` are the interruptions that explain an outage of the target. */
function findUndeclaredOutages(target: SampleSeries, ids: readonly string[], windows: readonly StepWindow[]): string[] {
  if (windows.length === 0) return []
  const first = Math.min(...windows.map(({ from }) => from))
  const last = Math.max(...windows.map(({ to }) => to))
  const found: string[] = []
  for (const gap of findAvailabilityGaps(target, first - target.intervalMs, last)) {
    if (gap.seconds < minReportedOutageSeconds) continue
    const steps = windows.filter(({ from, to }) => gap.from <= to && gap.to >= from).map(({ step }) => step)
    const declared = steps.filter(({ interrupts }) => ids.some((id) => interrupts.includes(id)))
    const allowedSeconds = sumBy(declared, ({ maxSeconds }) => maxSeconds)
    const names = steps.map((step) => `step ${step.id} (${step.part})`).join(' and ') || 'the pause between two steps'
    const outage = `${target.id} was down for ${formatOutageSeconds(gap.seconds)} s during ${names}`
    if (declared.length === 0) found.push(`${outage}, but no interruption was declared`)
    else if (gap.seconds > allowedSeconds + target.intervalMs / 1000)
      found.push(`${outage}, longer than the declared maximum of ${allowedSeconds} s`)
  }
  return found
}

/**
 * Maps the title of each client-facing service to the IDs that it depends on: the members of its group, and the network
 * attachment of its test client.
 */
export function clientServiceDependencyIds(
  groups: readonly Pick<Group, 'members' | 'offers'>[],
  clients: readonly { readonly network: string; readonly node: string }[],
): ReadonlyMap<string, readonly string[]> {
  const dependencies = new Map<string, readonly string[]>()
  for (const { members, offers = [] } of groups) {
    for (const { title, network } of offers) {
      const own = clients.filter((client) => client.network === network)
      const attachments = own.map(({ node }) => networkAttachmentId(network, node))
      dependencies.set(title, [...members.map(({ id }) => id), ...attachments])
    }
  }
  return dependencies
}

/**
 * Finds the lowest number of healthy votes or members that each group had. Gaps shorter than `minSeconds` are ignored.
 */
export function measureGroupAvailability(
  groups: readonly Pick<Group, 'id' | 'kind' | 'minimum' | 'members'>[],
  series: readonly SampleSeries[],
  from: number,
  to: number,
  { missingSamplePolicy, minSeconds }: OutageCounting = countEveryGap,
): readonly MeasuredGroup[] {
  const measured: MeasuredGroup[] = []
  for (const { id, kind, minimum, members } of groups) {
    const weigh = ({ votes }: GroupMember) => (kind === 'quorum' ? votes : 1)
    const sampled: { weight: number; gaps: readonly AvailabilityGap[] }[] = []
    for (const member of members) {
      const own = series.find((candidate) => candidate.kind === 'member' && candidate.id === member.id)
      if (own === undefined || own.samples.length === 0) continue
      const gaps = findAvailabilityGaps(own, from, to, missingSamplePolicy(member.host))
      sampled.push({ weight: weigh(member), gaps: gaps.filter(({ seconds }) => seconds >= minSeconds) })
    }
    if (sampled.length === 0) continue
    const times = sampled.flatMap(({ gaps }) => gaps.map((gap) => (gap.from + gap.to) / 2))
    const availableAt = (time: number) =>
      sumBy(sampled, ({ gaps, weight }) => (gaps.some((gap) => gap.from < time && gap.to > time) ? 0 : weight))
    const total = sumBy(sampled, ({ weight }) => weight)
    const fewest = Math.min(total, ...times.map(availableAt))
    measured.push({ id, kind, all: sumBy(members, weigh), needs: minimum, fewest })
  }
  return measured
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
  series: readonly SampleSeries[],
  from: number,
  to: number,
): readonly MeasuredOffer[] {
  return series
    .filter(({ kind }) => kind === 'offer')
    .map((offer) => ({
      title: offer.id,
      ...countFailedChecks(offer, from, to),
      longestSeconds: longestGapSeconds(findAvailabilityGaps(offer, from, to)),
    }))
}

/**
 * Finds periods in which two hosts both claimed an exclusive resource. A host counts as the owner only between two
 * samples that both show it, so a handover between samples is not reported.
 */
export function findSplitBrains(histories: readonly AgreementHistory[], from: number, to: number): readonly string[] {
  const exclusive = histories.filter(({ across }) => across === 'one')
  const found: string[] = []
  for (const [title, claims] of Map.groupBy(exclusive, (history) => history.title)) {
    const periods = claims.flatMap((history) => ownershipPeriods(history, from, to))
    for (const [index, one] of periods.entries()) {
      for (const other of periods.slice(index + 1)) {
        const seconds = (Math.min(one.to, other.to) - Math.max(one.from, other.from)) / 1000
        if (one.host === other.host || seconds < 0.1) continue
        found.push(`${title}: claimed by both ${one.host} and ${other.host} for ${formatOutageSeconds(seconds)} s`)
      }
    }
  }
  return found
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

export function formatOutageSeconds(seconds: number): string {
  return seconds >= 10 ? seconds.toFixed(0) : seconds.toFixed(1)
}

export type FaultPeriod = Omit<MeasuredFault, 'away' | 'fewest'> & {
  readonly from: number
  readonly to: number
}

/**
 * Measures the outages from a fault until recovery. `from` and `to` are milliseconds since the epoch. `affectedHosts`
 * are the hosts that the fault took down, which produce no samples while they are down.
 */
export function measureInjectedFaultImpact(
  { from, to, ...fault }: FaultPeriod,
  groups: readonly Group[],
  series: readonly SampleSeries[],
  affectedHosts: readonly string[],
): MeasuredFault {
  // Missing samples from other hosts only indicate CPU load, which can last for seconds while several machines boot.
  const missingSamplePolicy = (host?: string) =>
    host === undefined || affectedHosts.includes(host) ? 'down' : 'unknown'
  const hosts = new Map(groups.flatMap(({ members }) => members.map(({ id, host }) => [id, host] as const)))
  const away: MeasuredFault['away'][number][] = []
  for (const target of series.filter(({ samples }) => samples.some(({ isUp }) => isUp))) {
    const gaps = findAvailabilityGaps(target, from - target.intervalMs, to, missingSamplePolicy(hosts.get(target.id)))
    const seconds = longestGapSeconds(gaps)
    if (seconds >= 0.2) away.push({ id: target.id, seconds, open: gaps.some(({ open }) => open) })
  }
  // Ignore brief gaps caused by load, because the result is compared with a prediction.
  const counting = { missingSamplePolicy, minSeconds: minReportedOutageSeconds }
  const measured = measureGroupAvailability(groups, series, from, to, counting)
  return { ...fault, away, fewest: measured.map(({ id, fewest }) => ({ group: id, fewest })) }
}
