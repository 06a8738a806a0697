/**
 * Merges steps that are applied as one. The plan keeps them as separate numbered steps, from which the merge can be
 * derived. Storing merged steps would duplicate that information and change the format of older plans.
 */
import type { Id } from '../../../../renderers/renderer.ts'
import { compareStringsByCodeUnit, groupByKey, unique, sumBy } from '../../../../renderers/shared/collections.ts'
import type { GroupFailureMargin, Rollout, Step } from '../rollout.ts'
import { mergeSystemdUnitActions } from './merge-unit-actions.ts'
import { mergeRollbackScopes } from './rollback.ts'

/**
 * One change to a host, or to several hosts together, that is applied, tested and then confirmed or rolled back as a
 * whole.
 */
export interface MergedRolloutStep extends Omit<Step, 'service' | 'part'> {
  /** The ids of the merged steps, in order. `id` is the first. */
  readonly ids: readonly number[]
  readonly parts: readonly string[]
}

/** Merges the steps of a wave that write to the same single host. All other steps stay separate. */
export function mergeSameHostStepsInWave(wave: readonly Step[]): readonly MergedRolloutStep[] {
  return [...groupByKey(wave, ({ id, writes }) => (writes.length === 1 ? writes[0]?.host : id)).values()].map(
    mergeSteps,
  )
}

/** The step ids of each merged step that consists of more than one. */
export function listMergedStepIds({ waves }: Pick<Rollout, 'waves'>): readonly (readonly number[])[] {
  return waves.flatMap((wave) => mergeSameHostStepsInWave(wave).flatMap(({ ids }) => (ids.length > 1 ? [ids] : [])))
}

/** The planner merges steps only if they interrupt the same things, so each step's margins hold for the merged step. */
function mergeSteps(steps: readonly Step[]): MergedRolloutStep {
  const { service: _, part, ...single } = steps[0] as Step
  if (steps.length === 1) return { ...single, ids: [single.id], parts: [part] }
  const { reloaded: _reloaded, ...first } = single
  const union = (ids: (step: Step) => readonly Id[]) => unique(steps.flatMap(ids)).toSorted(compareStringsByCodeUnit)
  const writes = steps.flatMap((step) => step.writes)
  const restarts = union((step) => step.restarts ?? [])
  const readdresses = steps.flatMap((step) => step.readdresses ?? [])
  const peerMembers = union((step) => step.beside ?? [])
  const batchGroups = union((step) => step.batchGroups ?? [])
  // A reload check says nothing about another step's files for the same unit.
  const stepsActingOn = (unit: string) =>
    writes.filter(({ acts }) => acts.some((act) => 'unit' in act && act.unit === unit)).length
  const reloaded = steps.flatMap((step) => step.reloaded ?? []).filter(({ unit }) => stepsActingOn(unit) === 1)
  return {
    ...first,
    ids: steps.map(({ id }) => id),
    parts: steps.map((step) => step.part),
    layer: steps.reduce((max, { layer }) => (layer > max ? layer : max), first.layer),
    writes: [
      {
        host: writes[0]?.host ?? '',
        changes: writes.flatMap(({ changes }) => changes),
        acts: mergeSystemdUnitActions(writes.map(({ acts }) => acts)),
        ...mergeRollbackScopes(writes.flatMap(({ rollback }) => rollback ?? [])),
      },
    ],
    affects: union(({ affects }) => affects),
    interrupts: union(({ interrupts }) => interrupts),
    // The durations add up, because unit actions run one after another.
    maxSeconds: sumBy(steps, ({ maxSeconds }) => maxSeconds),
    seconds: Math.max(...steps.map(({ seconds = 0 }) => seconds)),
    groups: smallestMargins(steps.flatMap(({ groups }) => groups)),
    gate: union(({ gate }) => gate),
    missing: union(({ missing }) => missing),
    ...(peerMembers.length === 0 ? {} : { beside: peerMembers }),
    ...(batchGroups.length === 0 ? {} : { batchGroups }),
    ...(reloaded.length === 0 ? {} : { reloaded }),
    whole: union(({ whole }) => whole),
    completes: union(({ completes }) => completes),
    ways: steps.flatMap(({ ways }) => ways),
    ...(restarts.length === 0 ? {} : { restarts }),
    ...(readdresses.length === 0 ? {} : { readdresses }),
    because: unique(steps.flatMap(({ because }) => because)),
  }
}

function smallestMargins(margins: readonly GroupFailureMargin[]): readonly GroupFailureMargin[] {
  const sorted = margins.toSorted((a, b) => compareStringsByCodeUnit(a.group, b.group) || a.margin - b.margin)
  return [...groupByKey(sorted, ({ group }) => group).values()].map(([smallest]) => smallest as GroupFailureMargin)
}
