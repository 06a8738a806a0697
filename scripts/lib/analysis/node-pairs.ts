/** Selects the pairs of nodes whose simultaneous failure is analyzed. */
import { compareStringsByCodeUnit, groupByKey } from '../../../renderers/shared/collections.ts'
import type { FailureImpact } from './failure-impact.ts'

/** Above this many nodes there are too many pairs to compute or to read. */
export const maxNodesForFullPairFailureAnalysis = 64

/**
 * Returns all pairs of nodes if there are at most `maxNodes` nodes. In a larger lab, returns a pair only if:
 * - the two nodes together take a group below its minimum, or
 * - one node is the failover target of the other.
 * A group that one node takes down alone is already reported for that node. `nodes` must be sorted. `singleImpacts` has
 * the impact of each node failing alone.
 */
export function selectNodePairsForFailureAnalysis(
  nodes: readonly string[],
  singleImpacts: readonly FailureImpact[],
  maxNodes = maxNodesForFullPairFailureAnalysis,
): readonly (readonly [string, string])[] {
  if (nodes.length <= maxNodes) {
    return nodes.flatMap((name, index) => nodes.slice(index + 1).map((other) => [name, other] as const))
  }
  const found = new Map<string, readonly [string, string]>()
  const add = (one: string, other: string) => {
    const [first, second] = compareStringsByCodeUnit(one, other) < 0 ? [one, other] : [other, one]
    found.set(`${first} ${second}`, [first, second])
  }
  for (const losses of lossesByGroup(singleImpacts).values()) {
    for (const [index, { node, lostCapacity, spareCapacity }] of losses.entries()) {
      // The list is sorted, so stop at the first node whose loss is too small.
      for (
        let next = index + 1;
        next < losses.length && lostCapacity + losses[next]!.lostCapacity > spareCapacity;
        next += 1
      ) {
        add(node, losses[next]!.node)
      }
    }
  }
  for (const { hosts, restarts } of singleImpacts) {
    for (const { to } of restarts) if (to !== null) add(hosts[0]!, to)
  }
  return [...found].toSorted(([a], [b]) => compareStringsByCodeUnit(a, b)).map(([, pair]) => pair)
}

interface NodeLoss {
  readonly node: string
  readonly lostCapacity: number
  /** How many votes or members the group can lose. */
  readonly spareCapacity: number
}

/** For each group, the nodes whose failure reduces it without taking it down, largest loss first. */
function lossesByGroup(singleImpacts: readonly FailureImpact[]): ReadonlyMap<string, readonly NodeLoss[]> {
  const losses = singleImpacts.flatMap(({ hosts, groups }) =>
    groups.flatMap(({ group, before, left, needs, margin }) =>
      margin < 0 ? [] : [{ group, node: hosts[0]!, lostCapacity: before - left, spareCapacity: before - needs }],
    ),
  )
  const all = [...groupByKey(losses, ({ group }) => group)]
  return new Map(
    all.map(([group, groupLosses]) => [group, groupLosses.toSorted((a, b) => b.lostCapacity - a.lostCapacity)]),
  )
}
