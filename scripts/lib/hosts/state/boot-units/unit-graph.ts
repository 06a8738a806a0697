/** Follows a unit back to the targets of a boot, through what the host has reported. Pure. */
import type { HostStatusReply } from '../../client/inspection.ts'

export interface UnitGraph {
  readonly states: Readonly<Record<string, HostStatusReply['unit'][number]['state']>>
  readonly parents: HostStatusReply['unit-parent']
}

/** A unit that keeps itself or another unit from starting at boot. */
export interface BootBlocker {
  readonly unit: string
  readonly state: 'disabled' | 'masked' | 'missing'
  /** Set if it only depends on the other unit, and so has a job of its own. */
  readonly isDependent?: true
}

/**
 * "on-demand" is for a unit that is not meant to start at boot, such as a hook for a device or for the shutdown. The
 * blockers form a chain, the nearest first, and all of them must go.
 */
type BootVerdict = 'starts' | 'on-demand' | readonly BootBlocker[]

/** Empty if the unit starts at boot or only on demand. */
export function findBootBlockers(graph: UnitGraph, unit: string): readonly BootBlocker[] {
  const verdict = judgeUnit(graph, unit, [])
  return typeof verdict === 'string' ? [] : verdict
}

export function resolveUnitAlias({ parents }: UnitGraph, unit: string): string {
  return parents.find((edge) => edge.unit === unit && edge.kind === 'alias')?.parent ?? unit
}

function judgeUnit(graph: UnitGraph, unit: string, path: readonly string[]): BootVerdict {
  const state = graph.states[unit]
  if (state === undefined) return 'on-demand'
  if (state === 'starts') return state
  if (state === 'masked' || state === 'missing') return [{ unit, state }]
  const visited = [...path, unit]
  const judgeParents = (...kinds: readonly UnitGraph['parents'][number]['kind'][]) => {
    const edges = graph.parents.filter((edge) => edge.unit === unit && kinds.includes(edge.kind))
    const parents = new Set(edges.map(({ parent }) => parent).filter((parent) => !visited.includes(parent)))
    return [...parents].map((parent) => judgeUnit(graph, parent, visited))
  }
  const links = judgeParents('link', 'alias')
  const others = [...judgeParents('trigger'), ...judgeParents('dependency').map(markAsDependent)]
  if ([...links, ...others].includes('starts')) return 'starts'
  if (state === 'static') return chooseBestVerdict([...links, ...others])
  const onceEnabled = chooseBestVerdict(judgeParents('install'))
  const linked = chooseBestVerdict(links)
  // A link that starts the unit on demand does not replace the one that would start it at boot.
  if (links.length > 0 && (linked !== 'on-demand' || onceEnabled !== 'starts')) return linked
  return [{ unit, state: 'disabled' }, ...(typeof onceEnabled === 'string' ? [] : onceEnabled)]
}

function markAsDependent(verdict: BootVerdict): BootVerdict {
  return typeof verdict === 'string' ? verdict : verdict.map((blocker) => ({ ...blocker, isDependent: true }))
}

function chooseBestVerdict(verdicts: readonly BootVerdict[]): BootVerdict {
  if (verdicts.includes('starts')) return 'starts'
  if (verdicts.includes('on-demand')) return 'on-demand'
  const chains = verdicts.filter((verdict) => typeof verdict !== 'string')
  return chains.find((chain) => chain.every(({ state }) => state === 'disabled')) ?? chains[0] ?? 'on-demand'
}
