/**
 * Turns waves of draft steps into numbered steps, with their margins, gates and the groups that must be healthy
 * afterwards.
 */
import type { Id, LockstepMove } from '../../../../renderers/renderer.ts'
import { compareStringsByCodeUnit, groupByKey, sumBy, unique } from '../../../../renderers/shared/collections.ts'
import type { BatchMembership } from '../ordering/batches.ts'
import { findCanarySteps, explainCanarySteps } from '../ordering/canary.ts'
import { stepAffectedHosts, groupsAffectedByStep } from '../safety/claims.ts'
import { isGroupOutageAccepted, labelExternalGroup } from '../external-groups.ts'
import { estimateRolloutStepSeconds } from '../duration.ts'
import { findSshLockoutRefusals, findSshAccessChanges } from '../safety/ssh-access.ts'
import { createFailureMarginCalculator, type FailureMarginCalculator } from '../safety/failure-margin.ts'
import type { PlannerOptions } from '../planner-options.ts'
import {
  wasGroupWorkingBeforeRollout,
  computeGroupStateMidRollout,
  type GroupStateMidRollout,
} from '../safety/progress.ts'
import { explainStepOrder } from '../ordering/reasons.ts'
import { buildIpStillReferencedRefusal, buildGroupOutageRefusal } from '../refusals.ts'
import type { GroupFailureMargin, LockstepSwitchoverPlan, ReloadedUnit, RolloutPlanRefusal, Step } from '../rollout.ts'
import { allAvailabilityGroupIds, type PlannerModel } from '../planner-model.ts'
import { findBatchPeers } from './batch-peers.ts'
import type { DraftStep } from './draft.ts'
import { restartedGuestNames, stoppedDependantNames } from './guest-restarts.ts'

export interface FinalizedRolloutWaves {
  readonly waves: readonly (readonly Step[])[]
  readonly refusals: readonly RolloutPlanRefusal[]
}

interface StepShortcuts {
  readonly batchByStep: ReadonlyMap<DraftStep, BatchMembership>
  readonly reloadChecks: ReadonlyMap<DraftStep, ReloadedUnit>
}

export function finalizeDraftRolloutSteps(
  model: PlannerModel,
  waves: readonly (readonly DraftStep[])[],
  options: PlannerOptions,
  { batchByStep, reloadChecks }: StepShortcuts,
): FinalizedRolloutWaves {
  const all = waves.flat()
  const ids = new Map(all.map((draft, index) => [draft, index + 1]))
  const completed = completedGroupsByStep(model, waves.flatMap(sortByStartOrder))
  const margins = createFailureMarginCalculator(model, options.lost ?? [])
  const accessChanges = findSshAccessChanges(model, all)
  const canaryReasons = explainCanarySteps(findCanarySteps(model, all, accessChanges), batchByStep)
  const refusals: RolloutPlanRefusal[] = [...findSshLockoutRefusals(accessChanges, options)]
  const done = new Set<DraftStep>()
  const steps = waves.map((wave) => {
    const state = computeGroupStateMidRollout(model, all, done)
    const inWave = new Set(wave)
    const finalized = wave.map((draft): Step => {
      const peers = findBatchPeers(model, draft, batchByStep.get(draft), inWave)
      const results = groupMargins(model, state, margins(peers.down), draft)
      const groups = results.map(({ margin }) => margin)
      refusals.push(...outageRefusals(model, draft, results, options))
      // A group that is already below its minimum, with the outage accepted, cannot be required to be healthy.
      const failedGroups = groups.filter((margin) => margin.before < margin.needs).map((margin) => margin.group)
      const gate = groups.map((margin) => margin.group).filter((group) => !failedGroups.includes(group))
      const completes = (completed.get(draft) ?? []).filter((group) => !failedGroups.includes(group))
      const missing = sortUnique(gate.flatMap((group) => state.missingMembers(group, draft)))
      const isRunning = gate.length > 0 && !draft.ownMembers.some((id) => missing.includes(id))
      const reloaded = isRunning ? reloadChecks.get(draft) : undefined
      const canaryReason = canaryReasons.get(draft)
      const dependants = stoppedDependantNames(draft.restarts)
      return {
        id: ids.get(draft) ?? 0,
        service: draft.service,
        part: draft.part,
        layer: draft.layer,
        writes: draft.writes,
        ...interruptionScope(model, state, draft),
        maxSeconds: draft.maxSeconds,
        seconds: estimateRolloutStepSeconds(model, draft, [...gate, ...completes], reloaded !== undefined),
        groups,
        gate,
        missing,
        ...peers.fields(gate),
        ...(reloaded === undefined ? {} : { reloaded: [reloaded] }),
        whole: sortUnique([...gate, ...completes]),
        completes: sortUnique(completes),
        ways: accessChanges.get(draft) ?? [],
        because: [
          ...explainStepOrder(model, draft, all, options.last),
          ...(canaryReason === undefined ? [] : [canaryReason]),
        ],
        ...(restartedGuestNames(draft.restarts).length === 0 ? {} : { restarts: restartedGuestNames(draft.restarts) }),
        ...(dependants.length === 0 ? {} : { dependants }),
        ...(draft.readdresses.length === 0 ? {} : { readdresses: draft.readdresses }),
        ...(draft.lockstep === null ? {} : { lockstep: buildLockstep(draft.lockstep, draft) }),
      }
    })
    for (const draft of wave) done.add(draft)
    return finalized
  })
  return { waves: steps, refusals }
}

/** A host with nothing to write is not stopped. */
function buildLockstep(
  { inCharge, isLast, stop, apartSeconds }: LockstepMove,
  { writes }: DraftStep,
): LockstepSwitchoverPlan {
  const stopped = Object.entries(stop).filter(([host]) => writes.some((write) => write.host === host))
  return { inCharge, ...(isLast === undefined ? {} : { isLast }), stop: Object.fromEntries(stopped), apartSeconds }
}

/** `total` is the group's votes or members when all are up. */
interface MarginWithTotal {
  readonly margin: GroupFailureMargin
  readonly total: number
}

function groupMargins(
  model: PlannerModel,
  state: GroupStateMidRollout,
  margin: FailureMarginCalculator,
  draft: DraftStep,
): readonly MarginWithTotal[] {
  const touched = groupsAffectedByStep(model, draft, false).filter((group) =>
    wasGroupWorkingBeforeRollout(model, group),
  )
  return touched.map((group) => {
    const kind = model.before.groups.get(group)?.kind ?? 'pool'
    const label = labelExternalGroup(model.before.groups.get(group))
    const results = state.demands(group, draft).map(({ available, needs, total }): MarginWithTotal => {
      const before = sumBy([...available.values()], (value) => value)
      return { margin: { group, kind, before, needs, ...margin(available, needs), ...label }, total }
    })
    // If two demands apply, report the stricter one.
    return results.toSorted(
      (a, b) => a.margin.margin - b.margin.margin || spareCapacity(a.margin) - spareCapacity(b.margin),
    )[0] as MarginWithTotal
  })
}

function spareCapacity({ during, needs }: GroupFailureMargin): number {
  return during - needs
}

function outageRefusals(
  model: PlannerModel,
  draft: DraftStep,
  results: readonly MarginWithTotal[],
  { acceptOutage = [] }: PlannerOptions,
): readonly RolloutPlanRefusal[] {
  return results
    .filter(
      ({ margin }) =>
        margin.during < margin.needs && !isGroupOutageAccepted(acceptOutage, margin.group, margin.external),
    )
    .map(({ margin, total }) => {
      const dangling = model.danglingAddresses.get(margin.group)
      if (dangling !== undefined) return buildIpStillReferencedRefusal(draft, margin.group, dangling)
      const { waysOut = [], members = [] } = model.before.groups.get(margin.group) ?? {}
      const isCarried = members.every(({ id }) => !draft.ownMembers.includes(id))
      return buildGroupOutageRefusal(draft, margin, total, { waysOut, isCarried })
    })
}

/** Counts only already deployed members as interrupted, and not members that a later step adds. */
function interruptionScope(
  model: PlannerModel,
  state: GroupStateMidRollout,
  draft: DraftStep,
): Pick<Step, 'affects' | 'interrupts'> {
  const related = [...model.index.members(draft.down)]
  const touched = related.filter(({ id, provides }) => [id, ...provides].some((value) => draft.down.has(value)))
  const deployed = touched.filter(({ id }) => model.before.deployed.has(id) || state.isDeployed(id))
  const known = new Set(touched.flatMap((member) => [member.id, ...member.provides]))
  const deployedIds = new Set(deployed.flatMap((member) => [member.id, ...member.provides]))
  const interrupts = [...draft.down].filter((id) => deployedIds.has(id) || !known.has(id))
  return { affects: stepAffectedHosts(model, draft, new Set(interrupts)), interrupts: sortUnique(interrupts) }
}

/** Steps on the same host start together, because they are merged (see merge-steps.ts). */
function sortByStartOrder(wave: readonly DraftStep[]): readonly DraftStep[] {
  return [...groupByKey(wave, ({ writes }) => writes[0]?.host).values()].flat()
}

/**
 * Maps each step to the groups that it completes, meaning that no later step changes a member of their new definition.
 * `all` is in start order.
 */
function completedGroupsByStep(model: PlannerModel, all: readonly DraftStep[]): ReadonlyMap<DraftStep, readonly Id[]> {
  const completed = new Map<DraftStep, Id[]>()
  const lastAt = new Map(all.flatMap(({ ownMembers }, index) => ownMembers.map((id) => [id, index] as const)))
  for (const id of allAvailabilityGroupIds(model)) {
    const after = model.after.groups.get(id)
    if (after === undefined) continue
    const members = [...after.members, ...(model.before.groups.get(id)?.members ?? [])]
    const final = all[Math.max(-1, ...members.map((member) => lastAt.get(member.id) ?? -1))]
    if (final !== undefined) completed.set(final, [...(completed.get(final) ?? []), id])
  }
  return completed
}

function sortUnique(ids: readonly Id[]): readonly Id[] {
  return unique(ids).toSorted(compareStringsByCodeUnit)
}
