/** Builds the rehearsal report from everything that was observed. Pure. */
import type { Group } from '../../../renderers/renderer.ts'
import type { NodePowerLossTestResult, InjectedFault } from './faults/inject.ts'
import { describeRehearsalFault, describeFaultInjectionTiming, type RehearsalFault } from './faults/fault.ts'
import { listWhatRehearsalDidNotTest, listRehearsalTestDoubles } from './limitations.ts'
import {
  clientServiceDependencyIds,
  findSplitBrains,
  measureInjectedFaultImpact,
  measureGroupAvailability,
  measureClientServiceAvailability,
  measureStepOutages,
  rolloutStepTimeWindows,
  type MeasuredInjectedFaultImpact,
  type MeasuredGroupAvailability,
  type RehearsalReport,
} from './report.ts'
import type { RehearsalRequest } from './request.ts'
import type { HostStateAfterInjectedFault, RehearsalRolloutResult } from './rollout-with-fault.ts'
import type { RehearsalRolloutAttempt, RehearsalAttemptResults } from './attempts.ts'
import type { RehearsalAvailabilitySamples } from './sampling/start-sampling.ts'
import type { AvailabilityTimeSeries } from './sampling/series.ts'
import { findQuorumLossesDuringLinkFault } from './sampling/quorum-loss.ts'
import type { RehearsalNetworkTopology } from './machines/topology.ts'

export interface RehearsalObservations extends RehearsalAttemptResults {
  readonly killed: readonly NodePowerLossTestResult[]
  readonly sampled: RehearsalAvailabilitySamples
  readonly groups: readonly Group[]
  /** By node, the reason why the lab's latency and packet loss could not be applied to its links. */
  readonly linkShapingErrors: ReadonlyMap<string, string>
  /** Describes CPU starvation on this machine. Null if there was none. */
  readonly busy: string | null
  /** True if nothing was deployed before the rollout. */
  readonly isBare: boolean
  readonly seconds: RehearsalReport['seconds']
}

/** Faults that partition the network. Two owners of an exclusive resource are expected then and are not a violation. */
const partitionFaults: readonly string[] = ['wan-cut', 'node-frozen']

export function buildRehearsalReport(request: RehearsalRequest, observations: RehearsalObservations): RehearsalReport {
  const { attempts, stopReason, groups, seconds, isBare, killed, linkShapingErrors } = observations
  const sampled = {
    ...observations.sampled,
    series: observations.sampled.series.map((series) => trimUntilFirstSuccess(series, request.before)),
  }
  const [first, last] = [attempts[0], attempts.at(-1)]
  if (first === undefined || last === undefined) throw new Error('a rehearsal has at least one rollout')
  const { began, rollout, times } = first.rolled
  const { ended, outcome } = last.rolled
  const injected = attempts.flatMap(({ rolled: result }) => result.struck ?? [])
  // Steps are not blamed for outages that an injected fault causes.
  const windows = rollout === null || injected.length > 0 ? [] : rolloutStepTimeWindows(rollout, times)
  const steps = measureStepOutages(
    windows,
    sampled.series,
    clientServiceDependencyIds(groups, request.wiring.visitors),
    began,
  )
  const grouped = measureGroupAvailability(groups, sampled.series, began, ended)
  const violations = [
    ...attempts.flatMap((attempt, index) =>
      attemptViolations(
        attempt,
        request.faults[index] ?? null,
        findQuorumLossesDuringLinkFault(attempt, groups, sampled.series),
      ),
    ),
    ...(stopReason === null ? [] : [stopReason]),
    ...killed
      .filter(({ wholeAfterSeconds }) => wholeAfterSeconds === null)
      .map(({ host }) => `the lab did not fully recover after ${host} was killed and powered on again`),
    ...steps.violations,
    ...(injected.length > 0
      ? []
      : belowMinimumViolations(grouped.filter(({ id }) => !request.acceptOutage.includes(id)))),
    ...(injected.some(({ fault }) => partitionFaults.includes(fault.name))
      ? []
      : findSplitBrains(sampled.agreementHistories, began, ended)),
  ]
  const image = request.realNodes?.image
  return {
    format: 1,
    lab: request.after.lab,
    base: request.base,
    commit: request.commit,
    machines: {
      nodes: request.wiring.nodes.length,
      guests: request.wiring.guests.length + (request.wiring.containers?.length ?? 0),
    },
    ...(image === undefined ? {} : { nodeImage: { path: image.folder, version: image.version } }),
    well: violations.length === 0,
    violations,
    ...(observations.busy === null ? {} : { busy: observations.busy }),
    standIns: listRehearsalTestDoubles(request),
    notRehearsed: [
      ...listWhatRehearsalDidNotTest(request, groups, sampled, began, isBare, linkShapingErrors),
      ...describeShortenedSoaks(attempts.flatMap(({ rolled: result }) => result.shortened?.steps ?? [])),
    ],
    seconds,
    deployment: { exit: outcome?.exit ?? 4, digest: outcome?.rollout ?? null, failure: outcome?.failure ?? null },
    hosts: last.held,
    steps: steps.steps,
    groups: grouped,
    offers: measureClientServiceAvailability(sampled.series, began, ended).filter(({ asked, lost }) => asked > lost),
    faults: measureFaults({ ...observations, sampled }, request.wiring),
  }
}

/**
 * Describes the steps whose soak (the health watch after a change) was shortened because another host ran the same step
 * in full.
 */
function describeShortenedSoaks(steps: readonly number[]): readonly string[] {
  if (steps.length === 0) return []
  const ids = [...new Set(steps)].toSorted((a, b) => a - b).join(', ')
  return [
    `the full waiting time after ${steps.length === 1 ? 'step' : 'steps'} ${ids}: another host runs the same step with the full wait, so the rollout continued early while the units were monitored`,
  ]
}

/**
 * If the base revision lacks the sampled target, drops the samples before the first success. A target cannot be down
 * before it exists.
 */
function trimUntilFirstSuccess(
  series: AvailabilityTimeSeries,
  before: RehearsalRequest['before'],
): AvailabilityTimeSeries {
  const members = Object.values(before.hosts).flatMap((bundle) => bundle.groups.flatMap((group) => group.members))
  const isOld = members.some(({ id, provides }) => id === series.id || provides.includes(series.id))
  const firstSuccess = series.samples.findIndex(({ well: ok }) => ok)
  return series.kind === 'offer' || isOld || firstSuccess === -1
    ? series
    : { ...series, samples: series.samples.slice(firstSuccess) }
}

/** Lists the ways in which a rollout did not end as expected. */
function attemptViolations(
  { rolled: result, unwell: healthProblem, held: fileStates }: RehearsalRolloutAttempt,
  fault: RehearsalFault | null,
  quorumLosses: readonly string[],
): readonly string[] {
  const { outcome, recovery, struck: injected, missed: faultError, left: afterFault } = result
  const orNoResult = (failure: string | undefined) => failure ?? 'the deployment ended without a result'
  const violations = [
    ...quorumLosses,
    ...(outcome?.exit === 0 || injected !== null ? [] : [`the rollout failed: ${orNoResult(outcome?.failure?.what)}`]),
    ...(faultError === null ? [] : [faultError]),
    ...(result.shortened?.found ?? []),
    ...(outcome?.exit === 3 ? rollbackViolations(injected, afterFault) : []),
    ...(fault?.name === 'config-refused' && faultError === null && outcome?.exit === 0
      ? [`${injected?.unit} rejected its configuration, but the rollout continued`]
      : []),
    ...(fault === null || injected !== null
      ? []
      : ['the fault was not injected, because the rollout has no such step or phase']),
    ...(injected !== null && recovery?.exit !== 0
      ? [`the deployment after the fault failed: ${orNoResult(recovery?.failure?.what)}`]
      : []),
    ...(healthProblem === null ? [] : [`the lab is not healthy after the rollout: ${healthProblem}`]),
    ...Object.entries(fileStates).flatMap(([host, state]) =>
      state === 'new' || state === 'unchanged' || (state === 'old' && outcome?.exit !== 0)
        ? []
        : [`${host} is only partly deployed: ${state}`],
    ),
  ]
  return fault === null
    ? violations
    : violations.map((sentence) => `with ${describeRehearsalFault(fault)}: ${sentence}`)
}

/** Checks a rollout that reported a complete rollback. */
function rollbackViolations(
  injected: InjectedFault | null,
  afterFault: HostStateAfterInjectedFault | null,
): readonly string[] {
  if (afterFault === null) return []
  const hosts = Object.entries(afterFault.held).filter(([, state]) => state !== 'old' && state !== 'unchanged')
  return [
    ...hosts.map(([host, state]) => `${host} was not completely rolled back: ${state}`),
    ...(afterFault.unit?.was === 'active' && afterFault.unit.is !== 'active'
      ? [`everything was rolled back, but ${injected?.unit} is ${afterFault.unit.is}`]
      : []),
  ]
}

function belowMinimumViolations(groups: readonly MeasuredGroupAvailability[]): readonly string[] {
  const below = groups.filter(({ fewest, needs }) => fewest < needs)
  return below.map(({ id, fewest, needs }) => `${id} dropped to ${fewest}, below its minimum of ${needs}`)
}

function measureFaults(
  { attempts, killed, sampled, groups }: RehearsalObservations,
  { guests }: RehearsalNetworkTopology,
): readonly MeasuredInjectedFaultImpact[] {
  const { series } = sampled
  const affectedHosts = (host: string) => [host, ...guests.filter(({ node }) => node === host).map(({ name }) => name)]
  const duringRollout = attempts.flatMap(({ rolled: result, whole: checkedAt, unwell: healthProblem }) => {
    const { struck: injected, ended } = result
    if (injected === null) return []
    const { fault, host, at: from } = injected
    const wholeAfterSeconds = healthProblem === null ? (checkedAt - ended) / 1000 : null
    const rollout = fault.step === 0 ? null : describeRolloutEnd(result)
    const measurement = {
      name: fault.name,
      host,
      when: describeFaultInjectionTiming(fault),
      rollout,
      from,
      to: checkedAt,
      wholeAfterSeconds,
    }
    return [measureInjectedFaultImpact(measurement, groups, series, affectedHosts(host))]
  })
  const after = killed.map(({ host, at: from, until: to, wholeAfterSeconds }) => {
    const measurement = {
      name: 'node-killed',
      host,
      when: 'after the rollout',
      rollout: null,
      from,
      to,
      wholeAfterSeconds,
    }
    return measureInjectedFaultImpact(measurement, groups, series, affectedHosts(host))
  })
  return [...duringRollout, ...after]
}

/** Describes the outcome of a rollout that was hit by a fault. */
function describeRolloutEnd({ outcome, struck: injected, left: afterFault }: RehearsalRolloutResult): string {
  if (outcome === null) return 'the deployment ended without a result'
  if (outcome.exit !== 0)
    return `failed with exit code ${outcome.exit}: ${outcome.failure?.what ?? 'no reason was given'}`
  if (!afterFault?.unit || afterFault.unit.is === 'active') return 'succeeded'
  return `succeeded without noticing that ${injected?.unit} on ${injected?.host} is ${afterFault.unit.is}`
}
