/** Finds the members whose interruption causes a failover, such as the master of a virtual router. */
import type { Group, Id } from '../../../../renderers/renderer.ts'
import type { PlannerModel } from '../planner-model.ts'

/**
 * Maps each master to its group. The master is the last member of a pool with a minimum of 1, not counting members on
 * lost hosts. Steps that interrupt the master or its network come after steps that interrupt the other members.
 */
export function findFailoverGroupMasters(model: PlannerModel): ReadonlyMap<Id, Group> {
  const pools = [...model.before.groups.values()].filter(
    ({ kind, minimum, members }) => kind === 'pool' && minimum === 1 && members.length > 1,
  )
  return new Map(
    pools.flatMap((group) => {
      const last = group.members.findLast(({ id }) => !model.lostIds.has(id))
      return last === undefined ? [] : [[last.id, group] as const]
    }),
  )
}
