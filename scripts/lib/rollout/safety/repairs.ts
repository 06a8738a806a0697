/**
 * Decides which steps may repair the members that are down, and when each member has to be healthy. A member may need
 * another one's repair, so it is judged as late as possible: before a healthy member of its groups changes, or at the end.
 */
import type { Id } from '../../../../renderers/renderer.ts'
import { omitUndefined, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import { groupsOfMembers, isPartOfRendering, type PlannerModel } from '../planner-model.ts'
import { guestsLosingAddress, writtenHosts, type Step } from '../rollout.ts'
import type { DraftStep } from '../steps/draft.ts'
import { restartedGuestNames } from '../steps/guest-restarts.ts'
import { extractHostFromMemberId } from './interruption.ts'

type RepairFields = Pick<Step, 'repairs' | 'mayStayDown' | 'awaits'>

/** Returns a lookup for each step's fields. A rollback judges no member, because it may restore what made one fail. */
export function planRepairs(
  model: PlannerModel,
  waves: readonly (readonly DraftStep[])[],
  isRollback: boolean,
): (draft: DraftStep) => RepairFields {
  if (model.downMembers.size === 0) return () => ({})

  const waveByStep = new Map(waves.flatMap((wave, index) => wave.map((draft) => [draft, index] as const)))
  const isEarlier = (a: DraftStep, b: DraftStep) => waveByStep.get(a)! < waveByStep.get(b)!
  const all = [...waveByStep.keys()]
  const repairSteps = [...findRepairSteps(model, isRollback ? [] : all)]

  const deferred = new Map<Id, { readonly step: DraftStep; readonly waiting: readonly DraftStep[] }>()
  for (const [id, step] of repairSteps) {
    const healthy = listHealthyPeers(model, [id])
    const waiting = all.filter((other) => isEarlier(step, other) && touchesAny(other, healthy))
    const hasOtherRepairs = repairSteps.some(([, other]) => other !== step)
    const isLast = all.every((other) => other === step || isEarlier(other, step) || waiting.includes(other))
    if (hasOtherRepairs || !isLast) deferred.set(id, { step, waiting })
  }

  return (draft) => {
    const repairs = repairSteps.flatMap(([id, step]) => (step === draft ? [id] : []))
    const mayStayDown = listRepairCandidates(model, draft).filter((id) => deferred.has(id) || !repairs.includes(id))
    const awaits = [...deferred].flatMap(([id, { waiting }]) => (waiting.includes(draft) ? [id] : []))
    return omitUndefined({
      repairs: unlessEmpty(repairs.toSorted()),
      mayStayDown: unlessEmpty(mayStayDown.toSorted()),
      awaits: unlessEmpty(awaits.toSorted()),
    })
  }
}

/** The members that are down and stay in the lab, and whose files, address or guest this step changes. */
export function listRepairCandidates({ downMembers, after }: PlannerModel, draft: DraftStep): readonly Id[] {
  if (downMembers.size === 0) return []

  const guests = [...restartedGuestNames(draft.restarts), ...guestsLosingAddress(draft)]
  const written = [...draft.ownMembers, ...writtenHosts(draft).map((host) => `${draft.part}@${host}`)]
  const isChanged = (id: Id) => written.includes(id) || guests.includes(extractHostFromMemberId(id))
  const stays = (id: Id) => after.deployed.has(id) || isPartOfRendering(after.rendering, id)
  return [...downMembers].filter((id) => isChanged(id) && stays(id))
}

/** Maps each member that is down to the last step that changes it. */
export function findRepairSteps(model: PlannerModel, ordered: readonly DraftStep[]): ReadonlyMap<Id, DraftStep> {
  return new Map(ordered.flatMap((draft) => listRepairCandidates(model, draft).map((id) => [id, draft] as const)))
}

/** The healthy members of the groups that these members are in. */
export function listHealthyPeers(model: PlannerModel, ids: readonly Id[]): readonly Id[] {
  const members = [...new Set(groupsOfMembers(model, ids))].flatMap((group) => group.members.map(({ id }) => id))
  return members.filter((id) => !model.downMembers.has(id) && model.before.deployed.has(id))
}

/** Whether the step changes or interrupts one of the members. */
export function touchesAny({ down, ownMembers }: DraftStep, ids: readonly Id[]): boolean {
  return ids.some((id) => down.has(id) || ownMembers.includes(id))
}
