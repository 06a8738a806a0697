/**
 * Steps that are carried out as one. They stay steps of their own in the plan, each with its numbers: whoever reads it sees what is done where, and what
 * belongs together follows from it. A step of several parts would say the same twice, and older plans would have another form.
 */
import type { Id } from '../../../../renderers/renderer.ts'
import { byCodeUnits } from '../../bundle/canonical.ts'
import { mergedActs } from './acts.ts'
import { mergeRollbacks } from './rollback.ts'
import { grouped } from '../grouped.ts'
import type { GroupMargin, Rollout, Step } from '../rollout.ts'

/** One change of a host, or of several that change together: made, tested and confirmed as a whole, or taken back. */
export interface Joint extends Omit<Step, 'service' | 'part'> {
  /** Of its steps, in order; `id` is the first. */
  readonly ids: readonly number[]
  readonly parts: readonly string[]
}

/** The steps of a wave as they are carried out: those that write on one host together, all others alone. */
export function jointsOf(wave: readonly Step[]): readonly Joint[] {
  return [...grouped(wave, ({ id, writes }) => (writes.length === 1 ? writes[0]?.host : id)).values()].map(joined)
}

/** By what goes together in one step, the numbers of its steps; only where they are several. */
export function together({ waves }: Pick<Rollout, 'waves'>): readonly (readonly number[])[] {
  return waves.flatMap((wave) => jointsOf(wave).flatMap(({ ids }) => (ids.length > 1 ? [ids] : [])))
}

/** The planner puts steps together on one host only where they interrupt the same: so the numbers of each hold for all. */
function joined(steps: readonly Step[]): Joint {
  const { service: _, part, ...first } = steps[0] as Step
  if (steps.length === 1) return { ...first, ids: [first.id], parts: [part] }
  const all = (ids: (step: Step) => readonly Id[]) => [...new Set(steps.flatMap(ids))].toSorted(byCodeUnits)
  const writes = steps.flatMap((step) => step.writes)
  const restarts = all((step) => step.restarts ?? [])
  const readdresses = steps.flatMap((step) => step.readdresses ?? [])
  return {
    ...first,
    ids: steps.map(({ id }) => id),
    parts: steps.map((step) => step.part),
    layer: steps.reduce((most, { layer }) => (layer > most ? layer : most), first.layer),
    writes: [
      {
        host: writes[0]?.host ?? '',
        changes: writes.flatMap(({ changes }) => changes),
        acts: mergedActs(writes.map(({ acts }) => acts)),
        ...mergeRollbacks(writes.flatMap(({ rollback }) => rollback ?? [])),
      },
    ],
    affects: all(({ affects }) => affects),
    interrupts: all(({ interrupts }) => interrupts),
    // The units are told one after the other.
    maxSeconds: steps.reduce((sum, { maxSeconds }) => sum + maxSeconds, 0),
    seconds: Math.max(...steps.map(({ seconds = 0 }) => seconds)),
    groups: tightest(steps.flatMap(({ groups }) => groups)),
    gate: all(({ gate }) => gate),
    missing: all(({ missing }) => missing),
    whole: all(({ whole }) => whole),
    completes: all(({ completes }) => completes),
    ways: steps.flatMap(({ ways }) => ways),
    ...(restarts.length === 0 ? {} : { restarts }),
    ...(readdresses.length === 0 ? {} : { readdresses }),
    because: [...new Set(steps.flatMap(({ because }) => because))],
  }
}

function tightest(margins: readonly GroupMargin[]): readonly GroupMargin[] {
  const sorted = margins.toSorted((a, b) => byCodeUnits(a.group, b.group) || a.margin - b.margin)
  return [...grouped(sorted, ({ group }) => group).values()].map(([tight]) => tight as GroupMargin)
}
