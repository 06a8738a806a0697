/** The one-line verdict on a pull request, which describes what its merge will do. */
import { isKnownHostsOrSopsConfig } from '../bundle/revisions/code-changes.ts'
import { isFullRevert } from '../bundle/revisions/undeployed-base.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { summarizeFileChangeCounts } from './changes-summary.ts'
import {
  formatLabChangeHeadline,
  hasManualTask,
  hasNotableLabChangeEffects,
  isSafeText,
  noChangeHeadline,
} from './headline.ts'
import { pluralize } from '../plural.ts'
import { splitProblemsByAge } from './introduced-problems.ts'
import { getUndeployedBase, type PullRequestReviewCommentData } from './review-data.ts'

type Review = Omit<PullRequestReviewCommentData, 'head' | 'artifact'>

/** Starts with a status emoji, and contains only plain words, names and numbers. */
export function formatReviewVerdict(review: Review): string {
  const { problems, changes, plan, rehearsal } = review
  const errors = (problems ?? []).filter(({ severity }) => severity === 'error').length
  if (errors > 0) return `❌ ${pluralize(errors, 'error')} in the lab: nothing can be deployed`
  if (problems === null || changes === null || plan === null)
    return '❌ result unknown: the review did not finish; see the workflow log'
  if (plan.kind === 'refused') return `❌ ${summarizeFileChangeCounts(changes.diffs)}: not safe in any order`
  const { rollout, effects = [], edits } = plan
  const aboutBase = describeBase(review)
  const change = formatLabChangeHeadline(effects, rollout, edits)
  const headline = change === noChangeHeadline && aboutBase.length > 0 ? 'Changes no host by itself.' : change
  const remarks = [...describeUnsetSecrets(changes.unsetSecrets ?? []), ...aboutBase, ...listRemarks(review, rollout)]
  if (rehearsal?.well === false) return ['❌ The rehearsal found a problem.', headline, ...remarks].join(' ')
  const isNotable = remarks.length > 0 || rollout.byHand !== undefined || hasNotableLabChangeEffects(effects)
  const icon = isNotable ? '⚠️' : '✅'
  const aboutRehearsal = rollout.waves.length === 0 ? [] : describeRehearsal(review)
  return [isSafe(rollout) ? icon : '❌', headline, ...remarks, ...aboutRehearsal].join(' ')
}

/** Empty if the hosts are at the base, so that the merge deploys only the change. */
function describeBase({ changes, isDeployEnabled }: Review): readonly string[] {
  const base = getUndeployedBase({ changes })
  const { unfinished, included, reverted, missing } = base
  // Those who deploy from a workstation need not share the ref, so its absence alone says nothing.
  const isFirst = isDeployEnabled === true && changes?.sinceDeployed?.deployed === null
  return [
    isFirst && 'May deploy the whole lab, because no deployment is recorded.',
    reverted.length > 0 && `Reverts ${pluralize(reverted.length, 'undeployed commit')}.`,
    included.length > 0 && `Also deploys ${pluralize(included.length, 'earlier commit')}.`,
    unfinished !== null && !isFullRevert(base) && 'May be held, because an earlier deployment has not finished.',
    missing.length > 0 && `Lacks ${pluralize(missing.length, 'commit')} that the hosts have.`,
  ].filter((remark) => remark !== false)
}

function describeUnsetSecrets(secrets: readonly string[]): readonly string[] {
  const [first] = secrets
  if (first === undefined) return []
  const what = secrets.length === 1 && isSafeText(first) ? `the secret ${first}` : pluralize(secrets.length, 'secret')
  return [`Cannot be deployed, because ${what} ${secrets.length === 1 ? 'is' : 'are'} not set.`]
}

function listRemarks(
  { problems, changes, code, rehearsal, rehearsalJob }: Review,
  rollout: Rollout,
): readonly string[] {
  const warnings = splitProblemsByAge(problems ?? [], changes?.baseWarnings).introduced.filter(
    ({ rule }) => rule !== 'secret-unset' || changes?.unsetSecrets === undefined,
  )
  return [
    rehearsalJob?.state === 'failed' && rehearsal?.well !== false && 'The rehearsal did not finish.',
    warnings.length > 0 && `Has ${pluralize(warnings.length, 'warning')}.`,
    !code.every(isKnownHostsOrSopsConfig) && 'Also changes code.',
    code.some(isKnownHostsOrSopsConfig) && 'Also changes trusted keys.',
    hasManualTask(rollout) && 'Needs a manual step.',
  ].filter((remark) => remark !== false)
}

/** The states of a rehearsal that are only mentioned, and do not change the emoji. */
function describeRehearsal({ rehearsal, rehearsalJob }: Review): readonly string[] {
  const state = rehearsalJob?.state ?? 'passed'
  if (state === 'failed') return []
  if (state === 'passed') return rehearsal === null ? [] : ['Rehearsed.']
  return [`Rehearsal ${{ absent: 'not started', off: 'turned off', pending: 'pending' }[state]}.`]
}

function isSafe({ waves }: Rollout): boolean {
  return waves.flat().every(({ groups }) => groups.every(({ margin }) => margin >= 0))
}
