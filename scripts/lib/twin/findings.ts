/** Everything that a rehearsal saw → its report. Pure. */
import type { Group } from '../../../renderers/renderer.ts'
import type { Killed, Struck } from './faults/damage.ts'
import { faultText, faultTime, type Fault } from './faults/fault.ts'
import { notRehearsed, standIns } from './limits.ts'
import {
  behindOffers,
  doubleOwners,
  faultOf,
  measuredGroups,
  measuredOffers,
  measuredSteps,
  windowsIn,
  type MeasuredFault,
  type MeasuredGroup,
  type RehearsalReport,
} from './report.ts'
import type { RehearsalRequest } from './request.ts'
import type { Left, Rolled } from './rolled.ts'
import type { Round, Rounds } from './rounds.ts'
import type { Sampled } from './sampling/sample-addresses-and-groups.ts'
import type { Series } from './sampling/series.ts'
import { withoutQuorum } from './sampling/without-quorum.ts'
import type { Wiring } from './machines/wiring.ts'

export interface Seen extends Rounds {
  readonly killed: readonly Killed[]
  readonly sampled: Sampled
  readonly groups: readonly Group[]
  /** By node, why its line is not as slow and lossy as the lab says. */
  readonly refusedLines: ReadonlyMap<string, string>
  /** What had to wait for a processor; null where nothing did. */
  readonly busy: string | null
  /** Nothing ran before. */
  readonly isBare: boolean
  readonly seconds: RehearsalReport['seconds']
}

/** Faults in which two owners are what the network makes of it, and no mistake. */
const partitions: readonly string[] = ['wan-cut', 'node-frozen']

export function reportOf(request: RehearsalRequest, seen: Seen): RehearsalReport {
  const { rounds, stopped, groups, seconds, isBare, killed, refusedLines } = seen
  const sampled = { ...seen.sampled, series: seen.sampled.series.map((each) => sinceItCame(each, request.before)) }
  const [first, last] = [rounds[0], rounds.at(-1)]
  if (first === undefined || last === undefined) throw new Error('a rehearsal has at least one rollout')
  const { began, rollout, times } = first.rolled
  const { ended, outcome } = last.rolled
  const struck = rounds.flatMap(({ rolled }) => rolled.struck ?? [])
  // What a fault takes away is not the steps' doing.
  const windows = rollout === null || struck.length > 0 ? [] : windowsIn(rollout, times)
  const steps = measuredSteps(windows, sampled.series, behindOffers(groups, request.wiring.visitors), began)
  const grouped = measuredGroups(groups, sampled.series, began, ended)
  const violations = [
    ...rounds.flatMap((round, index) =>
      endings(round, request.faults[index] ?? null, withoutQuorum(round, groups, sampled.series)),
    ),
    ...(stopped === null ? [] : [stopped]),
    ...killed
      .filter(({ wholeAfterSeconds }) => wholeAfterSeconds === null)
      .map(({ host }) => `not complete again after ${host} was killed and switched on`),
    ...steps.violations,
    ...(struck.length > 0 ? [] : tooFew(grouped.filter(({ id }) => !request.acceptOutage.includes(id)))),
    ...(struck.some(({ fault }) => partitions.includes(fault.name)) ? [] : doubleOwners(sampled.said, began, ended)),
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
    ...(seen.busy === null ? {} : { busy: seen.busy }),
    standIns: standIns(request),
    notRehearsed: [
      ...notRehearsed(request, groups, sampled, began, isBare, refusedLines),
      ...shorterSoaks(rounds.flatMap(({ rolled }) => rolled.shortened?.steps ?? [])),
    ],
    seconds,
    deployment: { exit: outcome?.exit ?? 4, digest: outcome?.rollout ?? null, failure: outcome?.failure ?? null },
    hosts: last.held,
    steps: steps.steps,
    groups: grouped,
    offers: measuredOffers(sampled.series, began, ended).filter(({ asked, lost }) => asked > lost),
    faults: faults({ ...seen, sampled }, request.wiring),
  }
}

/** Of steps that another host had been through before. */
function shorterSoaks(steps: readonly number[]): readonly string[] {
  if (steps.length === 0) return []
  const ids = [...new Set(steps)].toSorted((a, b) => a - b).join(', ')
  return [
    `the full wait after ${steps.length === 1 ? 'step' : 'steps'} ${ids}: it is left to another host with the same step, so the rollout went on sooner, and the units were watched meanwhile`,
  ]
}

/** What the base does not have cannot be away before it came. */
function sinceItCame(series: Series, before: RehearsalRequest['before']): Series {
  const members = Object.values(before.hosts).flatMap((bundle) => bundle.groups.flatMap((group) => group.members))
  const isOld = members.some(({ id, provides }) => id === series.id || provides.includes(series.id))
  const came = series.samples.findIndex(({ well }) => well)
  return series.kind === 'offer' || isOld || came === -1 ? series : { ...series, samples: series.samples.slice(came) }
}

/** Whether a rollout came to the end it should come to. */
function endings({ rolled, unwell, held }: Round, fault: Fault | null, lost: readonly string[]): readonly string[] {
  const { outcome, recovery, struck, missed, left } = rolled
  const of = (failure: string | undefined) => failure ?? 'the deployment ended without a result'
  const found = [
    ...lost,
    ...(outcome?.exit === 0 || struck !== null ? [] : [`the rollout failed: ${of(outcome?.failure?.what)}`]),
    ...(missed === null ? [] : [missed]),
    ...(rolled.shortened?.found ?? []),
    ...(outcome?.exit === 3 ? notBack(struck, left) : []),
    ...(fault?.name === 'config-refused' && missed === null && outcome?.exit === 0
      ? [`${struck?.unit} refused its configuration, and the rollout went on all the same`]
      : []),
    ...(fault === null || struck !== null ? [] : ['the fault did not happen: the rollout has no such step or phase']),
    ...(struck !== null && recovery?.exit !== 0
      ? [`the run after the fault failed: ${of(recovery?.failure?.what)}`]
      : []),
    ...(unwell === null ? [] : [`not complete afterwards: ${unwell}`]),
    ...Object.entries(held).flatMap(([host, is]) =>
      is === 'new' || is === 'unchanged' || (is === 'old' && outcome?.exit !== 0)
        ? []
        : [`${host} is left half-way: ${is}`],
    ),
  ]
  return fault === null ? found : found.map((sentence) => `with ${faultText(fault)}: ${sentence}`)
}

/** Of a rollout that says that everything was taken back. */
function notBack(struck: Struck | null, left: Left | null): readonly string[] {
  if (left === null) return []
  const hosts = Object.entries(left.held).filter(([, is]) => is !== 'old' && is !== 'unchanged')
  return [
    ...hosts.map(([host, is]) => `${host} was not taken back completely: ${is}`),
    ...(left.unit?.was === 'active' && left.unit.is !== 'active'
      ? [`everything was taken back, and ${struck?.unit} is ${left.unit.is}`]
      : []),
  ]
}

function tooFew(groups: readonly MeasuredGroup[]): readonly string[] {
  const below = groups.filter(({ fewest, needs }) => fewest < needs)
  return below.map(({ id, fewest, needs }) => `${id} fell to ${fewest}, and needs ${needs}`)
}

function faults({ rounds, killed, sampled, groups }: Seen, { guests }: Wiring): readonly MeasuredFault[] {
  const { series } = sampled
  const takenWith = (host: string) => [host, ...guests.filter(({ node }) => node === host).map(({ name }) => name)]
  const within = rounds.flatMap(({ rolled, whole, unwell }) => {
    const { struck, ended } = rolled
    if (struck === null) return []
    const { fault, host, at: from } = struck
    const wholeAfterSeconds = unwell === null ? (whole - ended) / 1000 : null
    const rollout = fault.step === 0 ? null : endOf(rolled)
    const found = { name: fault.name, host, when: faultTime(fault), rollout, from, to: whole, wholeAfterSeconds }
    return [faultOf(found, groups, series, takenWith(host))]
  })
  const after = killed.map(({ host, at: from, until: to, wholeAfterSeconds }) => {
    const found = { name: 'node-killed', host, when: 'after the rollout', rollout: null, from, to, wholeAfterSeconds }
    return faultOf(found, groups, series, takenWith(host))
  })
  return [...within, ...after]
}

/** How a rollout ended that a fault struck, in words. */
function endOf({ outcome, struck, left }: Rolled): string {
  if (outcome === null) return 'the deployment ended without a result'
  if (outcome.exit !== 0) return `ended with exit ${outcome.exit}: ${outcome.failure?.what ?? 'no reason was given'}`
  if (!left?.unit || left.unit.is === 'active') return 'succeeded'
  return `succeeded, and nothing in it noticed that ${struck?.unit} of ${struck?.host} is ${left.unit.is}`
}
