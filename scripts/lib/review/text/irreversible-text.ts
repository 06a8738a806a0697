/** What a plan says about changes that a rollback cannot undo. */
import { harmless } from '../../definition/shown.ts'
import { grouped } from '../../rollout/grouped.ts'
import type { Step } from '../../rollout/rollout.ts'
import { irreversibleIn } from '../../rollout/steps/rollback.ts'
import { stepWords } from '../step-numbers.ts'

const maxLines = 12

export function irreversibleLines(steps: readonly Step[]): readonly string[] {
  const all = steps.flatMap((step) => irreversibleIn([step]).map((what) => ({ id: step.id, what })))
  const lines = [...grouped(all, ({ what }) => what)].map(
    ([what, same]) => `A rollback of ${stepWords(same.map(({ id }) => id))} cannot undo ${harmless(what)}.`,
  )
  const more = lines.length - maxLines
  return more > 0 ? [...lines.slice(0, maxLines), `… and ${more} more that cannot be undone: --json has all`] : lines
}
