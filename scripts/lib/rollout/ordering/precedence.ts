/** Defines which steps should, and which must, come before others, and sorts them into their default order. */
import type { Id, GroupMember } from '../../../../renderers/renderer.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import { listRepairCandidates } from '../safety/repairs.ts'
import { stepRiskRank } from '../safety/step-risk.ts'
import type { DraftStep } from '../steps/draft.ts'
import { compareStrings } from '../../../../renderers/shared/collections.ts'
import { findFailoverGroupMasters, membersOfGroups, type PlannerModel } from '../planner-model.ts'
import { createNewGuestPrerequisiteLookup, listFulfilledIds } from '../steps/new-guests.ts'
import { orderGuestSettings } from './guest-settings.ts'
import { createTrackedUnitDependency } from './tracked-units.ts'
import { firstHost } from '../rollout.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'
import {
  findNewVirtualIpSteps,
  mustWaitForGuestNicChange,
  findGuestIpChangeSteps,
  mustWaitForReferencedGuestIp,
} from './address-changes.ts'

/** The steps of one service part: either all steps that add or change the part, or all steps that remove it. */
export interface PartBatch {
  readonly drafts: readonly DraftStep[]
  readonly members: ReadonlySet<Id>
  readonly name: string
  /** The highest risk layer among the steps. */
  readonly layer: number
  readonly isRemoval: boolean
}

export interface StepOrderingRules {
  readonly batches: readonly PartBatch[]
  readonly batchByStep: ReadonlyMap<DraftStep, PartBatch>
  /**
   * Whether `batch` has to wait for `other`. A new part comes before its users, and a removed part after them. A
   * departing member is stopped before its peers drop it from their configuration, and is dropped before its network is
   * cut.
   */
  waitsFor(batch: PartBatch, other: PartBatch): boolean
  /** Whether the step `draft` has to wait for the step `other`, by the rules of `waitsFor`. */
  dependsOn(draft: DraftStep, other: DraftStep): boolean
  /** Compares two steps of one batch; 0 if their order does not matter. */
  compare(a: DraftStep, b: DraftStep): number
}

/**
 * Sorts by risk layer, except that a part is added after the new parts that it needs, and removed before the parts that
 * it needed. Within a part, the rules are:
 * 1. Additions come first, so that a group grows before it is interrupted. Removals come last.
 * 2. Members that are down come before healthy ones.
 * 3. The hosts in `last` go at the end, preceded by steps that interrupt a master.
 * 4. Ties follow the group's member order (standbys first), then the host name.
 */
export function sortStepsByOrderingRules({ batches, waitsFor, compare }: StepOrderingRules): readonly DraftStep[] {
  const remaining = batches.toSorted(
    (a, b) => a.layer - b.layer || compareStrings(a.name, b.name) || Number(a.isRemoval) - Number(b.isRemoval),
  )
  const done: PartBatch[] = []
  while (remaining.length > 0) {
    // Parts with circular dependencies are ordered by layer.
    const readyIndex = remaining.findIndex((batch) => !remaining.some((other) => waitsFor(batch, other)))
    done.push(...remaining.splice(Math.max(readyIndex, 0), 1))
  }
  return done.flatMap(({ drafts }) =>
    drafts.toSorted((a, b) => compare(a, b) || compareStrings(firstHost(a), firstHost(b))),
  )
}

/** `last` lists the hosts that come last within each part. */
export function buildStepOrderingRules(
  model: PlannerModel,
  drafts: readonly DraftStep[],
  last: readonly string[],
): StepOrderingRules {
  const findPrerequisites = createNewGuestPrerequisiteLookup(model)
  const prerequisitesByStep = new Map(drafts.map((draft) => [draft, findPrerequisites(draft)]))
  const prerequisites = (draft: DraftStep) => prerequisitesByStep.get(draft) ?? new Set<Id>()
  const byPart = Map.groupBy(drafts, (draft) =>
    canonicalJson([draft.service, draft.part, draft.kind === 'removed', prerequisites(draft).size > 0]),
  )
  const batches = [...byPart.values()].map((steps) => createBatch(model, steps))
  const batchByStep = new Map(batches.flatMap((batch) => batch.drafts.map((draft) => [draft, batch] as const)))
  const readdressed = findGuestIpChangeSteps(model, drafts)
  const guestSettings = orderGuestSettings(model, drafts)
  const needsDisk = (steps: readonly DraftStep[], others: readonly DraftStep[]) =>
    guestSettings.waitsForDisk(steps, others) && others.every((other) => prerequisites(other).size === 0)
  const needsGuestChange = (steps: readonly DraftStep[], others: readonly DraftStep[]) =>
    guestSettings.waitsFor(steps, others) || mustWaitForGuestNicChange(readdressed, steps, others)
  const needsUnit = createTrackedUnitDependency(model, drafts)
  const newDependents = newDependentsLookup(model)
  const carried = new Map(
    drafts.map((draft) => {
      const dependents = dependentMembers(model, draft)
      return [draft, new Set(draft.kind === 'changed' ? [...dependents, ...newDependents(draft)] : dependents)]
    }),
  )
  const isPrerequisite = (draft: DraftStep, other: DraftStep) =>
    prerequisites(other).size > 0 &&
    (listFulfilledIds(draft).some((id) => prerequisites(other).has(id)) ||
      [...prerequisites(other)].some((id) => carried.get(draft)?.has(id) === true))
  const dependsOn = (draft: DraftStep, other: DraftStep) => {
    if (isPrerequisite(other, draft) || needsDisk([draft], [other])) return true
    if (draft === other || isForcedEarlier(draft, other) || isPrerequisite(draft, other)) return false
    if (needsGuestChange([other], [draft])) return false
    if (isForcedEarlier(other, draft) || needsGuestChange([draft], [other])) return true
    if (needsUnit([draft], [other])) return true
    if (draft.kind === 'removed') return uses(other, carried.get(draft))
    return other.kind !== 'removed' && uses(draft, carried.get(other))
  }
  const batchDependents = new Map(
    batches.map((batch) => [batch, new Set(batch.drafts.flatMap((draft) => [...(carried.get(draft) ?? [])]))]),
  )
  const cutsOffMember = removalDependency(model, batches)
  const newVips = findNewVirtualIpSteps(model, drafts)
  const refersToNewVip = (batch: PartBatch, other: PartBatch) =>
    newVips.some(
      ({ referringSteps, providingSteps }) =>
        batch.drafts.some((draft) => referringSteps.has(draft)) &&
        other.drafts.some((draft) => providingSteps.has(draft)),
    )
  const batchPrerequisites = new Map(
    batches.map((batch) => [batch, new Set(batch.drafts.flatMap((draft) => [...prerequisites(draft)]))]),
  )
  const hasPrerequisite = (batch: PartBatch, other: PartBatch) =>
    [...batchPrerequisites.get(other)!].some((id) => batch.members.has(id) || batchDependents.get(batch)!.has(id))
  const needsGuest = (batch: PartBatch) => batchPrerequisites.get(batch)!.size > 0
  const guestBatches = batches.filter(needsGuest)
  // These must not wait for the firewall of a new guest, because that guest waits for them.
  const beforeGuests = new Set(
    batches.filter((batch) => !needsGuest(batch) && guestBatches.some((other) => hasPrerequisite(batch, other))),
  )
  const waitsFor = (batch: PartBatch, other: PartBatch) => {
    if (hasPrerequisite(other, batch) || needsDisk(batch.drafts, other.drafts)) return true
    if (batch === other || isForcedEarlier(batch, other) || hasPrerequisite(batch, other)) return false
    if (needsGuestChange(other.drafts, batch.drafts)) return false
    if (isForcedEarlier(other, batch)) return !(beforeGuests.has(batch) && needsGuest(other))
    if (needsGuestChange(batch.drafts, other.drafts)) return true
    if (needsUnit(batch.drafts, other.drafts)) return true
    if (needsUnit(other.drafts, batch.drafts)) return false
    if (cutsOffMember(batch, other) || refersToNewVip(batch, other)) return true
    if (mustWaitForReferencedGuestIp(readdressed, batch.drafts, other.drafts)) return true
    const [user, carrier] = batch.isRemoval ? [other, batch] : [batch, other]
    if (batch.isRemoval && !other.isRemoval && batch.name === other.name) return !cutsOffMember(other, batch)
    return (
      (batch.isRemoval || !other.isRemoval) && user.drafts.some((draft) => uses(draft, batchDependents.get(carrier)))
    )
  }
  for (const batch of beforeGuests)
    for (const other of batches) if (!needsGuest(other) && waitsFor(batch, other)) beforeGuests.add(other)
  const keys = sortKeys(model, drafts, last)
  const compare = (a: DraftStep, b: DraftStep) => compareKeys(keys.get(a) ?? [], keys.get(b) ?? [])
  return { batches, batchByStep, waitsFor, dependsOn, compare }
}

/**
 * Layer 0, which only opens access, precedes everything, and layer 9, which restricts access, follows everything,
 * regardless of dependencies.
 */
function isForcedEarlier(a: Pick<PartBatch, 'layer'>, b: Pick<PartBatch, 'layer'>): boolean {
  return a.layer !== b.layer && (a.layer === layers.allowing || b.layer === layers.revoking)
}

/**
 * Tests whether `batch` must wait for `other` because of a member that is being removed. This is the case if `batch`
 * cuts the member off by a change on another host, and `other` defines the member. If `batch` defines the member too,
 * it waits only for the batch that removes the member from its host.
 */
function removalDependency(model: PlannerModel, batches: readonly PartBatch[]): StepOrderingRules['waitsFor'] {
  const kept = new Set(membersOfGroups(model.after.groups).map(({ id }) => id))
  const removedMembers = model.members.filter(({ id }) => !kept.has(id))
  // A member does not count as cut off by another host if its own host changes in the same lockstep step.
  const isCutOff = ({ down, writes, lockstep }: DraftStep, { id, host }: GroupMember) =>
    down.has(id) && writes.some((write) => write.host !== host) && lockstep?.effects[host] === undefined
  const membersCutOff = (draft: DraftStep) => removedMembers.filter((member) => isCutOff(draft, member))
  const cutOff = new Map(batches.map((batch) => [batch, batch.isRemoval ? [] : batch.drafts.flatMap(membersCutOff)]))
  return (batch, other) =>
    (cutOff.get(batch) ?? []).some(({ id }) => other.members.has(id) && (other.isRemoval || !batch.members.has(id)))
}

function createBatch(model: PlannerModel, drafts: readonly DraftStep[]): PartBatch {
  const [first] = drafts
  const layer = Math.max(...drafts.map((draft) => stepRiskRank(model, draft)))
  const members = new Set(drafts.flatMap(listFulfilledIds))
  return { drafts, members, name: `${first?.service} ${first?.part}`, layer, isRemoval: first?.kind === 'removed' }
}

/**
 * Returns a lookup for the members that will depend on something that a step newly provides. An example is a new or
 * existing VPN that will run over a new bridge.
 */
function newDependentsLookup(model: PlannerModel): (draft: DraftStep) => ReadonlySet<Id> {
  const members = membersOfGroups(model.after.groups)
  const before = new Map(membersOfGroups(model.before.groups).map(({ id, provides }) => [id, provides]))
  const after = new Map(members.map(({ id, provides }) => [id, provides]))
  return ({ ownMembers }) => {
    const newlyProvided = ownMembers.flatMap((id) => {
      const old = before.get(id)
      return old === undefined ? [] : (after.get(id) ?? []).filter((providedId) => !old.includes(providedId))
    })
    if (newlyProvided.length === 0) return new Set()
    const direct = members.filter(({ needs }) => needs.flat().some((need) => newlyProvided.includes(need)))
    const added = [...model.interruption(newlyProvided, 'degraded')].filter((id) => !model.before.deployed.has(id))
    return new Set([...added, ...direct.map(({ id }) => id)])
  }
}

/**
 * Returns the members that depend on a member which the step adds or removes. The step's own members are excluded. A
 * change of a shared file can add a member too, as that of corosync.conf does.
 */
function dependentMembers(model: PlannerModel, { kind, ownMembers }: DraftStep): readonly Id[] {
  const moved = kind === 'changed' ? ownMembers.filter((id) => !model.before.deployed.has(id)) : ownMembers
  if (moved.length === 0) return []
  return [...model.interruption(moved, 'degraded')].filter((id) => !ownMembers.includes(id))
}

function uses(user: DraftStep, carried: ReadonlySet<Id> | undefined): boolean {
  return user.ownMembers.some((id) => carried?.has(id))
}

type SortKey = readonly number[]

function sortKeys(model: PlannerModel, drafts: readonly DraftStep[], last: readonly string[]): Map<DraftStep, SortKey> {
  const ranks = new Map(model.groups.flatMap(({ members }) => members.map(({ id }, index) => [id, index] as const)))
  const masters = [...findFailoverGroupMasters(model).keys()]
  const kinds = { new: 0, changed: 1, removed: 2 }
  return new Map(
    drafts.map((draft) => {
      const isLast = draft.writes.some(({ host }) => last.includes(host))
      const isRepair = listRepairCandidates(model, draft).length > 0
      const isMaster = masters.some((id) => draft.down.has(id))
      const rank = Math.min(...draft.ownMembers.map((id) => ranks.get(id) ?? 0), Number.MAX_SAFE_INTEGER)
      return [draft, [kinds[draft.kind], Number(!isRepair), Number(isLast), Number(isMaster), rank]]
    }),
  )
}

function compareKeys(a: SortKey, b: SortKey): number {
  const at = a.findIndex((value, index) => value !== b[index])
  return at === -1 ? 0 : (a[at] as number) - (b[at] as number)
}
