/** A claim is a lock that a step holds on a resource. Steps with conflicting claims are never in the same wave. */
import type { Id, GroupMember } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { HostCells } from '../ordering/cells.ts'
import { isPartOfApps } from '../steps/application-steps.ts'
import type { DraftStep } from '../steps/draft.ts'
import { stoppedDependantNames } from '../steps/guest-restarts.ts'
import { listFulfilledIds } from '../steps/new-guests.ts'
import { isNewAvailabilityGroup, type PlannerModel } from '../planner-model.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import { writtenHosts } from '../rollout.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'
import { stepRiskRank, memberKindAddedToNewGroups, isLowRiskStep, isNonDisruptiveStep } from './step-risk.ts'
import { hasLostMemberDependency } from './interruption.ts'

/**
 * Maps each resource that a step claims to a lock mode. Two steps conflict if they claim the same resource in different
 * modes, or if either mode is `exclusiveMode`.
 */
export type StepLocks = ReadonlyMap<string, string>
export type LockLookup = (draft: DraftStep) => StepLocks

export const exclusiveMode = ''
/** Steps with this mode run in parallel but are verified together: the last one to finish checks the whole group. */
export const joinNewGroupLockMode = 'joins'

/**
 * Returns the resources that a step locks:
 * - the hosts that it writes to or interrupts members on, and the groups that it affects
 * - members that lose one of two redundant paths, so that no other step cuts the second path
 * - members that depend on the step's own members, so that their steps do not run at the same time
 * - its cell (the hosts that can affect each other), which runs one risk layer at a time. From layer 4 (VPN) on, a cell
 * runs one step or batch at a time if a group is at risk.
 * Steps that only open or only restrict access never run with other steps, because a host's clients may be in any cell.
 * Neither does a step that restarts a storage server, because other steps may need the storage or its guests.
 * `mode` is the step's merge key. `prerequisites` must be deployed before the step's guest is created.
 */
export function computeStepResourceLocks(
  model: PlannerModel,
  cellMap: HostCells,
  draft: DraftStep,
  mode: string,
  prerequisites: ReadonlySet<Id>,
): StepLocks {
  const hosts = stepAffectedHosts(model, draft, draft.down)
  const claims = new Map([...prerequisites].map((member) => [`member ${member}`, 'a guest is made']))
  for (const member of model.interruption(draft.ownMembers, 'degraded')) claims.set(`member ${member}`, 'carried')
  for (const member of listFulfilledIds(draft)) claims.set(`member ${member}`, mode)
  for (const host of hosts) claims.set(`host ${host}`, mode)
  for (const group of groupsAffectedByStep(model, draft, true))
    if (!isNewAvailabilityGroup(model, group)) claims.set(`group ${group}`, mode)
  for (const member of model.index.members(draft.down))
    if (model.before.deployed.has(member.id) && isAffected(member, draft)) claims.set(`way ${member.id}`, mode)
  const [cost, addedMemberKind] = [stepRiskRank(model, draft), memberKindAddedToNewGroups(model, draft)]
  const risky = draft.layer >= layers.vpn && hosts.some((host) => cellMap.criticalHosts.has(host))
  for (const host of hosts) {
    const cell = cellMap.findCell(host)
    claims.set(`cell ${cell}`, risky ? exclusiveMode : cost < 1 ? 'interrupts nothing' : `layer ${cost}`)
    if (addedMemberKind !== null) claims.set(`newcomers of ${cell}`, addedMemberKind)
  }
  const accessMode = draft.layer === layers.allowing || draft.layer === layers.revoking ? String(draft.layer) : 'stays'
  claims.set('who comes in', stoppedDependantNames(draft.restarts).length > 0 ? exclusiveMode : accessMode)
  if (draft.unknownTransition !== null) claims.set(`service ${draft.service}`, exclusiveMode)
  return claims
}

/** Lets a step that only opens access share a wave with the steps that interrupt nothing. */
export function rankAsHarmless(claims: StepLocks): StepLocks {
  const relaxed = new Map(claims).set('who comes in', 'stays')
  for (const key of claims.keys()) if (key.startsWith('cell ')) relaxed.set(key, 'interrupts nothing')
  return relaxed
}

/** The hosts that the step writes to, and those of the members in `down`. Sorted. */
export function stepAffectedHosts(model: PlannerModel, draft: DraftStep, down: ReadonlySet<Id>): readonly string[] {
  const members = [...model.index.members(down)].filter((member) => down.has(member.id))
  const hosts = [...writtenHosts(draft), ...members.map((member) => member.host)]
  return unique(hosts.filter((host) => host !== '')).toSorted()
}

/**
 * Returns the groups with a member that the step changes, endangers, interrupts or deprives of a redundant path, and the
 * groups that provide the remaining paths. Sorted. `onlyWithMinimum` omits groups with a minimum of 0 that are affected
 * only indirectly.
 */
export function groupsAffectedByStep(model: PlannerModel, draft: DraftStep, onlyWithMinimum: boolean): readonly Id[] {
  const direct = new Set([...draft.ownMembers, ...draft.endangered])
  if (direct.size === 0 && draft.down.size === 0) return []
  const fallbacks = fallbackProviders(model, draft)
  const memberships = [...model.index.memberships([...direct, ...draft.down, ...fallbacks])]
  const touched = memberships.filter(
    ({ group, member }) =>
      direct.has(member.id) ||
      (!(onlyWithMinimum && group.minimum === 0) && (isAffected(member, draft) || fallbacks.has(member.id))),
  )
  return unique(touched.map(({ group }) => group.id)).toSorted()
}

/** If the step cuts one of a member's redundant paths, returns the members that provide the remaining paths. */
function fallbackProviders(model: PlannerModel, draft: DraftStep): ReadonlySet<Id> {
  const touched = [...model.index.members(draft.down)].filter((member) => isAffected(member, draft))
  const weakened = touched.filter((member) => !draft.down.has(member.id))
  const partlyCut = weakened.flatMap(({ needs }) => needs).filter((paths) => paths.some((id) => draft.down.has(id)))
  const remaining = new Set(partlyCut.flat().filter((id) => !draft.down.has(id)))
  const providers = [...model.index.members(remaining)].filter(({ provides }) =>
    provides.some((id) => remaining.has(id)),
  )
  return new Set(providers.map(({ id }) => id).filter((id) => !draft.down.has(id)))
}

/** Returns early, because most steps interrupt nothing and this runs for each of up to two thousand members. */
function isAffected(member: GroupMember, draft: DraftStep): boolean {
  if (draft.down.size === 0) return false
  return draft.down.has(member.id) || hasLostMemberDependency(member, draft.down, 'degraded')
}

/**
 * A merge is safe if the merged step interrupts no more than the most disruptive single step.
 * Steps with the same key may be merged, because they are on one host and interrupt the same things or nothing. Returns
 * `exclusiveMode`, which prevents merging, if the step:
 * - involves several hosts
 * - should be seen to fail in isolation, as an application should, or
 * - may break SSH access
 */
export function rolloutStepMergeKey(model: PlannerModel, draft: DraftStep, affectsSshAccess: boolean): string {
  const { reach, writes, lockstep, unknownTransition } = draft
  const [write, ...others] = writes
  const isPlain = reach === 'host' && others.length === 0 && lockstep === null && unknownTransition === null
  if (write === undefined || !isPlain || !isLowRiskStep(draft) || affectsSshAccess) return exclusiveMode
  if (isPartOfApps(draft.part)) return exclusiveMode
  return canonicalJson([write.host, isNonDisruptiveStep(model, draft) ? [] : [...draft.down].toSorted()])
}
