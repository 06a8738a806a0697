/** A claim is a lock that a step holds on a resource. Steps with conflicting claims are never in the same wave. */
import type { Id } from '../../../../renderers/renderer.ts'
import { compareCodeUnits } from '../../bundle/canonical.ts'
import type { HostCells } from '../ordering/cells.ts'
import { stepRiskRank, newGroupMemberKind } from './step-risk.ts'
import type { DraftStep } from '../steps/draft.ts'
import { lacksDependency } from './interruption.ts'
import { isNewGroup, type PlannerModel } from '../planner-model.ts'

/**
 * Maps each resource to a claim mode. Two steps conflict if they claim the same resource in different modes, or if
 * either mode is `exclusiveClaimMode`.
 */
export type StepClaims = ReadonlyMap<string, string>

export const exclusiveClaimMode = ''
/** Steps with this mode run in parallel but are verified together: the last one to finish checks the whole group. */
export const joinGroupClaimMode = 'joins'

/**
 * A step claims:
 * - the hosts that it writes to or on which it interrupts members, and the groups that it affects
 * - the members that it weakens, so that two steps cannot each cut one of a member's two paths
 * - the members that depend on its own, to exclude the steps that define them
 * - its cell, which runs one layer at a time and, from layer 4 (VPN) on, one step at a time if a group is at risk
 * Steps that only open or only restrict access never run with other steps, even in other cells, because a host's
 * clients may be in any cell.
 * `mode` is the step's merge key. `prerequisites` must be deployed before the step's guest is created.
 */
export function computeStepClaims(
  model: PlannerModel,
  cellMap: HostCells,
  draft: DraftStep,
  mode: string,
  prerequisites: ReadonlySet<Id>,
): StepClaims {
  const hosts = stepAffectedHosts(model, draft, draft.away)
  const claims = new Map([...prerequisites].map((member) => [`member ${member}`, 'a guest is made']))
  for (const member of model.interruption(draft.own, 'doubtful')) claims.set(`member ${member}`, 'carried')
  for (const member of draft.own) claims.set(`member ${member}`, mode)
  for (const host of hosts) claims.set(`host ${host}`, mode)
  for (const group of groupsAffectedByStep(model, draft, true))
    if (!isNewGroup(model, group)) claims.set(`group ${group}`, mode)
  for (const member of model.index.members(draft.away))
    if (model.before.deployed.has(member.id) && isAffected(member, draft)) claims.set(`way ${member.id}`, mode)
  const [cost, newcomers] = [stepRiskRank(model, draft), newGroupMemberKind(model, draft)]
  const risky = draft.layer >= 4 && hosts.some((host) => cellMap.criticalHosts.has(host))
  for (const host of hosts) {
    const cell = cellMap.findCell(host)
    claims.set(`cell ${cell}`, risky ? exclusiveClaimMode : cost < 1 ? 'interrupts nothing' : `layer ${cost}`)
    if (newcomers !== null) claims.set(`newcomers of ${cell}`, newcomers)
  }
  claims.set('who comes in', [0, 9].includes(draft.layer) ? String(draft.layer) : 'stays')
  if (draft.unlike !== null) claims.set(`service ${draft.service}`, exclusiveClaimMode)
  return claims
}

/** The hosts that the step writes to, and those of the members in `down`. Sorted. */
export function stepAffectedHosts(model: PlannerModel, draft: DraftStep, down: ReadonlySet<Id>): readonly string[] {
  const members = [...model.index.members(down)].filter((member) => down.has(member.id))
  const hosts = [...draft.writes.map((write) => write.host), ...members.map((member) => member.host)]
  return [...new Set(hosts)].filter((host) => host !== '').toSorted(compareCodeUnits)
}

/**
 * The groups with a member that the step changes, interrupts or weakens, and the groups that provide a weakened
 * member's remaining paths. Sorted.
 * `onlyWithMinimum` omits groups with a minimum of 0 that are affected only indirectly.
 */
export function groupsAffectedByStep(model: PlannerModel, draft: DraftStep, onlyWithMinimum: boolean): readonly Id[] {
  if (draft.own.length === 0 && draft.away.size === 0) return []
  const ownMembers = new Set(draft.own)
  const fallbacks = fallbackProviders(model, draft)
  const memberships = [...model.index.memberships([...ownMembers, ...draft.away, ...fallbacks])]
  const touched = memberships.filter(
    ({ group, member }) =>
      ownMembers.has(member.id) ||
      (!(onlyWithMinimum && group.minimum === 0) && (isAffected(member, draft) || fallbacks.has(member.id))),
  )
  return [...new Set(touched.map(({ group }) => group.id))].toSorted(compareCodeUnits)
}

/** The members that provide the remaining paths of members from which the step takes one of several. */
function fallbackProviders(model: PlannerModel, draft: DraftStep): ReadonlySet<Id> {
  const touched = [...model.index.members(draft.away)].filter((member) => isAffected(member, draft))
  const weakened = touched.filter((member) => !draft.away.has(member.id))
  const partlyCut = weakened.flatMap(({ needs }) =>
    needs.filter((alternatives) => alternatives.some((id) => draft.away.has(id))),
  )
  const remaining = new Set(partlyCut.flat().filter((id) => !draft.away.has(id)))
  const providers = [...model.index.members(remaining)].filter(({ provides }) =>
    provides.some((id) => remaining.has(id)),
  )
  return new Set(providers.map(({ id }) => id).filter((id) => !draft.away.has(id)))
}

/** Returns early, because most steps interrupt nothing and this runs for each of up to two thousand members. */
function isAffected(member: PlannerModel['members'][number], draft: DraftStep): boolean {
  if (draft.away.size === 0) return false
  return draft.away.has(member.id) || lacksDependency(member, draft.away, 'doubtful')
}
