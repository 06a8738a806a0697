/** Builds the rehearsal report from everything that was observed. Pure. */
import type { Group } from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import type { PowerLossResult, InjectedFault } from './faults/inject.ts'
import { describeRehearsalFault, describeFaultTiming, type RehearsalFault } from './faults/fault.ts'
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
  type MeasuredGroup,
  type RehearsalReport,
} from './report.ts'
import type { RehearsalRequest } from './request.ts'
import type { StateAfterFault, RehearsalRolloutResult } from './rollout-with-fault.ts'
import type { RolloutAttempt, AttemptResults } from './attempts.ts'
import type { RehearsalSamples } from './sampling/start-sampling.ts'
import type { AvailabilityTimeSeries } from './sampling/series.ts'
import { findQuorumLossesDuringLinkFault } from './sampling/quorum-loss.ts'
import type { TwinTopology } from './machines/topology.ts'

export interface RehearsalObservations extends AttemptResults {
  readonly powerLossTests: readonly PowerLossResult[]
  readonly sampled: RehearsalSamples
  readonly groups: readonly Group[]
  /** By node, the reason why the lab's latency and packet loss could not be applied to its links. */
  readonly linkShapingErrors: ReadonlyMap<string, string>
  /** Describes CPU starvation on this machine. Null if there was none. */
  readonly cpuStarvation: string | null
  /** True if nothing was deployed before the rollout. */
  readonly isFirstDeployment: boolean
  readonly seconds: RehearsalReport['seconds']
}

/** Faults that partition the network. Two owners of an exclusive resource are expected then and are not a violation. */
const partitionFaults: readonly string[] = ['wan-cut', 'node-frozen']

export function buildRehearsalReport(request: RehearsalRequest, observations: RehearsalObservations): RehearsalReport {
  const { attempts, stopReason, groups, seconds, isFirstDeployment, powerLossTests, linkShapingErrors } = observations
  const sampled = {
    ...observations.sampled,
    series: observations.sampled.series.map((series) => trimUntilFirstSuccess(series, request.before)),
  }
  const [first, last] = [attempts[0], attempts.at(-1)]
  if (first === undefined || last === undefined) throw new Error('a rehearsal has at least one rollout')
  const { startedAt, rollout, times } = first.result
  const { endedAt, outcome } = last.result
  const injected = attempts.flatMap(({ result }) => result.injectedFault ?? [])
  // Steps are not blamed for outages that an injected fault causes.
  const windows = rollout === null || injected.length > 0 ? [] : rolloutStepTimeWindows(rollout, times)
  const steps = measureStepOutages(
    windows,
    sampled.series,
    clientServiceDependencyIds(groups, request.topology.testClients),
    startedAt,
  )
  const grouped = measureGroupAvailability(groups, sampled.series, startedAt, endedAt)
  const violations = [
    ...attempts.flatMap((attempt, index) =>
      attemptViolations(
        attempt,
        request.faults[index] ?? null,
        findQuorumLossesDuringLinkFault(attempt, groups, sampled.series),
      ),
    ),
    ...(stopReason === null ? [] : [stopReason]),
    ...powerLossTests
      .filter(({ recoverySeconds }) => recoverySeconds === null)
      .map(({ host }) => `the lab did not fully recover after ${host} was killed and powered on again`),
    ...steps.violations,
    ...(injected.length > 0
      ? []
      : belowMinimumViolations(grouped.filter(({ id }) => !request.acceptOutage.includes(id)))),
    ...(injected.some(({ fault }) => partitionFaults.includes(fault.name))
      ? []
      : findSplitBrains(sampled.agreementHistories, startedAt, endedAt)),
  ]
  const image = request.realNodes?.image
  return {
    format: 1,
    lab: request.after.lab,
    base: request.base,
    commit: request.commit,
    machines: {
      nodes: request.topology.nodes.length,
      guests: request.topology.guests.length + (request.topology.containers?.length ?? 0),
    },
    ...(image === undefined ? {} : { nodeImage: { path: image.folder, version: image.version } }),
    well: violations.length === 0,
    violations,
    ...(observations.cpuStarvation === null ? {} : { busy: observations.cpuStarvation }),
    standIns: listRehearsalTestDoubles(request),
    notRehearsed: [
      ...listWhatRehearsalDidNotTest(request, groups, sampled, startedAt, isFirstDeployment, linkShapingErrors),
      ...describeShortenedSoaks(attempts.flatMap(({ result }) => result.shortened?.steps ?? [])),
    ],
    seconds,
    deployment: { exit: outcome?.exit ?? 4, digest: outcome?.rollout ?? null, failure: outcome?.failure ?? null },
    hosts: last.fileStates,
    steps: steps.steps,
    groups: grouped,
    offers: measureClientServiceAvailability(sampled.series, startedAt, endedAt).filter(
      ({ asked, lost }) => asked > lost,
    ),
    faults: measureFaults({ ...observations, sampled }, request.topology),
  }
}

/**
 * Describes the steps whose soak (the health watch after a change) was shortened because another host ran the same step
 * in full.
 */
function describeShortenedSoaks(steps: readonly number[]): readonly string[] {
  if (steps.length === 0) return []
  const ids = unique(steps)
    .toSorted((a, b) => a - b)
    .join(', ')
  return [
    `the full waiting time after ${inflect(steps, 'step')} ${ids}: another host runs the same step with the full wait, so the rollout continued early while the units were monitored`,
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
  const firstSuccess = series.samples.findIndex(({ isUp }) => isUp)
  return series.kind === 'offer' || isOld || firstSuccess === -1
    ? series
    : { ...series, samples: series.samples.slice(firstSuccess) }
}

/** Lists the ways in which a rollout did not end as expected. */
function attemptViolations(
  { result, healthProblem, fileStates }: RolloutAttempt,
  fault: RehearsalFault | null,
  quorumLosses: readonly string[],
): readonly string[] {
  const { outcome, recovery, injectedFault: injected, faultError, stateAfterFault } = result
  const orNoResult = (failure: string | undefined) => failure ?? 'the deployment ended without a result'
  const violations = [
    ...quorumLosses,
    ...(outcome?.exit === 0 || injected !== null ? [] : [`the rollout failed: ${orNoResult(outcome?.failure?.what)}`]),
    ...(faultError === null ? [] : [faultError]),
    ...(result.shortened?.problems ?? []),
    ...(outcome?.exit === 3 ? rollbackViolations(injected, stateAfterFault) : []),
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
  stateAfterFault: StateAfterFault | null,
): readonly string[] {
  if (stateAfterFault === null) return []
  const hosts = Object.entries(stateAfterFault.fileStates).filter(
    ([, state]) => state !== 'old' && state !== 'unchanged',
  )
  return [
    ...hosts.map(([host, state]) => `${host} was not completely rolled back: ${state}`),
    ...(stateAfterFault.unit?.before === 'active' && stateAfterFault.unit.after !== 'active'
      ? [`everything was rolled back, but ${injected?.unit} is ${stateAfterFault.unit.after}`]
      : []),
  ]
}

function belowMinimumViolations(groups: readonly MeasuredGroup[]): readonly string[] {
  const belowMinimum = groups.filter(({ fewest, needs }) => fewest < needs)
  return belowMinimum.map(({ id, fewest, needs }) => `${id} dropped to ${fewest}, below its minimum of ${needs}`)
}

function measureFaults(
  { attempts, powerLossTests, sampled, groups }: RehearsalObservations,
  { guests }: TwinTopology,
): readonly MeasuredInjectedFaultImpact[] {
  const { series } = sampled
  const affectedHosts = (host: string) => [host, ...guests.filter(({ node }) => node === host).map(({ name }) => name)]
  const duringRollout = attempts.flatMap(({ result, checkedAt, healthProblem }) => {
    const { injectedFault: injected, endedAt } = result
    if (injected === null) return []
    const { fault, host, at: from } = injected
    const wholeAfterSeconds = healthProblem === null ? (checkedAt - endedAt) / 1000 : null
    const rollout = fault.step === 0 ? null : describeRolloutEnd(result)
    const measurement = {
      name: fault.name,
      host,
      when: describeFaultTiming(fault),
      rollout,
      from,
      to: checkedAt,
      wholeAfterSeconds,
    }
    return [measureInjectedFaultImpact(measurement, groups, series, affectedHosts(host))]
  })
  const after = powerLossTests.map(({ host, at: from, until: to, recoverySeconds }) => {
    const measurement = {
      name: 'node-killed',
      host,
      when: 'after the rollout',
      rollout: null,
      from,
      to,
      wholeAfterSeconds: recoverySeconds,
    }
    return measureInjectedFaultImpact(measurement, groups, series, affectedHosts(host))
  })
  return [...duringRollout, ...after]
}

/** Describes the outcome of a rollout that was hit by a fault. */
function describeRolloutEnd({ outcome, injectedFault: injected, stateAfterFault }: RehearsalRolloutResult): string {
  if (outcome === null) return 'the deployment ended without a result'
  if (outcome.exit !== 0)
    return `failed with exit code ${outcome.exit}: ${outcome.failure?.what ?? 'no reason was given'}`
  if (!stateAfterFault?.unit || stateAfterFault.unit.after === 'active') return 'succeeded'
  return `succeeded without noticing that ${injected?.unit} on ${injected?.host} is ${stateAfterFault.unit.after}`
}
