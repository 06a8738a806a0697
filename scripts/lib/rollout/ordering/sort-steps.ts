/** The default order of steps: the least risky first, and none before its dependencies. */
import { compareStringsByCodeUnit } from '../../../../renderers/shared/collections.ts'
import type { DraftStep } from '../steps/draft.ts'
import type { PartBatch, StepOrderingRules } from './precedence.ts'

/**
 * Sorts by risk layer, except that a part is added after the new parts that it needs, and removed before the parts that
 * it needed. Within a part, the rules are:
 * 1. Additions come first, so that a group grows before it is interrupted. Removals come last.
 * 2. The hosts in `last` go at the end, preceded by steps that interrupt a master.
 * 3. Ties follow the group's member order (standbys first), then the host name.
 */
export function sortStepsByOrderingRules({ batches, waitsFor, compare }: StepOrderingRules): readonly DraftStep[] {
  const remaining = batches.toSorted(
    (a, b) =>
      a.layer - b.layer || compareStringsByCodeUnit(a.name, b.name) || Number(a.isRemoval) - Number(b.isRemoval),
  )
  const done: PartBatch[] = []
  while (remaining.length > 0) {
    // Parts with circular dependencies are ordered by layer.
    const readyIndex = remaining.findIndex((batch) => !remaining.some((other) => waitsFor(batch, other)))
    done.push(...remaining.splice(Math.max(readyIndex, 0), 1))
  }
  return done.flatMap(({ drafts }) =>
    drafts.toSorted((a, b) => compare(a, b) || compareStringsByCodeUnit(firstHost(a), firstHost(b))),
  )
}

function firstHost(draft: DraftStep): string {
  return draft.writes[0]?.host ?? ''
}
