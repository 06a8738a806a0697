/** Searches for another order of steps if the default order is unsafe, by postponing steps that cannot run yet. */
import { isGroupOutageAccepted } from '../groups.ts'
import type { Group, Id } from '../../../../renderers/renderer.ts'
import { groupsAffectedByStep } from '../safety/claims.ts'
import type { DraftStep } from '../steps/draft.ts'
import type { PlannerOptions } from '../planner-options.ts'
import {
  wasGroupWorkingBeforeRollout,
  computeGroupStateMidRollout,
  guestsWithChangedIpAddress,
  type GroupDemand,
} from '../safety/progress.ts'
import { allAvailabilityGroupIds, type PlannerModel } from '../planner-model.ts'
import { sumBy } from '../../../../renderers/shared/collections.ts'
import { guestsLosingAddress, writtenHosts } from '../rollout.ts'
import type { StepOrderingRules, PartBatch } from './precedence.ts'

/**
 * The search explores at most this many sets of completed steps for each set of ordering rules. Nine steps have 512
 * such sets, so they are searched fully.
 */
const maxSearchStates = 1000

/** Whether `draft` may run next. `pending` includes `draft` itself. */
type MayBeNext = (draft: DraftStep, pending: ReadonlySet<DraftStep>) => boolean

/**
 * Returns the given order if it is safe, otherwise the closest safe order, or null if none is found. A step never runs
 * before new steps that it depends on. The search tries, in turn:
 * 1. orders that keep every rule
 * 2. orders that ignore the sequence within a part
 * 3. orders that put a riskier layer before a safer one
 */
export function findSafeStepOrder(
  model: PlannerModel,
  drafts: readonly DraftStep[],
  precedence: StepOrderingRules,
  options: PlannerOptions,
): readonly DraftStep[] | null {
  const safety = createSafetyCheck(model, drafts, options.acceptOutage ?? [])
  if (drafts.every((draft, index) => safety.isSafe(draft, drafts.slice(0, index)))) return drafts
  const { byDependency, strictFirst } = orderingRules(precedence)
  const leastStrict = searchOrder(drafts, byDependency, safety)
  // If the loosest rules allow no order, stricter ones do not either.
  if (leastStrict === null) return null
  for (const mayBeNext of strictFirst) {
    const found = searchOrder(drafts, mayBeNext, safety)
    if (found !== null) return found
  }
  return leastStrict
}

function orderingRules({ batches, batchByStep, waitsFor, dependsOn, compare }: StepOrderingRules) {
  const predecessors = new Map(batches.map((batch) => [batch, batches.filter((other) => waitsFor(batch, other))]))
  const byLayer: MayBeNext = (draft, pending) => {
    const hasPending = ({ drafts }: PartBatch) => drafts.some((other) => pending.has(other))
    const free = batches.filter((batch) => hasPending(batch) && !predecessors.get(batch)?.some(hasPending))
    const ownBatch = batchByStep.get(draft)
    return ownBatch !== undefined && free.includes(ownBatch) && free.every(({ layer }) => layer >= ownBatch.layer)
  }
  const withinPart: MayBeNext = (draft, pending) =>
    !batchByStep.get(draft)?.drafts.some((other) => pending.has(other) && compare(other, draft) < 0)
  const byDependency: MayBeNext = (draft, pending) => ![...pending].some((other) => dependsOn(draft, other))
  const layered: MayBeNext = (draft, pending) => byDependency(draft, pending) && byLayer(draft, pending)
  const strict: MayBeNext = (draft, pending) => layered(draft, pending) && withinPart(draft, pending)
  return { byDependency, strictFirst: [strict, layered] }
}

/**
 * Depth-first search. Each set of completed steps is visited once, because the order in which they ran does not affect
 * the remaining steps. A safe step is never postponed if it leaves every group's requirements unchanged. A branch is
 * abandoned if a step would stay unsafe whatever else runs.
 */
function searchOrder(
  drafts: readonly DraftStep[],
  mayBeNext: MayBeNext,
  safety: SafetyCheck,
): readonly DraftStep[] | null {
  const ids = new Map(drafts.map((draft, index) => [draft, index]))
  const visited = new Set<string>()
  let remainingTries = maxSearchStates
  const continueFrom = (done: readonly DraftStep[]): readonly DraftStep[] | null => {
    const set = new Set(done)
    const pending = new Set(drafts.filter((draft) => !set.has(draft)))
    const key = [...pending].map((draft) => ids.get(draft)).join()
    if (pending.size === 0 || visited.has(key)) return pending.size === 0 ? done : null
    visited.add(key)
    remainingTries -= 1
    const broken = safety.brokenGroupsAfter(set)
    const unsafe = new Map([...pending].map((draft) => [draft, broken(draft)]))
    if (remainingTries < 0 || [...unsafe].some(([draft, groups]) => safety.staysUnsafe(draft, groups, pending)))
      return null
    const next = [...pending].filter((draft) => unsafe.get(draft)?.length === 0 && mayBeNext(draft, pending))
    const neutral = next.find((draft) => safety.changedGroups(draft).length === 0)
    for (const draft of neutral === undefined ? next : [neutral]) {
      const found = continueFrom([...done, draft])
      if (found !== null) return found
    }
    return null
  }
  return continueFrom([])
}

interface SafetyCheck {
  isSafe(draft: DraftStep, done: readonly DraftStep[]): boolean
  /** The groups that a step would take below their minimum if it ran after `done`. */
  brokenGroupsAfter(done: ReadonlySet<DraftStep>): (draft: DraftStep) => readonly Id[]
  /** The groups whose members or demands the step changes. */
  changedGroups(draft: DraftStep): readonly Id[]
  /** Whether a broken group stays broken because no other pending step changes it. */
  staysUnsafe(draft: DraftStep, broken: readonly Id[], pending: ReadonlySet<DraftStep>): boolean
}

function createSafetyCheck(
  model: PlannerModel,
  drafts: readonly DraftStep[],
  acceptOutage: readonly Id[],
): SafetyCheck {
  const protectedGroups = allAvailabilityGroupIds(model).filter(
    (group) =>
      wasGroupWorkingBeforeRollout(model, group) &&
      !isGroupOutageAccepted(acceptOutage, group, model.before.groups.get(group)?.external),
  )
  const isProtected = (group: Id) => protectedGroups.includes(group)
  const touched = new Map(drafts.map((draft) => [draft, groupsAffectedByStep(model, draft, false).filter(isProtected)]))
  const changingByGroup = new Map(protectedGroups.map((group) => [group, changingMembers(model, group)]))
  const isMoved = (group: Id, { ownMembers }: DraftStep) => ownMembers.some((id) => changingByGroup.get(group)?.has(id))
  const changing = protectedGroups.filter((group) => changingByGroup.get(group)?.size !== 0)
  const moved = new Map(drafts.map((draft) => [draft, changing.filter((group) => isMoved(group, draft))]))
  // A guest's members go down when it loses its old address, and come back when its files are updated.
  const guests = guestsWithChangedIpAddress(model, drafts)
  const readdressed = (draft: DraftStep) => {
    const hosts = [...guestsLosingAddress(draft), ...writtenHosts(draft)].filter((host) => guests.has(host))
    const hasMember = (group: Id) => model.before.groups.get(group)?.members.some(({ host }) => hosts.includes(host))
    return hosts.length === 0 ? [] : protectedGroups.filter(hasMember)
  }
  const changedGroups = (draft: DraftStep) => [...(moved.get(draft) ?? []), ...readdressed(draft)]
  const brokenGroupsAfter = (done: ReadonlySet<DraftStep>) => {
    const now = computeGroupStateMidRollout(model, drafts, done)
    return (draft: DraftStep) =>
      (touched.get(draft) ?? []).filter((group) =>
        now.demands(group, draft).some((demand) => fallsBelowMinimum(demand, draft)),
      )
  }
  return {
    brokenGroupsAfter,
    isSafe: (draft, done) => touched.get(draft)?.length === 0 || brokenGroupsAfter(new Set(done))(draft).length === 0,
    changedGroups,
    staysUnsafe: (draft, broken, pending) =>
      broken.some((group) => ![...pending].some((other) => other !== draft && changedGroups(other).includes(group))),
  }
}

function fallsBelowMinimum({ available, needs }: GroupDemand, draft: DraftStep): boolean {
  const remaining = [...available].filter(([id]) => !draft.down.has(id))
  return sumBy(remaining, ([, weight]) => weight) < needs
}

/**
 * Returns the members whose steps change a group's size or minimum. These are the added and removed members, or all
 * members if the group's definition changes.
 */
function changingMembers({ before, after }: PlannerModel, group: Id): ReadonlySet<Id> {
  const [old, next] = [before.groups.get(group), after.groups.get(group)]
  const votes = (side: Group | undefined) => side?.members.map((member) => [member.id, member.votes])
  const isSame = old?.minimum === next?.minimum && JSON.stringify(votes(old)) === JSON.stringify(votes(next))
  const ids = [old, next].flatMap((side) => side?.members.map(({ id }) => id) ?? [])
  return new Set(isSame ? ids.filter((id) => !before.deployed.has(id) || !after.deployed.has(id)) : ids)
}
