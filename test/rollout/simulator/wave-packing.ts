/** Checks that conflicting steps never share a wave, and that no step could move to the previous wave. */
import type { Id } from '../../../renderers/renderer.ts'
import { createCellLookup, type SimulatorFacts } from './facts.ts'
import { joinedGroupKind, canMergeJobs, isNonDisruptiveJob, isBrandNewGroup } from './cost.ts'
import type { SimulatorJob } from './job.ts'
import type { SimulatedRun } from './run.ts'
import { jobReliesOnGroup } from './group-demands.ts'

export function findWavePackingErrors(run: SimulatedRun, conflicts: JobConflictTest): readonly string[] {
  return run.waves.flatMap((wave, index) =>
    wave.flatMap(({ step, job }) => [
      ...wave
        .filter((other) => other.step.id > step.id && conflicts(job, other.job))
        .map((other) => `steps ${step.id} and ${other.step.id} disturb each other`),
      ...(index > 0 && !run.waves[index - 1]?.some((other) => conflicts(job, other.job))
        ? [`step ${step.id} could come earlier`]
        : []),
    ]),
  )
}

/** Whether two jobs must not run at the same time. */
export type JobConflictTest = (a: SimulatorJob, b: SimulatorJob) => boolean

export function createJobConflictTest(facts: SimulatorFacts, run: SimulatedRun): JobConflictTest {
  const cache = new Map<SimulatorJob, Footprint>()
  const cachedFootprint = (job: SimulatorJob) => {
    const cached = cache.get(job) ?? jobFootprint(facts, cells, job)
    cache.set(job, cached)
    return cached
  }
  const cells = createCellLookup(facts)
  const inOrder = run.waves.flat().map(({ job }) => job)
  const newQuorums = facts.groups.filter((group) => group.kind === 'quorum' && isBrandNewGroup(facts, group))
  // The first voter creates the cluster that the others join.
  const founders = newQuorums.map(({ ids }) => inOrder.filter((job) => job.own.some((id) => ids.has(id))))
  const isFounding = (a: SimulatorJob, b: SimulatorJob) =>
    founders.some((voters) => voters.includes(a) && voters.includes(b) && (voters[0] === a || voters[0] === b))
  return (a, b) =>
    isFounding(a, b) || footprintsConflict(cachedFootprint(a), cachedFootprint(b), canMergeJobs(facts, a, b))
}

interface Footprint {
  readonly hosts: ReadonlySet<string>
  readonly groups: ReadonlySet<Id>
  readonly weak: ReadonlySet<Id>
  readonly own: ReadonlySet<Id>
  readonly carried: ReadonlySet<Id>
  readonly cells: ReadonlySet<string>
  /** Within a cell, only jobs of equal cost run at the same time. */
  readonly price: string
  readonly arrival: string | null
  readonly isRisky: boolean
}

function footprintsConflict(x: Footprint, y: Footprint, canMerge: boolean): boolean {
  const overlap = (left: ReadonlySet<string>, right: ReadonlySet<string>) => [...left].some((item) => right.has(item))
  if (!canMerge && (overlap(x.hosts, y.hosts) || overlap(x.groups, y.groups) || overlap(x.weak, y.weak))) return true
  const carries = (a: Footprint, b: Footprint) =>
    [...b.own].some((id) => a.carried.has(id) && !(canMerge && a.own.has(id)))
  if (carries(x, y) || carries(y, x)) return true
  if (!overlap(x.cells, y.cells)) return false
  const isMixed = x.arrival !== null && y.arrival !== null && x.arrival !== y.arrival
  return x.price !== y.price || x.isRisky || y.isRisky || isMixed
}

function jobFootprint(facts: SimulatorFacts, cells: (host: string) => string, job: SimulatorJob): Footprint {
  const interruptedHosts = facts.members.filter(({ id }) => job.away.has(id)).map(({ host }) => host)
  const hosts = new Set([...job.hosts, ...interruptedHosts])
  const relied = facts.groups.filter((group) => !isBrandNewGroup(facts, group))
  const all = relied.flatMap(({ before, after }) => [before, after]).filter((group) => group !== undefined)
  const guarded = all.filter(({ minimum }) => minimum > 0).flatMap(({ members }) => members.map(({ host }) => host))
  const groups = relied.filter((group) => {
    if (job.own.some((id) => group.ids.has(id))) return true
    const hasMinimum = (group.before?.minimum ?? 0) > 0 || (group.after?.minimum ?? 0) > 0
    return hasMinimum && jobReliesOnGroup(job, group)
  })
  return {
    hosts,
    groups: new Set(groups.map(({ id }) => id)),
    weak: new Set([...job.weak].filter((id) => facts.isIn('before', id))),
    own: new Set(job.own),
    carried: facts.fall(job.own, true),
    cells: new Set([...hosts].map(cells)),
    price: job.layer > 0 && job.layer < 4 && isNonDisruptiveJob(facts, job) ? 'nothing' : String(job.layer),
    arrival: joinedGroupKind(facts, job),
    isRisky: job.layer >= 4 && guarded.some((host) => hosts.has(host)),
  }
}
