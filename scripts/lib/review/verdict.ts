/** The one-line verdict on a pull request. */
import { isKnownHostsOrSopsConfig } from '../bundle/revisions/code-changes.ts'
import type { Problem } from '../definition/problem.ts'
import type { RolloutPlan, Rollout } from '../rollout/rollout.ts'
import { summarizeFileChangeCounts } from './changes-summary.ts'
import { formatLabChangeHeadline, hasManualTask, hasNotableLabChangeEffects } from './headline.ts'
import { pluralize } from '../plural.ts'
import { splitProblemsByAge } from './introduced-problems.ts'
import type { PullRequestReviewCommentData } from './review-data.ts'

/** Starts with a status emoji, and contains only plain words, names and numbers. */
export function formatReviewVerdict({
  problems,
  changes,
  plan,
  rehearsal,
  rehearsalJob,
  code,
}: Omit<PullRequestReviewCommentData, 'head' | 'artifact'>): string {
  const errors = (problems ?? []).filter(({ severity }) => severity === 'error').length
  if (errors > 0) return `❌ ${pluralize(errors, 'error')} in the lab: nothing can be deployed`
  if (problems === null || changes === null || plan === null)
    return '❌ result unknown: the review did not finish; see the workflow log'
  if (plan.kind === 'refused') return `❌ ${summarizeFileChangeCounts(changes.diffs)}: not safe in any order`
  const { introduced } = splitProblemsByAge(problems, changes.baseWarnings)
  return rolloutVerdict(plan, introduced, { rehearsal, rehearsalJob, code })
}

function rolloutVerdict(
  { rollout, effects = [] }: Extract<RolloutPlan, { kind: 'rollout' }>,
  problems: readonly Problem[],
  { rehearsal, rehearsalJob, code }: Pick<PullRequestReviewCommentData, 'rehearsal' | 'rehearsalJob' | 'code'>,
): string {
  const remarks = [
    rehearsalJob?.state === 'failed' && rehearsal?.well !== false && 'The rehearsal did not finish.',
    problems.length > 0 && `Has ${pluralize(problems.length, 'warning')}.`,
    !code.every(isKnownHostsOrSopsConfig) && 'Also changes code.',
    code.some(isKnownHostsOrSopsConfig) && 'Also changes trusted keys.',
    hasManualTask(rollout) && 'Needs a manual step.',
  ].filter((remark) => remark !== false)
  const headline = formatLabChangeHeadline(effects, rollout)
  if (rehearsal?.well === false) return ['❌ The rehearsal found a problem.', headline, ...remarks].join(' ')
  const isNotable = remarks.length > 0 || rollout.byHand !== undefined || hasNotableLabChangeEffects(effects)
  const icon = isNotable ? '⚠️' : '✅'
  const note = rehearsalNotes[rehearsalJob?.state ?? 'passed']
  const notes =
    rollout.waves.length === 0 || note === null || (note === 'Rehearsed.' && rehearsal === null) ? [] : [note]
  return [isSafe(rollout) ? icon : '❌', headline, ...notes, ...remarks].join(' ')
}

const rehearsalNotes = {
  absent: 'Rehearsal not started.',
  off: 'Rehearsal turned off.',
  pending: 'Rehearsal pending.',
  passed: 'Rehearsed.',
  failed: null,
}

function isSafe({ waves }: Rollout): boolean {
  return waves.flat().every(({ groups }) => groups.every(({ margin }) => margin >= 0))
}
