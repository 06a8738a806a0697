/**
 * Merges steps that are applied as one. The plan keeps them as separate numbered steps, from which the merge can be
 * derived. Storing merged steps would duplicate that information and change the format of older plans.
 */
import type { Id, HostAction } from '../../../../renderers/renderer.ts'
import { compareStrings, unique, sumBy, unlessEmpty, omitUndefined } from '../../../../renderers/shared/collections.ts'
import {
  endsGroupSoaks,
  type GroupFailureMargin,
  type HostWrite,
  type ReloadedUnit,
  type Rollout,
  type Step,
} from '../rollout.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import { mergeRollbackScopes } from './rollback.ts'

/**
 * One change to a host, or to several hosts together, that is applied, tested and then confirmed or rolled back as a
 * whole.
 */
export interface MergedStep extends Omit<Step, 'service' | 'part'> {
  /** The ids of the merged steps, in order. `id` is the first. */
  readonly ids: readonly number[]
  readonly parts: readonly string[]
  /** The groups in `whole` that need no soak once the checks in `reloaded` have passed. Absent if there are none. */
  readonly provenGroups?: readonly Id[]
}

/** Merges the steps of a wave that write to the same single host. All other steps stay separate. */
export function mergeSameHostStepsInWave(wave: readonly Step[]): readonly MergedStep[] {
  const byHost = Map.groupBy(wave, ({ id, writes }) => (writes.length === 1 ? writes[0]?.host : id))
  return [...byHost.values()].map(mergeSteps)
}

/** The step ids of each merged step that consists of more than one. */
export function listMergedStepIds({ waves }: Pick<Rollout, 'waves'>): readonly (readonly number[])[] {
  return waves.flatMap((wave) => mergeSameHostStepsInWave(wave).flatMap(({ ids }) => (ids.length > 1 ? [ids] : [])))
}

/** The planner merges steps only if they interrupt the same things, so each step's margins hold for the merged step. */
function mergeSteps(steps: readonly Step[]): MergedStep {
  const { service: _, part, ...single } = steps[0] as Step
  if (steps.length === 1)
    return { ...single, ids: [single.id], parts: [part], ...findProvenGroups(steps, single.reloaded ?? []) }
  const { reloaded: _reloaded, ...first } = single
  const union = (ids: (step: Step) => readonly Id[]) => unique(steps.flatMap(ids)).toSorted()
  const writes = steps.flatMap((step) => step.writes)
  const restarts = unlessEmpty(union((step) => step.restarts ?? []))
  const readdresses = unlessEmpty(steps.flatMap((step) => step.readdresses ?? []))
  const renews = unlessEmpty(union((step) => step.renews ?? []))
  const repairs = unlessEmpty(union((step) => step.repairs ?? []))
  const mayStayDown = unlessEmpty(union((step) => step.mayStayDown ?? []))
  const awaits = unlessEmpty(union((step) => step.awaits ?? []))
  const beside = unlessEmpty(union((step) => step.beside ?? []))
  const batchGroups = unlessEmpty(union((step) => step.batchGroups ?? []))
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
        acts: mergeSystemdUnitActions(sortRemovalsFirst(writes).map(({ acts }) => acts)),
        ...omitUndefined({ unusedUnits: unlessEmpty(writes.flatMap(({ unusedUnits = [] }) => unusedUnits)) }),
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
    ...omitUndefined({ repairs, mayStayDown, awaits, beside, batchGroups, reloaded: unlessEmpty(reloaded) }),
    ...findProvenGroups(steps, reloaded),
    whole: union(({ whole }) => whole),
    completes: union(({ completes }) => completes),
    ways: steps.flatMap(({ ways }) => ways),
    ...omitUndefined({ restarts, renews, readdresses }),
    because: unique(steps.flatMap(({ because }) => because)),
  }
}

/** A group keeps its soak if any of the steps needs it. */
function findProvenGroups(steps: readonly Step[], checks: readonly ReloadedUnit[]): Pick<MergedStep, 'provenGroups'> {
  const isProven = ({ reloaded = [] }: Step) => reloaded.some((each) => checks.includes(each) && endsGroupSoaks(each))
  const soaked = new Set(steps.flatMap((step) => (isProven(step) ? [] : step.whole)))
  const proven = unique(steps.flatMap(({ whole }) => whole)).filter((id) => !soaked.has(id))
  return omitUndefined({ provenGroups: unlessEmpty(proven) })
}

/** A unit that loses its item must free its port before the unit of a new item starts. */
function sortRemovalsFirst(writes: readonly HostWrite[]): readonly HostWrite[] {
  if (writes.every(({ unusedUnits }) => unusedUnits === undefined)) return writes
  const isRemoval = ({ changes }: HostWrite) => changes.every(({ kind }) => kind === 'removed')
  return writes.toSorted((a, b) => Number(isRemoval(b)) - Number(isRemoval(a)))
}

function smallestMargins(margins: readonly GroupFailureMargin[]): readonly GroupFailureMargin[] {
  const sorted = margins.toSorted((a, b) => compareStrings(a.group, b.group) || a.margin - b.margin)
  return [...Map.groupBy(sorted, ({ group }) => group).values()].map(([smallest]) => smallest as GroupFailureMargin)
}

/** The order of actions on the same unit. */
const ranks = { stop: 0, disable: 1, enable: 2, start: 3, reload: 4, restart: 4 } as const

/**
 * Merges action lists without duplicates. A restart replaces a start or reload of the same unit. Enable precedes start,
 * and start precedes reload and restart. Otherwise each list keeps its order, and the first list wins in a conflict.
 */
export function mergeSystemdUnitActions(lists: readonly (readonly HostAction[])[]): readonly HostAction[] {
  const restarted = new Set(lists.flat().flatMap((act) => ('unit' in act && act.do === 'restart' ? [act.unit] : [])))
  // Deduplicate first, because the files of a part usually share one list.
  const chains = unique(lists).map((list) => list.map((act) => promoteToRestart(act, restarted)))
  const acts = new Map(chains.flat().map((act) => [canonicalJson(act), act]))
  return topologicalSort([...acts.keys()], orderingEdges(chains, acts)).map((key) => acts.get(key) as HostAction)
}

function promoteToRestart(act: HostAction, restarted: ReadonlySet<string>): HostAction {
  const replaced = 'unit' in act && (act.do === 'start' || act.do === 'reload') && restarted.has(act.unit)
  return replaced ? { unit: act.unit, do: 'restart' } : act
}

function orderingEdges(chains: readonly HostAction[][], acts: ReadonlyMap<string, HostAction>): [string, string][] {
  const listed = chains.flatMap((chain) => {
    const keys = unique(chain.map((act) => canonicalJson(act)))
    return keys.slice(1).map((key, index): [string, string] => [keys[index] as string, key])
  })
  const pairs = [...acts].flatMap(([a, first]) =>
    [...acts].filter(([, second]) => precedes(first, second)).map(([b]): [string, string] => [a, b]),
  )
  // For actions on the same unit, `ranks` overrides the order in a list.
  return [...listed.filter(([a, b]) => !pairs.some(([c, d]) => a === d && b === c)), ...pairs]
}

function precedes(a: HostAction, b: HostAction): boolean {
  return 'unit' in a && 'unit' in b && a.unit === b.unit && ranks[a.do] < ranks[b.do]
}

/** Ties and cycles are resolved in order of appearance. */
function topologicalSort(keys: readonly string[], before: readonly [string, string][]): readonly string[] {
  const remaining = [...keys]
  const placed: string[] = []
  while (remaining.length > 0) {
    const readyIndex = remaining.findIndex((key) => !before.some(([a, b]) => b === key && remaining.includes(a)))
    placed.push(...remaining.splice(Math.max(readyIndex, 0), 1))
  }
  return placed
}
