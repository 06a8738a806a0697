/** Guests that are redundant (anti-affinity) or depend on each other (`after`) never get a change together. */
import { groupByKey } from '../../../../renderers/shared/collections.ts'
import { hasDeployedFiles, type PlannerModel } from '../planner-model.ts'
import type { StepLocks } from '../safety/claims.ts'
import { isLowRiskStep } from '../safety/step-risk.ts'
import type { DraftStep } from '../steps/draft.ts'

/** New guests get no locks, because nothing relies on them yet. Neither does a low-risk step that only writes files. */
export function relatedGuestOrderingLocks(model: PlannerModel): (draft: DraftStep) => StepLocks {
  const { guestOrder = [], antiAffinity = {} } = model.after.rendering
  const guests = guestOrder.filter(({ name }) => hasDeployedFiles(model, name))
  const names = new Map(guests.map(({ vmid, name }) => [vmid, name]))
  const needed = new Set(guests.flatMap(({ after = [] }) => after))
  const locks = [
    ...Object.entries(antiAffinity).flatMap(([rule, vmids]) =>
      vmids.flatMap((vmid) => names.get(vmid) ?? []).map((guest) => ({ guest, key: `apart ${rule}`, mode: guest })),
    ),
    ...guests.flatMap(({ name: guest, after = [] }) => [
      ...(needed.has(guest) ? [{ guest, key: `after ${guest}`, mode: 'needed' }] : []),
      ...after.map((other) => ({ guest, key: `after ${other}`, mode: 'dependant' })),
    ]),
  ]
  const locksByGuest = groupByKey(locks, ({ guest }) => guest)
  return (draft) =>
    new Map(
      draft.writes
        .filter(({ acts }) => acts.length > 0 || !isLowRiskStep(draft))
        .flatMap(({ host }) => locksByGuest.get(host) ?? [])
        .map(({ key, mode }) => [`${key}, ${draft.part}`, mode]),
    )
}
