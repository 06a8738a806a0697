/** Finds the steps whose crash watch can end as soon as the daemon proves that it has loaded its new files. */
import type { ReloadCheck, Renderer } from '../../../../renderers/renderer.ts'
import { groupsOfMembers, type PlannerModel } from '../planner-model.ts'
import type { ReloadedUnit } from '../rollout.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'
import { computeChangeSignature } from './change-signature.ts'
import type { DraftStep } from './draft.ts'
import { describePartActivation } from './rollback.ts'

/**
 * `waves` has all steps. A change of records qualifies on every host. With any other change, a canary keeps its full
 * watch, so only the steps qualify that follow the same change on another member of their group.
 */
export function findReloadChecks(
  model: PlannerModel,
  waves: readonly (readonly DraftStep[])[],
  renderers: readonly Renderer[],
): ReadonlyMap<DraftStep, ReloadedUnit> {
  const byService = new Map(renderers.map((renderer) => [renderer.service, renderer]))
  const checks = new Map<DraftStep, ReloadedUnit>()
  const canaryWaves = new Map<string, number>()
  for (const [wave, drafts] of waves.entries())
    for (const draft of drafts) {
      const reloaded = findReloadedUnit(model, draft, byService.get(draft.service))
      if (reloaded === null) continue

      const groups = groupsOfMembers(model, draft.ownMembers)
      if (reloaded.isRecordsOnly === true) {
        // A quorum may fail only after a protocol's timeout.
        if (groups.every(({ kind }) => kind === 'pool')) checks.set(draft, reloaded)
        continue
      }

      const key = JSON.stringify([groups[0]?.id, computeChangeSignature(model, draft)])
      const canaryWave = canaryWaves.get(key) ?? wave
      canaryWaves.set(key, canaryWave)
      if (canaryWave < wave) checks.set(draft, reloaded)
    }
  return checks
}

/** The step must reload one unit and start no other. That unit belongs to a group member, so the gate finds it running. */
function findReloadedUnit(model: PlannerModel, draft: DraftStep, renderer: Renderer | undefined): ReloadedUnit | null {
  const [write, ...others] = draft.writes
  if (renderer?.reloadCheck === undefined || write === undefined || others.length > 0) return null
  const isPlain = draft.down.size === 0 && draft.unknownTransition === null
  const isRunning = draft.ownMembers.length > 0 && draft.ownMembers.every((id) => model.before.deployed.has(id))
  const actions = write.acts.flatMap((act) => ('unit' in act ? [act] : []))
  const unit = actions.find((act) => act.do === 'reload')?.unit
  const isReload = actions.every((act) => act.unit === unit && ['enable', 'start', 'reload'].includes(act.do))
  if (!isPlain || !isRunning || draft.kind !== 'changed' || unit === undefined || !isReload) return null
  const sides = { before: model.before.rendering, after: model.after.rendering }
  const check = renderer.reloadCheck(describePartActivation(sides, renderer, draft.layer, write))
  return check !== null && isConclusive(check, draft) ? { unit, ...check } : null
}

/** From the router layer on, a bad change to a daemon may show only after a protocol's timeout. */
function isConclusive({ isKernelOnly }: ReloadCheck, { layer }: DraftStep): boolean {
  if (layer === layers.access) return isKernelOnly === true
  return layer === layers.applications || layer === layers.nameServices
}
