/** The worst-case cost of a job, and which jobs on one host may be merged. */
import type { Id } from '../../../renderers/renderer.ts'
import type { SimulatorFacts } from './facts.ts'
import type { GroupPair, SimulatorJob } from './job.ts'

/** Whether the job affects no network, SSH access or quorum. */
function isLowRisk({ layer }: SimulatorJob): boolean {
  return layer > 0 && layer < 4
}

const nonDisruptiveCache = new WeakMap<SimulatorJob, boolean>()

/** Whether the job interrupts no existing member, and no member that another job adds. */
export function isNonDisruptiveJob(facts: SimulatorFacts, job: SimulatorJob): boolean {
  const cached = nonDisruptiveCache.get(job) ?? interruptsOnlyOwnNewMembers(facts, job)
  nonDisruptiveCache.set(job, cached)
  return cached
}

function interruptsOnlyOwnNewMembers(facts: SimulatorFacts, job: SimulatorJob): boolean {
  const interrupted = facts.members.filter(({ id }) => job.away.has(id))
  const explained = new Set(interrupted.flatMap(({ id, provides }) => [id, ...provides]))
  const isAddedByJob = (id: Id) => job.own.includes(id) && !facts.isIn('before', id)
  return interrupted.every(({ id }) => isAddedByJob(id)) && [...job.away].every((id) => explained.has(id))
}

/**
 * Returns the cost on the scale of layers. Non-disruptive jobs come before all disruptive ones, and new voters come
 * before new pool members.
 */
export function jobCost(facts: SimulatorFacts, job: SimulatorJob): number {
  if (!isLowRisk(job) || !isNonDisruptiveJob(facts, job)) return job.layer
  return joinedGroupKind(facts, job) === 'pool' ? 0.9 : 0.1
}

/** Whether none of the group's members existed before. */
export function isBrandNewGroup(facts: SimulatorFacts, { before }: GroupPair): boolean {
  return before === undefined || before.members.every(({ id }) => !facts.isIn('before', id))
}

/** Returns the kind of the new groups that a job adds members to, or null if there are none. */
export function joinedGroupKind(facts: SimulatorFacts, job: SimulatorJob): GroupPair['kind'] | null {
  const groups = facts.groups.filter(
    (group) => group.after !== undefined && isBrandNewGroup(facts, group) && job.own.some((id) => group.ids.has(id)),
  )
  if (groups.length === 0) return null
  return groups.some(({ kind }) => kind === 'quorum') ? 'quorum' : 'pool'
}

/** Two jobs may be merged if they are low-risk, are on the same host, and interrupt either the same members or none. */
export function canMergeJobs(facts: SimulatorFacts, a: SimulatorJob, b: SimulatorJob): boolean {
  const isPlain = (job: SimulatorJob) => !job.isWide && job.move === null && job.hosts.length === 1 && isLowRisk(job)
  if (!isPlain(a) || !isPlain(b) || a.hosts[0] !== b.hosts[0]) return false
  if (isNonDisruptiveJob(facts, a) || isNonDisruptiveJob(facts, b))
    return isNonDisruptiveJob(facts, a) && isNonDisruptiveJob(facts, b)
  return a.layer === b.layer && a.away.size === b.away.size && [...a.away].every((id) => b.away.has(id))
}
