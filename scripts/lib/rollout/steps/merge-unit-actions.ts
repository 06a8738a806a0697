/** Merges the unit actions that a step's files trigger on one host. */
import type { HostAction } from '../../../../renderers/renderer.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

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

function orderingEdges(
  chains: readonly (readonly HostAction[])[],
  acts: ReadonlyMap<string, HostAction>,
): readonly [string, string][] {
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
