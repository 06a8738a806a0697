/**
 * Turns waves of draft steps into numbered steps, with their margins, gates and the groups that must be healthy
 * afterwards.
 */
import type { Id, Renderer } from '../../../../renderers/renderer.ts'
import { sumBy, unique, omitUndefined, unlessEmpty, filterValues } from '../../../../renderers/shared/collections.ts'
import { findBatchPeers } from '../ordering/batches.ts'
import { explainCanarySteps } from '../ordering/canary.ts'
import { stepAffectedHosts, groupsAffectedByStep } from '../safety/claims.ts'
import { planRepairs } from '../safety/repairs.ts'
import { isGroupOutageAccepted, labelExternalGroup } from '../groups.ts'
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
import { groupOutageRefusal, type MarginWithTotal } from '../refusals.ts'
import type { GroupFailureMargin, LockstepPlan, PlanRefusal, Step } from '../rollout.ts'
import { allAvailabilityGroupIds, type PlannerModel } from '../planner-model.ts'
import type { DraftWaves } from '../ordering/waves.ts'
import type { DraftStep } from './draft.ts'
import { restartedGuestNames, stoppedDependantNames } from './guest-restarts.ts'
import { findReloadChecks } from './reload-checks.ts'

export interface FinalizedRolloutWaves {
  readonly waves: readonly (readonly Step[])[]
  readonly refusals: readonly PlanRefusal[]
}

export function finalizeDraftRolloutSteps(
  model: PlannerModel,
  { waves, batchByStep }: DraftWaves,
  renderers: readonly Renderer[],
  { last, lost = [], acceptOutage = [], undoneSteps }: PlannerOptions,
  explainApplicationOrder: (draft: DraftStep) => readonly string[],
): FinalizedRolloutWaves {
  const all = waves.flat()
  const reloadChecks = findReloadChecks(model, waves, renderers)
  const completed = completedGroupsByStep(model, waves.flatMap(sortByStartOrder))
  const margins = createFailureMarginCalculator(model, lost)
  const accessChanges = findSshAccessChanges(model, all)
  const canaryReasons = explainCanarySteps(model, accessChanges, batchByStep)
  const refusals = findSshLockoutRefusals(model, accessChanges, acceptOutage)
  const isOutage = ({ margin }: MarginWithTotal) =>
    margin.during < margin.needs && !isGroupOutageAccepted(acceptOutage, margin.group, margin.external)
  const findRepairFields = planRepairs(model, waves, undoneSteps !== undefined)
  const stillDown = new Set(model.downMembers)
  const done = new Set<DraftStep>()
  const steps = waves.map((wave) => {
    const firstId = done.size + 1
    const state = computeGroupStateMidRollout(model, all, done)
    const inWave = new Set(wave)
    const finalized = wave.map((draft, index): Step => {
      const peers = findBatchPeers(model, draft, batchByStep.get(draft), inWave)
      const results = groupMargins(model, state, margins(peers.down), draft)
      const groups = results.map(({ margin }) => margin)
      const harmless = groups.filter(({ group }) => touchesOnlyDownMembers(model, group, draft, stillDown))
      for (const outage of results.filter(isOutage))
        if (!harmless.includes(outage.margin)) refusals.push(groupOutageRefusal(model, draft, outage))
      // A group that is already below its minimum, with the outage accepted, cannot be required to be healthy.
      const failedGroups = groups
        .filter((margin) => !harmless.includes(margin) && margin.before < margin.needs)
        .map((margin) => margin.group)
      const gate = groups.map((margin) => margin.group).filter((group) => !failedGroups.includes(group))
      const completes = (completed.get(draft) ?? []).filter((group) => !failedGroups.includes(group))
      const missing = unique(gate.flatMap((group) => state.missingMembers(group, draft))).toSorted()
      const isRunning = gate.length > 0 && !draft.ownMembers.some((id) => missing.includes(id) || stillDown.has(id))
      const reloaded = isRunning ? reloadChecks.get(draft) : undefined
      return {
        id: firstId + index,
        service: draft.service,
        part: draft.part,
        layer: draft.layer,
        writes: draft.writes,
        ...interruptionScope(model, state, draft),
        maxSeconds: draft.maxSeconds,
        seconds: estimateRolloutStepSeconds(model, draft, [...gate, ...completes], reloaded),
        groups,
        gate,
        missing,
        ...peers.fields(gate),
        ...(reloaded !== undefined && { reloaded: [reloaded] }),
        whole: unique([...gate, ...completes]).toSorted(),
        completes: unique(completes).toSorted(),
        ways: accessChanges.get(draft) ?? [],
        because: explainStepOrder(model, draft, all, last).concat(
          canaryReasons.get(draft) ?? [],
          explainApplicationOrder(draft),
        ),
        ...findRepairFields(draft),
        ...omitUndefined({
          restarts: unlessEmpty(restartedGuestNames(draft.restarts)),
          dependants: unlessEmpty(stoppedDependantNames(draft.restarts)),
          renews: unlessEmpty(draft.restarts.flatMap(({ guest, renewsLease }) => (renewsLease ? [guest] : []))),
          readdresses: unlessEmpty(draft.readdresses),
          lockstep: buildLockstep(draft),
        }),
      }
    })
    for (const draft of wave) done.add(draft)
    for (const id of finalized.flatMap(({ repairs = [] }) => repairs)) stillDown.delete(id)
    return finalized
  })
  return { waves: steps, refusals }
}

function touchesOnlyDownMembers({ before }: PlannerModel, group: Id, draft: DraftStep, down: ReadonlySet<Id>): boolean {
  if (down.size === 0) return false

  const members = before.groups.get(group)?.members ?? []
  const touched = members.filter(({ id }) => draft.down.has(id) || draft.ownMembers.includes(id))
  return touched.length > 0 && touched.every(({ id }) => down.has(id))
}

/** A host with nothing to write is not stopped. */
function buildLockstep({ lockstep, writes }: DraftStep): LockstepPlan | undefined {
  if (lockstep === null) return undefined
  const { inCharge, isLast, apartSeconds } = lockstep
  const stop = filterValues(lockstep.stop, (_, host) => writes.some((write) => write.host === host))
  return omitUndefined({ inCharge, isLast, stop, apartSeconds })
}

function groupMargins(
  model: PlannerModel,
  state: GroupStateMidRollout,
  margin: FailureMarginCalculator,
  draft: DraftStep,
): readonly MarginWithTotal[] {
  const touched = groupsAffectedByStep(model, draft, false).filter((id) => wasGroupWorkingBeforeRollout(model, id))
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
  return { affects: stepAffectedHosts(model, draft, new Set(interrupts)), interrupts: interrupts.toSorted() }
}

/** Steps on the same host start together, because they are merged (see merge-steps.ts). */
function sortByStartOrder(wave: readonly DraftStep[]): readonly DraftStep[] {
  return [...Map.groupBy(wave, ({ writes }) => writes[0]?.host).values()].flat()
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
