/** The rules for the order of jobs: dependencies, layers, and the order within a part. */
import { jobCost } from './cost.ts'
import type { SimulatorFacts } from './facts.ts'
import type { SimulatorJob } from './job.ts'

/**
 * physical: no job runs before its dependencies, and nothing is removed while it is in use.
 * layers: in addition, lower-risk parts go first, part by part.
 * full: in addition, the order within a part holds (new members first, then by the hosts that go last, the master, and
 * the order of the group).
 */
export type OrderStrictness = 'physical' | 'layers' | 'full'

export interface JobOrderRules {
  /** Whether a job may run next while the jobs in `open`, which include it, remain. */
  mayBeNext(job: SimulatorJob, open: ReadonlySet<SimulatorJob>, strictness: OrderStrictness): boolean
  /** Returns the jobs that must always come before `job`. */
  standsOn(job: SimulatorJob): readonly SimulatorJob[]
  /** Returns the jobs of the same part that should come before `job`. */
  shouldFollow(job: SimulatorJob): readonly SimulatorJob[]
  /** Returns the worst-case cost of the job's whole part. */
  costOf(job: SimulatorJob): number
  /** Whether the job's whole part is waiting for a job in `open`. */
  isBlocked(job: SimulatorJob, open: ReadonlySet<SimulatorJob>): boolean
}

interface JobClass {
  readonly part: string
  readonly leaves: boolean
  readonly layer: number
  readonly jobs: readonly SimulatorJob[]
}

export function deriveOrderRules(facts: SimulatorFacts): JobOrderRules {
  const classes = groupJobsByPart(facts)
  const classByJob = new Map(classes.flatMap((jobClass) => jobClass.jobs.map((job) => [job, jobClass] as const)))
  const after = new Map(
    classes.map((jobClass) => [jobClass, classes.filter((other) => waitsFor(facts, jobClass, other))]),
  )
  const prerequisites = new Map(
    facts.jobs.map((job) => [job, facts.jobs.filter((other) => mustComeAfter(facts, job, other))]),
  )
  const predecessors = new Map(
    facts.jobs.map((job) => [job, (classByJob.get(job)?.jobs ?? []).filter((other) => comesFirst(facts, other, job))]),
  )
  const isBlockedClass = (jobClass: JobClass, open: ReadonlySet<SimulatorJob>): boolean =>
    (after.get(jobClass) ?? []).some((other) => other.jobs.some((job) => open.has(job)))
  const isBlocked = (job: SimulatorJob, open: ReadonlySet<SimulatorJob>) =>
    isBlockedClass(classByJob.get(job) as JobClass, open)
  const standsOn = (job: SimulatorJob) => prerequisites.get(job) ?? []
  const shouldFollow = (job: SimulatorJob) => predecessors.get(job) ?? []
  return {
    standsOn,
    shouldFollow,
    costOf: (job) => (classByJob.get(job) as JobClass).layer,
    isBlocked,
    mayBeNext: (job, open, strictness) => {
      if (standsOn(job).some((other) => open.has(other))) return false
      if (strictness === 'physical') return true
      const own = classByJob.get(job) as JobClass
      if (isBlockedClass(own, open)) return false
      const left = classes.filter(
        (jobClass) => jobClass.jobs.some((one) => open.has(one)) && !isBlockedClass(jobClass, open),
      )
      if (left.some((jobClass) => jobClass.layer < own.layer)) return false
      return strictness === 'layers' || !shouldFollow(job).some((other) => open.has(other))
    },
  }
}

function groupJobsByPart(facts: SimulatorFacts): readonly JobClass[] {
  const { jobs } = facts
  const keys = [...new Set(jobs.map(({ part, kind }) => `${part} ${kind === 'removed'}`))]
  return keys.map((key) => {
    const own = jobs.filter(({ part, kind }) => `${part} ${kind === 'removed'}` === key)
    const layer = Math.max(...own.map((job) => jobCost(facts, job)))
    return { part: own[0]?.part ?? '', leaves: own[0]?.kind === 'removed', layer, jobs: own }
  })
}

function waitsFor(facts: SimulatorFacts, jobClass: JobClass, other: JobClass): boolean {
  if (jobClass === other) return false
  if (jobClass.leaves && !other.leaves && jobClass.part === other.part) return true
  return jobClass.jobs.some((job) => other.jobs.some((carrier) => mustComeAfter(facts, job, carrier)))
}

/** A new member comes before its users, and a removed member after them. A job does not depend on its own members. */
function mustComeAfter(facts: SimulatorFacts, job: SimulatorJob, other: SimulatorJob): boolean {
  if (job === other) return false
  if (job.kind === 'removed') return uses(facts, other, job)
  return other.kind !== 'removed' && uses(facts, job, other)
}

function uses(facts: SimulatorFacts, user: SimulatorJob, carrier: SimulatorJob): boolean {
  // A job that changes several hosts together may add a member on one of them.
  const addedOrRemoved = carrier.own.filter((id) => carrier.kind !== 'changed' || !facts.isIn('before', id))
  if (addedOrRemoved.length === 0) return false
  const carried = facts.fall(addedOrRemoved, true)
  return user.own.some((id) => carried.has(id) && !carrier.own.includes(id))
}

function comesFirst(facts: SimulatorFacts, a: SimulatorJob, b: SimulatorJob): boolean {
  if (a === b) return false
  if (a.kind !== b.kind) return a.kind === 'new'
  const isLast = (job: SimulatorJob) => job.hosts.some((host) => facts.last.includes(host))
  if (isLast(a) !== isLast(b)) return isLast(b)
  const [interruptsMasterA, interruptsMasterB] = [interruptsMaster(facts, a), interruptsMaster(facts, b)]
  if (interruptsMasterA !== interruptsMasterB) return interruptsMasterB
  return facts.groups.some((group) => {
    const ids = (group.after ?? group.before)?.members.map(({ id }) => id) ?? []
    const rank = (job: SimulatorJob) => ids.findIndex((id) => job.own.includes(id))
    return rank(a) >= 0 && rank(b) >= 0 && rank(a) < rank(b)
  })
}

/**
 * Whether the job interrupts the last member of a pool with a minimum of one, such as the master of a virtual router.
 */
function interruptsMaster(facts: SimulatorFacts, job: SimulatorJob): boolean {
  return facts.groups.some(({ kind, before }) => {
    if (kind !== 'pool' || before?.minimum !== 1 || before.members.length < 2) return false
    const master = before.members.findLast(({ id }) => !facts.gone.has(id))
    return master !== undefined && job.away.has(master.id)
  })
}
