/** Checks that a plan breaks no more ordering rules than necessary, and that a refusal was necessary. */
import { createCellLookup, type SimulatorFacts } from './facts.ts'
import type { SimulatorJob } from './job.ts'
import { type JobOrderRules, deriveOrderRules, type OrderStrictness } from './order.ts'
import type { SimulatedRun } from './run.ts'
import { findSafeJobOrder, maxSearchedJobs } from './search.ts'
import type { JobConflictTest } from './wave-packing.ts'

/** A rule may be broken only if no safe order keeps it. That can be verified only for a small number of jobs. */
export function findOrderViolations(
  facts: SimulatorFacts,
  run: SimulatedRun,
  conflicts: JobConflictTest,
): readonly string[] {
  const rules = deriveOrderRules(facts)
  const waveByJob = new Map(run.waves.flatMap((wave, index) => wave.map(({ job }) => [job, index] as const)))
  const pairs = facts.jobs.flatMap((a) => facts.jobs.map((b) => [a, b] as const)).filter(([a, b]) => a !== b)
  const wave = (job: SimulatorJob) => waveByJob.get(job) ?? 0
  const cells = createCellLookup(facts)
  const inverted = pairs.filter(([a, b]) => {
    if (rules.costOf(a) >= rules.costOf(b) || wave(b) >= wave(a) || cells(a.hosts[0] ?? '') !== cells(b.hosts[0] ?? ''))
      return false
    return !rules.isBlocked(a, new Set(facts.jobs.filter((job) => wave(job) >= wave(b))))
  })
  const unfollowed = pairs.filter(([a, b]) => rules.shouldFollow(b).includes(a) && wave(b) < wave(a) && conflicts(a, b))
  const text = ([a, b]: readonly [SimulatorJob, SimulatorJob]) => `${b.key} comes before ${a.key}`
  return [
    ...pairs
      .filter(([a, b]) => rules.standsOn(b).includes(a) && wave(b) <= wave(a))
      .map((pair) => `${text(pair)}, on which it stands`),
    ...avoidableViolations(
      facts,
      rules,
      'layers',
      inverted.map((pair) => `${text(pair)}, which is cheaper to lose`),
    ),
    ...avoidableViolations(
      facts,
      rules,
      'full',
      unfollowed.map((pair) => `${text(pair)}, against the order inside the part`),
    ),
  ]
}

function avoidableViolations(
  facts: SimulatorFacts,
  rules: JobOrderRules,
  strictness: OrderStrictness,
  broken: readonly string[],
): readonly string[] {
  if (broken.length === 0 || facts.jobs.length > maxSearchedJobs) return []
  const order = findSafeJobOrder(facts, rules, strictness)
  return order === null
    ? []
    : broken.map((violation) => `${violation}; safe would be ${order.map(({ key }) => key).join(', ')}`)
}

/**
 * Reports a safe order for a refused plan, if one exists. Also returns nothing if there are too many jobs to try every
 * order.
 */
export function findNeedlessRefusal(facts: SimulatorFacts): readonly string[] {
  if (facts.jobs.length > maxSearchedJobs) return []
  const order = findSafeJobOrder(facts, deriveOrderRules(facts), 'physical')
  return order === null ? [] : [`it is refused, but safe would be ${order.map(({ key }) => key).join(', ')}`]
}
