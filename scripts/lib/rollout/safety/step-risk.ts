/** Ranks steps by the worst damage that they can cause. */
import type { DraftStep } from '../steps/draft.ts'
import { isNewAvailabilityGroup, groupsOfMembers, type PlannerModel } from '../planner-model.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'

/** Whether the step cannot break SSH access, a network or a quorum. */
export function isLowRiskStep({ layer }: Pick<DraftStep, 'layer'>): boolean {
  return layer >= layers.applications && layer <= layers.infrastructure
}

/**
 * The rank is the step's risk layer, with two exceptions:
 * - A low-risk step that interrupts nothing ranks below layer 1, so it runs earlier.
 * - When new groups get their members, voters come first, because a service may store data in the quorum without
 * declaring that dependency.
 */
export function stepRiskRank(model: PlannerModel, draft: DraftStep): number {
  if (!isLowRiskStep(draft) || !isNonDisruptiveStep(model, draft)) return draft.layer
  return memberKindAddedToNewGroups(model, draft) === 'others' ? 0.75 : 0.5
}

/** The kind of members that a step adds to new groups; null if it adds none. */
export function memberKindAddedToNewGroups(model: PlannerModel, { ownMembers }: DraftStep): 'voters' | 'others' | null {
  if (ownMembers.length === 0) return null
  const groups = groupsOfMembers(model, ownMembers)
  const newGroups = groups.filter(({ id }) => model.after.groups.has(id) && isNewAvailabilityGroup(model, id))
  if (newGroups.length === 0) return null
  return newGroups.some(({ kind }) => kind === 'quorum') ? 'voters' : 'others'
}

/** Whether the step interrupts nothing except members that it adds itself. */
export function isNonDisruptiveStep({ before, index }: PlannerModel, { ownMembers, down }: DraftStep): boolean {
  if (down.size === 0) return true
  const members = [...index.members(down)].filter(({ id }) => down.has(id))
  const known = new Set(members.flatMap(({ id, provides }) => [id, ...provides]))
  return (
    members.every(({ id }) => ownMembers.includes(id) && !before.deployed.has(id)) &&
    [...down].every((id) => known.has(id))
  )
}
