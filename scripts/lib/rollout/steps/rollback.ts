/** Records, for each host that a rollout step writes to, what a rollback has to restore and what it cannot undo. */
import {
  inferRollbackScope,
  type Renderer,
  type RollbackScope,
  type ChangedFile,
  type Json,
  type PartActivation,
  type RolloutLayer,
} from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { Step, HostWrite, Rollout } from '../rollout.ts'
import { unique, omitUndefined, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import type { FileChange } from '../../bundle/compare.ts'

type Sides = { readonly before: LabRendering; readonly after: LabRendering }

export function addRollbackScopes(waves: Rollout['waves'], sides: Sides, renderers: readonly Renderer[]): Step[][] {
  const byService = new Map(renderers.map((renderer) => [renderer.service, renderer]))
  const annotate = ({ service, layer }: Step, write: HostWrite): HostWrite => {
    const renderer = byService.get(service)
    const activation = describePartActivation(sides, renderer, layer, write)
    return { ...write, ...mergeRollbackScopes([renderer?.rollback?.(activation) ?? inferRollbackScope(activation)]) }
  }
  return waves.map((wave) => wave.map((step) => ({ ...step, writes: step.writes.map((item) => annotate(step, item)) })))
}

/**
 * Merges rollbacks into the `rollback` field of one write. Omits empty lists, and the field itself if nothing remains.
 */
export function mergeRollbackScopes(all: readonly RollbackScope[]): Pick<HostWrite, 'rollback'> {
  const rollback: RollbackScope = omitUndefined({
    state: unlessEmpty(unique(all.flatMap(({ state = [] }) => state)).toSorted()),
    created: unlessEmpty(all.flatMap(({ created = [] }) => created)),
    rerun: all.some(({ rerun }) => rerun === true) || undefined,
    irreversible: unlessEmpty(unique(all.flatMap(({ irreversible = [] }) => irreversible))),
    nextBoot: unlessEmpty(all.flatMap(({ nextBoot = [] }) => nextBoot)),
  })
  return Object.keys(rollback).length === 0 ? {} : { rollback }
}

/** Lists what a rollback of these steps cannot undo, without duplicates. */
export function listIrreversibleChanges(steps: readonly Pick<Step, 'writes'>[]): readonly string[] {
  return unique(steps.flatMap(({ writes }) => writes.flatMap(({ rollback }) => rollback?.irreversible ?? [])))
}

/** Describes a step's change on one host to its renderer. */
export function describePartActivation(
  { before, after }: Sides,
  renderer: Renderer | undefined,
  layer: RolloutLayer,
  { host, acts, changes }: HostWrite,
): PartActivation<Json> {
  const files = changes.map((change) => changedFile(change, after))
  const settings = ({ hosts }: LabRendering) => {
    const service = hosts[host]?.services[renderer?.service ?? '']
    return service !== undefined && service.version === renderer?.version ? service.settings : null
  }
  return { layer, acts, files, before: settings(before), after: settings(after) }
}

function changedFile({ path, kind, stays, contentAfter }: FileChange, { contents }: LabRendering): ChangedFile {
  const text = () => (contents[contentAfter ?? ''] ?? []).filter((piece) => typeof piece === 'string').join('')
  return { path, kind, text, ...(stays === undefined ? {} : { stays }) }
}
