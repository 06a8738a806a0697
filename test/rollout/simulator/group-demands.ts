/** Computes which members are present at an instant of a rollout, and what a group needs at that instant. */
import type { Group, Id } from '../../../renderers/renderer.ts'
import type { SimulatorFacts } from './facts.ts'
import type { GroupPair, SimulatorJob } from './job.ts'

/** One requirement on a group: the votes that are present (for a pool, the members), and how many are needed. */
export interface SimulatedDemand {
  readonly standing: ReadonlyMap<Id, number>
  readonly needs: number
}

/** `done` has the finished jobs and `active` the running ones. */
export interface RolloutInstant {
  readonly done: ReadonlySet<SimulatorJob>
  readonly active: readonly SimulatorJob[]
}

/**
 * Returns the demands that must all hold. A group has its old definition until the first job that creates one of its
 * members starts, and its new definition once the last such job ends.
 * In between, each voter of a quorum follows whichever definition it has, so both must hold. A pool must keep the
 * smaller minimum. If it shrinks or is a network, that holds only once something has changed or a member is leaving. A new member does not
 * count until the whole group is in place, because it is not checked before then. A service without a present member
 * needs none.
 */
export function groupDemandsAtInstant(
  facts: SimulatorFacts,
  group: GroupPair,
  instant: RolloutInstant,
): readonly SimulatedDemand[] {
  const demands = listDemands(facts, group, instant)
  if (!isService(group)) return demands
  return demands.map((demand) => (demand.standing.size === 0 ? { ...demand, needs: 0 } : demand))
}

function listDemands(
  facts: SimulatorFacts,
  group: GroupPair,
  { done, active }: RolloutInstant,
): readonly SimulatedDemand[] {
  const own = groupJobs(facts, group)
  const finished = own.filter((job) => done.has(job)).length
  const running = own.filter((job) => active.includes(job))
  const old = lowerMinimumAtOnce(group, buildDemand(facts, group.before, group.kind, done))
  if (finished === 0 && running.length === 0) return [old]
  const all = buildDemand(facts, group.after, group.kind, done)
  if (finished === own.length) return [all]
  const previousIds = new Set(group.before?.members.map(({ id }) => id))
  const next = { ...all, standing: new Map([...all.standing].filter(([id]) => previousIds.has(id))) }
  if (group.kind === 'quorum') return [old, next]
  const leaves = running.some((job) => job.own.some((id) => group.ids.has(id) && isLeaving(facts, id)))
  const needs = finished === 0 && !leaves ? old.needs : Math.min(old.needs, next.needs)
  return [{ standing: new Map([...next.standing, ...old.standing]), needs }]
}

function isService({ kind, before }: GroupPair): boolean {
  const provided = before?.members.flatMap(({ provides }) => provides) ?? []
  return kind === 'pool' && before?.external === undefined && provided.every((id) => id.startsWith('unit:'))
}

function lowerMinimumAtOnce(group: GroupPair, old: SimulatedDemand): SimulatedDemand {
  const { after, ids } = group
  const keepsItsMembers = isService(group) && after?.members.length === ids.size
  return keepsItsMembers ? { ...old, needs: Math.min(old.needs, after.minimum) } : old
}

function groupJobs({ jobs }: SimulatorFacts, { ids }: GroupPair): readonly SimulatorJob[] {
  return jobs.filter((job) => job.own.some((id) => ids.has(id)))
}

function buildDemand(
  facts: SimulatorFacts,
  group: Group | undefined,
  kind: GroupPair['kind'],
  done: ReadonlySet<SimulatorJob>,
): SimulatedDemand {
  const members = group?.members.filter(({ id }) => isMemberPresent(facts, id, done)) ?? []
  const standing = new Map(members.map(({ id, votes }) => [id, kind === 'quorum' ? votes : 1]))
  return { standing, needs: group?.minimum ?? 0 }
}

function isLeaving(facts: SimulatorFacts, id: Id): boolean {
  return facts.isIn('before', id) && !facts.isIn('after', id)
}

/**
 * A new member is present once all jobs that create it are done. A leaving member is present until the first of its
 * jobs is done.
 */
export function isMemberPresent(facts: SimulatorFacts, id: Id, done: ReadonlySet<SimulatorJob>): boolean {
  if (facts.gone.has(id)) return false
  const [was, willBe] = [facts.isIn('before', id), facts.isIn('after', id)]
  if (was && willBe) return true
  const own = facts.jobs.filter((job) => job.own.includes(id))
  if (own.length === 0) return false
  return was ? !own.some((job) => done.has(job)) : willBe && own.every((job) => done.has(job))
}

export function availableWeight({ standing }: SimulatedDemand, down: ReadonlySet<Id>): number {
  let sum = 0
  for (const [id, weight] of standing) if (!down.has(id)) sum += weight
  return sum
}

/**
 * Whether the job's safety depends on the group. It does if the job creates, interrupts or weakens a member, or if a
 * member is the fallback for something that the job interrupts.
 */
export function jobReliesOnGroup(job: SimulatorJob, { ids }: GroupPair): boolean {
  return [...ids].some((id) => job.weak.has(id) || job.leans.has(id)) || job.own.some((id) => ids.has(id))
}
