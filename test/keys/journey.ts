/** From one lab to another by commits that can be deployed: directly, or by the ways that refusals name. */
import { renderers } from '../../renderers/index.ts'
import type { Id } from '../../renderers/shared/model/lab.ts'
import { compare } from '../../scripts/lib/bundle/compare.ts'
import { withDeparting } from '../../scripts/lib/deployment/state/departing.ts'
import { jumpHosts } from '../../scripts/lib/rollout/planner-options.ts'
import { plan } from '../../scripts/lib/rollout/plan.ts'
import type { LabFiles } from './lab-files.ts'
import { renderingOf } from './state.ts'
import { wayOut } from './ways.ts'

export interface Leg {
  readonly to: LabFiles
  readonly acceptOutage: readonly Id[]
  /** What a person does first; null where that is nothing. */
  readonly byHand: string | null
}

/** `refused`: how often a commit was, on the way. Throws where a refusal names no way, or one that does not lead there. */
export interface Journey {
  readonly legs: readonly Leg[]
  readonly refused: number
}

export function journey(from: LabFiles, to: LabFiles, patience = 3): Journey {
  const accepted = new Set<Id>()
  for (let refused = 0; ; refused++) {
    const [before, after] = [renderingOf(from), renderingOf(to)]
    const target = withDeparting(after, before.hosts)
    const order = { last: jumpHosts(after), acceptOutage: [...accepted] }
    const planned = plan(before, target, compare(before, target), renderers, order)
    if (planned.kind === 'rollout') {
      const byHand = planned.rollout.byHand?.map(({ manual }) => manual).join('\n') ?? null
      return { legs: [{ to, acceptOutage: [...accepted], byHand }], refused }
    }
    const way = wayOut(planned.refusals, from, to)
    if (way.kind === 'by-hand') {
      return { legs: [{ to, acceptOutage: [...accepted], byHand: way.commands }], refused: refused + 1 }
    }
    if (way.kind === 'commits') return inCommits(from, way.commits, refused + 1, patience)
    if (way.groups.every((group) => accepted.has(group)))
      throw new Error(`${way.groups.join(', ')}: accepted, and refused again`)
    for (const group of way.groups) accepted.add(group)
  }
}

function inCommits(from: LabFiles, commits: readonly LabFiles[], refused: number, patience: number): Journey {
  if (patience === 0) throw new Error('the way that is named is refused in its turn, again and again')
  const all = { legs: [] as Leg[], refused }
  let at = from
  for (const commit of commits) {
    const next = journey(at, commit, patience - 1)
    all.legs.push(...next.legs)
    all.refused += next.refused
    at = commit
  }
  return all
}
