/**
 * The members of a new group are deployed in parallel because nothing relies on them yet, except that the first voter
 * of a quorum goes alone.
 */
import type { Id } from '../../../../renderers/renderer.ts'
import { exclusiveMode, joinNewGroupLockMode, type StepLocks } from '../safety/claims.ts'
import type { DraftStep } from '../steps/draft.ts'
import { groupByKey } from '../../../../renderers/shared/collections.ts'
import { isNewAvailabilityGroup, type PlannerModel } from '../planner-model.ts'

/**
 * Makes the voters of a new quorum wait for the first one, which creates the cluster that the others join. `ordered`
 * has all steps.
 */
export function newQuorumOrderingLocks(
  model: PlannerModel,
  ordered: readonly DraftStep[],
): (draft: DraftStep) => StepLocks {
  const groups = [...model.after.groups.values()].filter(({ id }) => isNewAvailabilityGroup(model, id))
  const quorums = new Set(groups.flatMap(({ id, kind }) => (kind === 'quorum' ? [id] : [])))
  const memberships = groupByKey(
    groups.flatMap(({ id: group, members }) => members.map(({ id }) => ({ id, group }))),
    ({ id }) => id,
  )
  const stepGroups = ({ ownMembers }: DraftStep) =>
    new Set(ownMembers.flatMap((id) => (memberships.get(id) ?? []).map(({ group }) => group)))
  const first = new Map<Id, DraftStep>()
  for (const draft of ordered) for (const group of stepGroups(draft)) if (!first.has(group)) first.set(group, draft)
  const isFounder = (draft: DraftStep, group: Id) => quorums.has(group) && first.get(group) === draft
  return (draft) =>
    new Map(
      [...stepGroups(draft)].map((group) => [
        `group ${group}`,
        isFounder(draft, group) ? exclusiveMode : joinNewGroupLockMode,
      ]),
    )
}
