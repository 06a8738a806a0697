/** Computes how many votes or members each group has left during a failure. */
import type { Group, Id } from '../../../renderers/renderer.ts'
import { groupByKey, sumBy } from '../../../renderers/shared/collections.ts'

export interface GroupCapacityAfterFailure {
  /** For example "corosync", or "guest@web1" for a guest whose workload is unknown to the lab. */
  readonly group: Id
  readonly kind: Group['kind']
  /** Counted in votes for a quorum and in members for a pool. */
  readonly before: number
  readonly left: number
  readonly needs: number
  /** `left` minus `needs`. The group has failed if this is negative. */
  readonly margin: number
  /**
   * What is left after other nodes have started the failed node's guests, which takes minutes. Absent if failover
   * changes nothing.
   */
  readonly later?: number
}

/**
 * Returns the capacity of each group that loses a member, in group order. `downAfterFailover` is what is still down after failover.
 */
export type RemainingGroupCapacityCalculator = (
  down: ReadonlySet<Id>,
  downAfterFailover?: ReadonlySet<Id>,
) => readonly { readonly group: Group; readonly capacity: GroupCapacityAfterFailure }[]

/**
 * Indexes the groups once, so that the cost of each call depends on how much is down and not on the size of the lab.
 */
export function createGroupCapacityCalculator(groups: readonly Group[]): RemainingGroupCapacityCalculator {
  const totals = groups.map(({ kind, members }) => sumBy(members, (member) => memberWeight(kind, member)))
  const weights = groups.flatMap(({ kind, members }, place) =>
    members.map((member) => ({ id: member.id, place, weight: memberWeight(kind, member) })),
  )
  const byMember = groupByKey(weights, ({ id }) => id)
  const lossesByGroup = (downIds: ReadonlySet<Id>): ReadonlyMap<number, number> => {
    const lost = new Map<number, number>()
    for (const id of downIds) {
      for (const { place, weight } of byMember.get(id) ?? []) lost.set(place, (lost.get(place) ?? 0) + weight)
    }
    return lost
  }
  return (down, downAfterFailover = down) => {
    const lost = lossesByGroup(down)
    const lostAfterFailover = downAfterFailover === down ? lost : lossesByGroup(downAfterFailover)
    const affected = [...lost.keys()].toSorted((a, b) => a - b)
    return affected.map((place) => {
      const [group, before] = [groups[place]!, totals[place]!]
      return {
        group,
        capacity: remainingCapacity(group, before, lost.get(place) ?? 0, lostAfterFailover.get(place) ?? 0),
      }
    })
  }
}

function memberWeight(kind: Group['kind'], { votes }: Group['members'][number]): number {
  return kind === 'quorum' ? votes : 1
}

function remainingCapacity(
  { id, kind, minimum }: Group,
  before: number,
  lost: number,
  lostAfterFailover: number,
): GroupCapacityAfterFailure {
  const [left, needs] = [before - lost, effectiveMinimum(minimum)]
  const changed = lostAfterFailover === lost ? {} : { later: before - lostAfterFailover }
  return { group: id, kind, before, left, needs, margin: left - needs, ...changed }
}

/**
 * For failure analysis, a pool needs at least one member. This holds even if the pool's minimum is 0, which lets a
 * rollout briefly interrupt its only member.
 */
function effectiveMinimum(minimum: number): number {
  return Math.max(1, minimum)
}

/** Whether the group keeps its minimum while the ids in `down` are unavailable. */
export function hasGroupMinimumAvailable({ kind, minimum, members }: Group, down: ReadonlySet<Id>): boolean {
  const left = sumBy(members, (member) => (down.has(member.id) ? 0 : memberWeight(kind, member)))
  return left >= effectiveMinimum(minimum)
}

/** Whether the group fails at first but recovers once guests have been started on other nodes. */
export function doesGroupRecoverAfterFailover({ margin, later, needs }: GroupCapacityAfterFailure): boolean {
  return margin < 0 && later !== undefined && later >= needs
}
