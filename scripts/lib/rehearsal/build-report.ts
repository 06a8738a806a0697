/** Builds the rehearsal report from everything that was observed. Pure. */
import type { Group } from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { isCustomPart } from '../../../renderers/shared/model/part.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import type { PowerLossResult } from './inject-fault.ts'
import { describeRehearsalFault, describeFaultTiming, isNetworkLinkFault, type RehearsalFault } from './fault.ts'
import {
  describeOmittedParts,
  findUntestedChanges,
  listWhatRehearsalDidNotTest,
  listRehearsalTestDoubles,
} from './limitations.ts'
import {
  clientServiceDependencyIds,
  findSplitBrains,
  measureInjectedFaultImpact,
  measureGroupAvailability,
  measureClientServiceAvailability,
  measureStepOutages,
  minReportedOutageSeconds,
  formatOutageSeconds,
  type MeasuredFault,
  type RehearsalReport,
  type StepWindow,
  type FaultPeriod,
} from './report.ts'
import type { RehearsalRequest } from './request.ts'
import type { RehearsalRolloutResult, RolloutAttempt, AttemptResults } from './attempts.ts'
import type { RehearsalSamples } from './sampling/host-sampler.ts'
import { findAvailabilityGaps, longestGapSeconds, type SampleSeries } from './sampling/series.ts'
import type { TwinTopology } from './machines/topology.ts'
import { explainFailedRun, type FailingItems } from './failing-items.ts'

export interface RehearsalObservations extends AttemptResults {
  readonly powerLossTests: readonly PowerLossResult[]
  readonly sampled: RehearsalSamples
  readonly groups: readonly Group[]
  /** The user's items that could not be deployed in the base revision. Absent if this was not checked. */
  readonly failingItems?: FailingItems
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
  const series = observations.sampled.series.map((target) => trimUntilFirstSuccess(target, request.before))
  const sampled = { ...observations.sampled, series }
  const first = attempts[0]
  const last = attempts.at(-1)
  if (first === undefined || last === undefined) throw new Error('a rehearsal has at least one rollout')
  const { startedAt } = first.result
  const { endedAt, outcome } = last.result
  const injected = attempts.flatMap(({ result }) => result.injectedFault ?? [])
  // Steps are not blamed for outages that an injected fault causes.
  const windows = injected.length > 0 ? [] : listStepWindows(first.result)
  const dependencies = clientServiceDependencyIds(groups, request.topology.testClients)
  const steps = measureStepOutages(windows, series, dependencies, startedAt)
  const grouped = measureGroupAvailability(groups, series, startedAt, endedAt)

  const violations: string[] = []
  for (const [index, attempt] of attempts.entries()) {
    const fault = request.faults[index] ?? null
    for (const sentence of [...findQuorumLosses(attempt, groups, series), ...attemptViolations(attempt, fault)])
      violations.push(fault === null ? sentence : `with ${describeRehearsalFault(fault)}: ${sentence}`)
  }
  if (stopReason !== null) violations.push(stopReason)
  for (const { host } of powerLossTests.filter(({ recoverySeconds }) => recoverySeconds === null))
    violations.push(`the lab did not fully recover after ${host} was killed and powered on again`)
  violations.push(...steps.violations)
  for (const { id, fewest, needs } of grouped) {
    if (injected.length === 0 && fewest < needs && !request.acceptOutage.includes(id))
      violations.push(`${id} dropped to ${fewest}, below its minimum of ${needs}`)
  }
  if (!injected.some(({ fault }) => partitionFaults.includes(fault.name)))
    violations.push(...findSplitBrains(sampled.agreementHistories, startedAt, endedAt))

  const image = request.realNodes?.image
  const failingItems = { ...request.uninstallableItems, ...observations.failingItems }
  const untestedChanges = findUntestedChanges(request, failingItems)
  return {
    format: 1,
    lab: request.after.lab,
    base: request.base,
    commit: request.commit,
    machines: {
      nodes: request.topology.nodes.length,
      guests: request.topology.guests.length + (request.topology.containers?.length ?? 0),
    },
    ...(image !== undefined && { nodeImage: { path: image.folder, version: image.version } }),
    well: violations.length === 0,
    violations,
    ...(observations.cpuStarvation !== null && { busy: observations.cpuStarvation }),
    standIns: listRehearsalTestDoubles(request),
    ...(untestedChanges !== null && { untestedChanges }),
    notRehearsed: [
      ...describeOmittedParts(request, failingItems),
      ...listWhatRehearsalDidNotTest(request, groups, sampled, startedAt, isFirstDeployment, linkShapingErrors),
      ...describeShortenedSoaks(attempts.flatMap(({ result }) => result.shortened?.steps ?? [])),
    ],
    seconds,
    deployment: { exit: outcome?.exit ?? 4, digest: outcome?.rollout ?? null, failure: outcome?.failure ?? null },
    hosts: last.fileStates,
    steps: steps.steps,
    groups: grouped,
    offers: measureClientServiceAvailability(series, startedAt, endedAt).filter(({ asked, lost }) => asked > lost),
    faults: measureFaults({ ...observations, sampled }, request.topology),
  }
}

/**
 * Describes the steps whose soak (the health watch after a change) was shortened because another host ran the same step
 * in full.
 */
function describeShortenedSoaks(steps: readonly number[]): readonly string[] {
  if (steps.length === 0) return []
  const ids = unique(steps).toSorted((a, b) => a - b)
  return [
    `the full waiting time after ${inflect(steps, 'step')} ${ids.join(', ')}: another host runs the same step with the full wait, so the rollout continued early while the units were monitored`,
  ]
}

/**
 * If the base revision lacks the sampled target, drops the samples before the first success. A target cannot be down
 * before it exists.
 */
function trimUntilFirstSuccess(series: SampleSeries, before: LabRendering): SampleSeries {
  const members = Object.values(before.hosts).flatMap((bundle) => bundle.groups.flatMap((group) => group.members))
  const isOld = members.some(({ id, provides }) => id === series.id || provides.includes(series.id))
  const firstSuccess = series.samples.findIndex(({ isUp }) => isUp)
  if (series.kind === 'offer' || isOld || firstSuccess === -1) return series
  return { ...series, samples: series.samples.slice(firstSuccess) }
}

function listStepWindows({ rollout, times }: RehearsalRolloutResult): readonly StepWindow[] {
  const started = (rollout?.waves.flat() ?? []).filter(({ id }) => times.has(id))
  return started.map((step) => ({ step, ...times.get(step.id)! }))
}

/**
 * Describes the voters that lost quorum while the link between two nodes was broken. A node with HA is reset after one
 * minute without quorum. Voters that a rollout step interrupts are skipped, because they are expected to be down.
 */
function findQuorumLosses(attempt: RolloutAttempt, groups: readonly Group[], all: readonly SampleSeries[]): string[] {
  const { injectedFault: injected, rollout } = attempt.result
  if (injected === null || !isNetworkLinkFault(injected.fault.name)) return []
  const interrupted = new Set(rollout?.waves.flat().flatMap(({ interrupts }) => interrupts))
  const losses: string[] = []
  for (const { id } of groups.filter(({ kind }) => kind === 'quorum').flatMap(({ members }) => members)) {
    const series = all.find((candidate) => candidate.kind === 'member' && candidate.id === id)
    if (series === undefined || interrupted.has(id)) continue
    const seconds = longestGapSeconds(findAvailabilityGaps(series, injected.at, attempt.checkedAt))
    if (seconds >= minReportedOutageSeconds) losses.push(`${id} had no quorum for ${formatOutageSeconds(seconds)} s`)
  }
  return losses
}

/** Lists the ways in which a rollout did not end as expected. */
function attemptViolations(attempt: RolloutAttempt, fault: RehearsalFault | null): readonly string[] {
  const { result, healthProblem, fileStates } = attempt
  const { outcome, recovery, injectedFault: injected, faultError } = result
  const hasSucceeded = outcome?.exit === 0
  const found: string[] = []
  if (!hasSucceeded && injected === null) found.push(describeFailedRollout(result))
  if (faultError !== null) found.push(faultError)
  found.push(...(result.shortened?.problems ?? []))
  if (outcome?.exit === 3) found.push(...rollbackViolations(result))
  if (fault?.name === 'config-refused' && faultError === null && hasSucceeded)
    found.push(`${injected?.unit} rejected its configuration, but the rollout continued`)
  if (fault !== null && injected === null)
    found.push('the fault was not injected, because the rollout has no such step or phase')
  if (injected !== null && recovery?.exit !== 0)
    found.push(`the deployment after the fault failed: ${explainFailedRun(recovery)}`)
  if (healthProblem !== null) found.push(`the lab is not healthy after the rollout: ${healthProblem}`)
  for (const [host, state] of Object.entries(fileStates)) {
    const isExpected = state === 'new' || state === 'unchanged' || (state === 'old' && !hasSucceeded)
    if (!isExpected) found.push(`${host} is only partly deployed: ${state}`)
  }
  return found
}

function describeFailedRollout({ outcome, failedParts = [] }: RehearsalRolloutResult): string {
  const items = unique(failedParts.filter(isCustomPart))
  const failure = `the rollout failed: ${explainFailedRun(outcome)}`
  if (items.length === 0) return failure

  // The hint comes first, because a long failure is truncated.
  const hint = `rehearsal hosts have no internet, so ${items.join(', ')} cannot pass here if a download or a container is needed`
  return `${hint}; ${failure}`
}

/** Checks a rollout that reported a complete rollback. */
function rollbackViolations({ injectedFault, stateAfterFault }: RehearsalRolloutResult): readonly string[] {
  if (stateAfterFault === null) return []
  const { fileStates, unit } = stateAfterFault
  const found: string[] = []
  for (const [host, state] of Object.entries(fileStates))
    if (state !== 'old' && state !== 'unchanged') found.push(`${host} was not completely rolled back: ${state}`)
  if (unit?.before === 'active' && unit.after !== 'active')
    found.push(`everything was rolled back, but ${injectedFault?.unit} is ${unit.after}`)
  return found
}

function measureFaults(observations: RehearsalObservations, { guests }: TwinTopology): readonly MeasuredFault[] {
  const periods: (FaultPeriod & { host: string })[] = []
  for (const { result, checkedAt: to, healthProblem } of observations.attempts) {
    if (result.injectedFault === null) continue
    const { fault, host, at: from } = result.injectedFault
    const wholeAfterSeconds = healthProblem === null ? (to - result.endedAt) / 1000 : null
    const rollout = fault.step === 0 ? null : describeRolloutEnd(result)
    periods.push({ name: fault.name, host, when: describeFaultTiming(fault), rollout, from, to, wholeAfterSeconds })
  }
  for (const { host, at: from, until: to, recoverySeconds: wholeAfterSeconds } of observations.powerLossTests)
    periods.push({ name: 'node-killed', host, when: 'after the rollout', rollout: null, from, to, wholeAfterSeconds })
  return periods.map((period) => {
    const affected = [period.host, ...guests.filter(({ node }) => node === period.host).map(({ name }) => name)]
    return measureInjectedFaultImpact(period, observations.groups, observations.sampled.series, affected)
  })
}

/** Describes the outcome of a rollout that was hit by a fault. */
function describeRolloutEnd({ outcome, injectedFault: injected, stateAfterFault }: RehearsalRolloutResult): string {
  if (outcome === null) return 'the deployment ended without a result'
  if (outcome.exit !== 0)
    return `failed with exit code ${outcome.exit}: ${outcome.failure?.what ?? 'no reason was given'}`
  if (!stateAfterFault?.unit || stateAfterFault.unit.after === 'active') return 'succeeded'
  return `succeeded without noticing that ${injected?.unit} on ${injected?.host} is ${stateAfterFault.unit.after}`
}
