/** Records, for each host that a rollout step writes to, what a rollback has to restore and what it cannot undo. */
import { inferRollbackScope, type Renderer, type RollbackScope } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { Step, StepChangesOnHost } from '../rollout.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { describePartActivation } from './part-activation.ts'

type Sides = { readonly before: LabRendering; readonly after: LabRendering }

export function addRollbackScopesToSteps(
  waves: readonly (readonly Step[])[],
  sides: Sides,
  renderers: readonly Renderer[],
): readonly (readonly Step[])[] {
  const byService = new Map(renderers.map((renderer) => [renderer.service, renderer]))
  const annotate = ({ service, layer }: Step, write: StepChangesOnHost): StepChangesOnHost => {
    const renderer = byService.get(service)
    const activation = describePartActivation(sides, renderer, layer, write)
    return { ...write, ...mergeRollbackScopes([renderer?.rollback?.(activation) ?? inferRollbackScope(activation)]) }
  }
  return waves.map((wave) => wave.map((step) => ({ ...step, writes: step.writes.map((item) => annotate(step, item)) })))
}

/**
 * Merges rollbacks into the `rollback` field of one write. Omits empty lists, and the field itself if nothing remains.
 */
export function mergeRollbackScopes(all: readonly RollbackScope[]): Pick<StepChangesOnHost, 'rollback'> {
  const state = unique(all.flatMap((item) => item.state ?? [])).toSorted()
  const created = all.flatMap((item) => item.created ?? [])
  const irreversible = unique(all.flatMap((item) => item.irreversible ?? []))
  const nextBoot = all.flatMap((item) => item.nextBoot ?? [])
  const rollback: RollbackScope = {
    ...(state.length === 0 ? {} : { state }),
    ...(created.length === 0 ? {} : { created }),
    ...(all.some(({ rerun }) => rerun === true) ? { rerun: true } : {}),
    ...(irreversible.length === 0 ? {} : { irreversible }),
    ...(nextBoot.length === 0 ? {} : { nextBoot }),
  }
  return Object.keys(rollback).length === 0 ? {} : { rollback }
}

/** Lists what a rollback of these steps cannot undo, without duplicates. */
export function listIrreversibleChanges(steps: readonly Pick<Step, 'writes'>[]): readonly string[] {
  return unique(steps.flatMap(({ writes }) => writes.flatMap(({ rollback }) => rollback?.irreversible ?? [])))
}
