/** The state at one point of a rollout: which members are deployed, and what each group requires. */
import type { Group, Id, GroupMember } from '../../../../renderers/renderer.ts'
import type { DraftStep } from '../steps/draft.ts'
import { findHostBundle, membersOfGroups, type PlannerModel, type PlannerRevision } from '../planner-model.ts'
import { sumBy } from '../../../../renderers/shared/collections.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import { hasGuestSshAddressBeenRemoved } from '../../bundle/ssh-route.ts'
import { guestsLosingAddress } from '../rollout.ts'
import { chooseMinimumDuringChange } from '../groups.ts'
import { needsAllMembers } from './down-members.ts'

export interface GroupStateMidRollout {
  /**
   * Whether the member is deployed before the step. A new member counts once all its steps are done, and a departing
   * one until its first step.
   */
  isDeployed(id: Id): boolean
  /**
   * The group's old members that are unavailable: on a lost host, not yet deployed, or configured for an old address
   * before or after `draft`.
   */
  missingMembers(group: Id, draft: DraftStep): readonly Id[]
  /**
   * What the group has and needs while `draft` runs. Every returned demand must be met. New members do not count before
   * the group's last step, because they cannot be up until their peers know them.
   */
  demands(group: Id, draft: DraftStep): readonly GroupDemand[]
}

export interface GroupDemand {
  /** The votes of each member that is deployed before the step. In a pool, each member counts as 1. */
  readonly available: ReadonlyMap<Id, number>
  readonly needs: number
  /** The total votes or members in the definition. */
  readonly total: number
}

/** `done` has the steps of earlier waves, and `all` has every step. */
export function computeGroupStateMidRollout(
  model: PlannerModel,
  all: readonly DraftStep[],
  done: ReadonlySet<DraftStep>,
): GroupStateMidRollout {
  const started = new Set([...done].flatMap((draft) => draft.ownMembers))
  const pending = new Set(all.flatMap((draft) => (done.has(draft) ? [] : draft.ownMembers)))
  const moved = guestsWithChangedIpAddress(model, all)
  const pendingSteps = moved.size === 0 ? [] : all.filter((draft) => !done.has(draft))
  const stale = findMembersConfiguredForOldIp(model, moved, pendingSteps)
  const isDeployed = (id: Id) => {
    if (model.lostIds.has(id)) return false
    if (stale.has(id)) return false
    const [wasDeployed, willBeDeployed] = [model.before.deployed.has(id), model.after.deployed.has(id)]
    if (wasDeployed && willBeDeployed) return true
    return wasDeployed ? pending.has(id) && !started.has(id) : willBeDeployed && started.has(id) && !pending.has(id)
  }
  const listDemands = (group: Id, draft: DraftStep): readonly GroupDemand[] => {
    const [old, after] = [model.before.groups.get(group), model.after.groups.get(group)]
    const before = old && { ...old, minimum: chooseMinimumDuringChange(old, after) }
    const ids = [before, after].flatMap((side) => side?.members.map(({ id }) => id) ?? [])
    const isUntouched = !ids.some((id) => started.has(id))
    const ownMembers = draft.ownMembers.filter((id) => ids.includes(id))
    if (isUntouched && ownMembers.length === 0) return [groupDemand(before, isDeployed)]
    if (!ids.some((id) => pending.has(id))) return [groupDemand(after, isDeployed)]
    const known = new Set(before?.members.map(({ id }) => id))
    const isCounted = (id: Id) => isDeployed(id) && known.has(id)
    const both = [groupDemand(before, isCounted), groupDemand(after, isCounted)] as const
    if ((before ?? after)?.kind === 'quorum') return both
    const removesMember = ownMembers.some((id) => model.before.deployed.has(id) && !model.after.deployed.has(id))
    return [transitionalPoolDemand(both, (isUntouched && !removesMember) || model.danglingAddresses.has(group))]
  }
  return {
    isDeployed,
    missingMembers: (group, draft) => {
      const others = pendingSteps.filter((other) => other !== draft)
      const staleAfter = findMembersConfiguredForOldIp(model, moved, others)
      const isDown = (id: Id) => model.lostIds.has(id) || stale.has(id) || staleAfter.has(id)
      const ids = model.before.groups.get(group)?.members.map(({ id }) => id) ?? []
      return ids.filter((id) => isDown(id) || (!model.before.deployed.has(id) && !isDeployed(id)))
    },
    demands: (group, draft) => listDemands(group, draft).map((demand) => waiveEmptyPool(model, group, demand)),
  }
}

/** No step can make a pool worse that has no member left, or never had one. */
function waiveEmptyPool({ before, after }: PlannerModel, id: Id, demand: GroupDemand): GroupDemand {
  const group = demand.available.size === 0 ? before.groups.get(id) : undefined
  return group === undefined || needsAllMembers(group, after.rendering) ? demand : { ...demand, needs: 0 }
}

/**
 * Whether the group worked before the rollout and before any hosts were lost. Only such a group can suffer an outage.
 */
export function wasGroupWorkingBeforeRollout(model: PlannerModel, group: Id): boolean {
  const before = model.before.groups.get(group)
  if (before === undefined) return false
  const { available, needs } = groupDemand(before, (id) => model.before.deployed.has(id))
  return available.size > 0 && sum(available) >= needs
}

function groupDemand(group: Group | undefined, isDeployed: (id: Id) => boolean): GroupDemand {
  const weights = (group?.members ?? []).map(({ id, votes }) => [id, group?.kind === 'quorum' ? votes : 1] as const)
  const available = new Map(weights.filter(([id]) => isDeployed(id)))
  return { available, needs: group?.minimum ?? 0, total: sum(new Map(weights)) }
}

/**
 * While a pool's definition changes, the smaller of its old and new minimum applies until the last step. With
 * `keepsOldMinimum`, the old minimum applies instead. The flag is set:
 * - before anything has changed, unless the first step itself removes a member
 * - for a removed pool whose addresses are still referred to
 */
function transitionalPoolDemand(
  [old, next]: readonly [GroupDemand, GroupDemand],
  keepsOldMinimum: boolean,
): GroupDemand {
  const available = new Map([...next.available, ...old.available])
  const needs = keepsOldMinimum ? old.needs : Math.min(old.needs, next.needs)
  return { available, needs, total: Math.max(old.total, next.total) }
}

function sum(weights: ReadonlyMap<Id, number>): number {
  return sumBy([...weights.values()], (weight) => weight)
}

/**
 * Returns the guests that lose an IP address in one of the given steps. Also returns guests that lost one in an earlier
 * run and still have their old files.
 */
export function guestsWithChangedIpAddress({ before, after }: PlannerModel, all: readonly DraftStep[]): Set<string> {
  const earlier = Object.keys(after.rendering.guests ?? {}).filter((guest) =>
    hasGuestSshAddressBeenRemoved(
      findHostBundle(before.rendering, guest)?.way,
      findHostBundle(after.rendering, guest)?.way,
    ),
  )
  return new Set([...earlier, ...all.flatMap(guestsLosingAddress)])
}

/** The members on `moved` guests that are down until the `pending` steps have put the new address in their files. */
function findMembersConfiguredForOldIp(
  model: PlannerModel,
  moved: ReadonlySet<string>,
  pending: readonly DraftStep[],
): ReadonlySet<Id> {
  const guests = [...moved].filter(
    (guest) =>
      !pending.some((draft) => guestsLosingAddress(draft).includes(guest)) &&
      pending.some(({ writes }) => writes.some(({ host }) => host === guest)),
  )
  if (guests.length === 0) return new Set()
  const guestMembers = ({ groups }: PlannerRevision) =>
    membersOfGroups(groups).filter(({ host }) => guests.includes(host))
  const probes = new Map(guestMembers(model.after).map(({ id, up }) => [id, canonicalJson(up)]))
  const isStale = ({ id, up }: GroupMember) =>
    pending.some(({ ownMembers }) => ownMembers.includes(id)) || (probes.get(id) ?? '[]') !== canonicalJson(up)
  return new Set(guestMembers(model.before).flatMap((member) => (isStale(member) ? [member.id] : [])))
}
