/** Computes how many more hosts could fail during a step without taking a group down. */
import type { Id } from '../../../../renderers/renderer.ts'
import type { PlannerModel } from '../planner-model.ts'
import { unique, sumBy } from '../../../../renderers/shared/collections.ts'
import { indexIdsLostWithEachHost, extractHostFromMemberId } from './interruption.ts'

/**
 * The maximum number of host failures to simulate, summed over all combinations of the same size. Above this limit, the
 * margin is estimated by adding up the largest single-host losses. Every single-host failure is always simulated, so
 * the result still shows exactly whether a step has any margin.
 */
const maxSimulatedFailures = 1500

/** Returns what is left of a group during a step, and how many more host failures it tolerates. */
export type FailureMarginCalculator = (
  available: ReadonlyMap<Id, number>,
  needs: number,
) => { readonly during: number; readonly margin: number }

/**
 * Returns a calculator for each set of ids that a step interrupts. Any host that is up may fail, with everything that
 * runs or depends on it. A margin of −1 means that the step alone takes the group below its minimum.
 */
export function createFailureMarginCalculator(
  model: PlannerModel,
  lost: readonly string[],
): (down: ReadonlySet<Id>) => FailureMarginCalculator {
  const names = model.members.flatMap((member) => [member.host, ...member.needs.flat().map(extractHostFromMemberId)])
  const hosts = unique(names).filter((host) => host !== '' && !lost.includes(host))
  const losses = indexIdsLostWithEachHost(model.members)
  const hostsAffectingId = new Map<Id, string[]>()
  for (const host of hosts) {
    for (const id of model.interruption(losses.get(host) ?? [], 'degraded')) {
      const cached = hostsAffectingId.get(id)
      if (cached === undefined) hostsAffectingId.set(id, [host])
      else cached.push(host)
    }
  }
  return (down) => {
    const cache = new Map<string, ReadonlySet<Id>>()
    const downWithout = (failedHosts: readonly string[]) => {
      const key = failedHosts.join(' ')
      const cached =
        cache.get(key) ?? model.interruption([...down, ...failedHosts.flatMap((host) => [...(losses.get(host) ?? [])])])
      cache.set(key, cached)
      return cached
    }
    return (available, needs) => {
      const remaining = (failedHosts: readonly string[]) => sumAvailable(available, downWithout(failedHosts))
      const during = sumAvailable(available, down)
      if (during < needs) return { during, margin: -1 }
      const up = [...available.keys()].filter((id) => !down.has(id))
      const relevant = unique(up.flatMap((id) => hostsAffectingId.get(id) ?? []))
      if (remaining(relevant) >= needs) return { during, margin: relevant.length }
      const singleLosses = relevant.map((host) => during - remaining([host])).toSorted((a, b) => b - a)
      const isFatal = (count: number) => {
        if (count > 1 && count * binomial(relevant.length, count) <= maxSimulatedFailures)
          return subsets(relevant, count).some((failedHosts) => remaining(failedHosts) < needs)
        return during - sumBy(singleLosses.slice(0, count), (value) => value) < needs
      }
      const fatalCount = Array.from(relevant, (_, index) => index + 1).find(isFatal)
      return { during, margin: (fatalCount ?? relevant.length) - 1 }
    }
  }
}

function sumAvailable(available: ReadonlyMap<Id, number>, down: ReadonlySet<Id>): number {
  return sumBy([...available], ([id, weight]) => (down.has(id) ? 0 : weight))
}

function binomial(size: number, count: number): number {
  let product = 1
  for (let index = 0; index < count; index += 1) product *= (size - index) / (index + 1)
  return product
}

function subsets<T>(items: readonly T[], count: number): readonly (readonly T[])[] {
  if (count === 0) return [[]]
  if (count > items.length) return []
  return items.flatMap((item, index) => subsets(items.slice(index + 1), count - 1).map((rest) => [item, ...rest]))
}
