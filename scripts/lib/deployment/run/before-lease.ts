/** What can be told of a run before it takes the lease: all of one that only looks, or that finds everything up to date. */
import { planDeployment } from './plan-deployment.ts'
import type { Facts } from '../state/facts.ts'
import { withMadeKeys } from '../step/files/made-keys.ts'
import { unseenGuests } from '../guests/seen.ts'
import { lackingHosts } from './packages.ts'
import { behindOf, isHeld } from './record.ts'
import { pending } from './after-failure/finish-killed-run.ts'
import { findRepositoryChanges } from './repositories.ts'
import type { Run } from './run.ts'
import type { Course } from '../step/course.ts'
import { refuseIfCheckFails } from './preflight.ts'

/**
 * Null where something has to be written, or where another run may be at work: then only the lease makes what the hosts say something to build on.
 * Throws a FailureError where the run may not go on.
 */
export async function aheadOfLease(run: Run, facts: ReadonlyMap<string, Facts>): Promise<Course | null> {
  const all = [...facts.values()]
  const hasToCome =
    all.some(({ unmade }) => unmade === true) ||
    unseenGuests(facts, run.target).size > 0 ||
    findRepositoryChanges(facts, run).length > 0 ||
    lackingHosts(facts, run).length > 0
  if (run.apply && (!isQuiet(all) || hasToCome)) return null
  await refuseIfCheckFails('membership', { run, facts })
  const keyed = await withMadeKeys({ ...run, apply: false }, facts)
  if (run.apply && !all.every((fact) => isHeld(fact, keyed.target.hosts[fact.host]))) return null
  const course = await planDeployment(keyed, facts)
  const isThrough = course.rollout.waves.length === 0 && behindOf(course, facts).length === 0
  return run.apply && !isThrough ? null : course
}

/**
 * Nobody was at work while the hosts were asked: a run raises the fence on all of them before it writes, so one that came and went in between has left
 * different numbers.
 */
function isQuiet(facts: readonly Facts[]): boolean {
  const fences = new Set(facts.filter(({ unmade }) => unmade !== true).map(({ fence }) => fence))
  return fences.size <= 1 && facts.every(({ lease }) => lease === null) && pending(facts).length === 0
}
