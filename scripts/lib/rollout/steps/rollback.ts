/** Adds to each write of a rollout what a rollback has to restore on its host, and what it cannot. */
import {
  inferredRollback,
  type ChangedFile,
  type Json,
  type Renderer,
  type Rollback,
} from '../../../../renderers/renderer.ts'
import type { Change } from '../../bundle/change.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import type { Step, Write } from '../rollout.ts'

type Sides = { readonly before: Rendering; readonly after: Rendering }

export function withRollbacks(
  waves: readonly (readonly Step[])[],
  sides: Sides,
  renderers: readonly Renderer[],
): readonly (readonly Step[])[] {
  const byService = new Map(renderers.map((renderer) => [renderer.service, renderer]))
  const annotate = ({ service, layer }: Step, write: Write): Write => {
    const renderer = byService.get(service)
    const activation = {
      layer,
      acts: write.acts,
      files: write.changes.map((change) => changedFile(change, sides.after)),
      before: settingsOf(sides.before, write.host, renderer),
      after: settingsOf(sides.after, write.host, renderer),
    }
    return { ...write, ...mergeRollbacks([renderer?.rollback?.(activation) ?? inferredRollback(activation)]) }
  }
  return waves.map((wave) => wave.map((step) => ({ ...step, writes: step.writes.map((each) => annotate(step, each)) })))
}

/** The `rollback` of a write that does all of these. Empty lists are left out, and so is an empty whole. */
export function mergeRollbacks(all: readonly Rollback[]): Pick<Write, 'rollback'> {
  const state = [...new Set(all.flatMap((each) => each.state ?? []))].toSorted()
  const created = all.flatMap((each) => each.created ?? [])
  const irreversible = [...new Set(all.flatMap((each) => each.irreversible ?? []))]
  const rollback: Rollback = {
    ...(state.length === 0 ? {} : { state }),
    ...(created.length === 0 ? {} : { created }),
    ...(all.some(({ rerun }) => rerun === true) ? { rerun: true } : {}),
    ...(irreversible.length === 0 ? {} : { irreversible }),
  }
  return Object.keys(rollback).length === 0 ? {} : { rollback }
}

/** What a rollback of these steps cannot undo, each once. */
export function irreversibleIn(steps: readonly Pick<Step, 'writes'>[]): readonly string[] {
  return [...new Set(steps.flatMap(({ writes }) => writes.flatMap(({ rollback }) => rollback?.irreversible ?? [])))]
}

function changedFile({ path, kind, contentAfter }: Change, { contents }: Rendering): ChangedFile {
  const text = () => (contents[contentAfter ?? ''] ?? []).filter((piece) => typeof piece === 'string').join('')
  return { path, kind, text }
}

function settingsOf({ hosts }: Rendering, host: string, renderer: Renderer | undefined): Json | null {
  const service = hosts[host]?.services[renderer?.service ?? '']
  return service !== undefined && service.version === renderer?.version ? service.settings : null
}
