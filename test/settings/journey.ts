/**
 * Finds deployable commits that lead from one lab to another, either directly or through the workarounds that refusals
 * suggest.
 */
import { renderers } from '../../renderers/index.ts'
import type { Id } from '../../renderers/shared/model/lab.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { addRemovedNodes } from '../../scripts/lib/hosts/state/removals.ts'
import { listJumpHosts } from '../../scripts/lib/rollout/planner-options.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import type { LabValues } from './lab-files.ts'
import { renderLabValues } from './state.ts'
import { findWorkaround } from './workarounds.ts'

export interface JourneyCommit {
  readonly to: LabValues
  readonly acceptOutage: readonly Id[]
  /** The manual steps to take first, or null if there are none. */
  readonly byHand: string | null
}

/**
 * `refused` counts the refusals along the way. Planning throws if a refusal suggests no workaround, or one that does
 * not work.
 */
export interface CommitJourney {
  readonly legs: readonly JourneyCommit[]
  readonly refused: number
}

export function planCommitJourney(from: LabValues, to: LabValues, maxDepth = 3): CommitJourney {
  const accepted = new Set<Id>()
  for (let refused = 0; ; refused++) {
    const [before, after] = [renderLabValues(from), renderLabValues(to)]
    const target = addRemovedNodes(after, before.hosts)
    const order = { last: listJumpHosts(after), acceptOutage: [...accepted] }
    const planned = planRollout(before, target, listRenderedFileChanges(before, target), renderers, order)
    if (planned.kind === 'rollout') {
      const byHand = planned.rollout.byHand?.map(({ manual }) => manual).join('\n') ?? null
      return { legs: [{ to, acceptOutage: [...accepted], byHand }], refused }
    }
    const workaround = findWorkaround(planned.refusals, from, to)
    if (workaround.kind === 'by-hand') {
      return { legs: [{ to, acceptOutage: [...accepted], byHand: workaround.commands }], refused: refused + 1 }
    }
    if (workaround.kind === 'commits') return planViaCommits(from, workaround.commits, refused + 1, maxDepth)
    if (workaround.groups.every((group) => accepted.has(group)))
      throw new Error(`${workaround.groups.join(', ')}: accepted, and refused again`)
    for (const group of workaround.groups) accepted.add(group)
  }
}

function planViaCommits(
  from: LabValues,
  commits: readonly LabValues[],
  refused: number,
  maxDepth: number,
): CommitJourney {
  if (maxDepth === 0) throw new Error('the way that is named is refused in its turn, again and again')
  const all = { legs: [] as JourneyCommit[], refused }
  let current = from
  for (const commit of commits) {
    const next = planCommitJourney(current, commit, maxDepth - 1)
    all.legs.push(...next.legs)
    all.refused += next.refused
    current = commit
  }
  return all
}
