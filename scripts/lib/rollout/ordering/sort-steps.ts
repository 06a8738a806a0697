/** The default order of steps: the least risky first, and none before its dependencies. */
import { compareCodeUnits } from '../../bundle/canonical.ts'
import type { DraftStep } from '../steps/draft.ts'
import type { PartStepBatch, StepPrecedence } from './precedence.ts'

/**
 * Sorts by layer, except that a part comes after new parts that it needs, and is removed before parts that it needed.
 * Within a part, additions come first, so that a group grows before it is interrupted, and removals last. Next, the
 * hosts in `last` go at the end, preceded by steps that interrupt a master. Ties follow the group's member order
 * (standbys first), then the host name.
 */
export function sortStepsByPrecedence({ batches, waitsFor, compare }: StepPrecedence): readonly DraftStep[] {
  const remaining = batches.toSorted(
    (a, b) => a.layer - b.layer || compareCodeUnits(a.name, b.name) || Number(a.leaves) - Number(b.leaves),
  )
  const done: PartStepBatch[] = []
  while (remaining.length > 0) {
    // Parts with circular dependencies are ordered by layer.
    const readyIndex = remaining.findIndex((batch) => !remaining.some((other) => waitsFor(batch, other)))
    done.push(...remaining.splice(Math.max(readyIndex, 0), 1))
  }
  return done.flatMap(({ drafts }) =>
    drafts.toSorted((a, b) => compare(a, b) || compareCodeUnits(firstHost(a), firstHost(b))),
  )
}

function firstHost(draft: DraftStep): string {
  return draft.writes[0]?.host ?? ''
}
