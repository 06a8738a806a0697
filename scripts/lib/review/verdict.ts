/** What a pull request comes to, in one line. */
import { isTrust } from '../bundle/revisions/code-changes.ts'
import type { Problem } from '../definition/problem.ts'
import type { Plan, Rollout } from '../rollout/rollout.ts'
import { changesSummary } from './changes-summary.ts'
import { formatHeadline, needsAttention } from './headline.ts'
import type { Review } from './markdown/comment.ts'
import { plural } from '../plural.ts'

/** Plain words, names and numbers only; begins with a sign. */
export function verdictOf({ problems, changes, plan, rehearsal, code }: Omit<Review, 'head' | 'artifact'>): string {
  const errors = (problems ?? []).filter(({ severity }) => severity === 'error').length
  if (errors > 0) return `❌ ${plural(errors, 'error')} in the lab: nothing can be deployed`
  if (problems === null || changes === null || plan === null)
    return '❌ not known: the review broke off, and the log of its run says why'
  if (plan.kind === 'refused') return `❌ ${changesSummary(changes.diffs)}: not safe in any order`
  return planned(plan, problems, { rehearsal, code })
}

function planned(
  { rollout, effects = [] }: Extract<Plan, { kind: 'rollout' }>,
  problems: readonly Problem[],
  { rehearsal, code }: Pick<Review, 'rehearsal' | 'code'>,
): string {
  const remarks = [
    problems.length > 0 && `Has ${plural(problems.length, 'warning')}.`,
    !code.every(isTrust) && 'Changes code too.',
    code.some(isTrust) && 'Changes whom it trusts too.',
    rollout.byHand !== undefined && 'Needs a manual step.',
  ].filter((remark) => remark !== false)
  const headline = formatHeadline(effects, rollout)
  const isRehearsed = rehearsal !== null && rollout.waves.length > 0
  if (isRehearsed && !rehearsal.well) return ['❌ The rehearsal found a problem.', headline, ...remarks].join(' ')
  const sign = remarks.length > 0 || needsAttention(effects) ? '⚠️' : '✅'
  return [isSafe(rollout) ? sign : '❌', headline, ...(isRehearsed ? ['Rehearsed.'] : []), ...remarks].join(' ')
}

function isSafe({ waves }: Rollout): boolean {
  return waves.flat().every(({ groups }) => groups.every(({ margin }) => margin >= 0))
}
