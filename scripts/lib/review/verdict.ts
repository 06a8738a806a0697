/** The one-line verdict on a pull request, which describes what its merge will do. */
import { isKnownHostsOrSopsConfig } from '../bundle/revisions/code-changes.ts'
import { canBeHeld, type UndeployedBase } from '../bundle/revisions/undeployed-commits.ts'
import { hasStepsToRehearse } from '../rehearsal/rehearsed-steps.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { pluralize, inflect } from '../../../renderers/shared/words.ts'
import { summarizeFileChangeCounts } from './changes-summary.ts'
import {
  describeFirstEffects,
  formatLabChangeHeadline,
  hasManualTask,
  isSafeText,
  noChangeHeadline,
} from './headline.ts'
import { splitProblemsByAge, getUndeployedBase, type ReviewData } from './review-data.ts'

type Review = Omit<ReviewData, 'head' | 'artifact'>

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
  const isFromDeployed = changes.undeployedBase?.comparedWith === 'deployed'
  const withoutSteps = isFromDeployed ? 'Restores the deployed configuration.' : 'Changes no host by itself.'
  const headline = change === noChangeHeadline && aboutBase.length > 0 ? withoutSteps : change
  const remarks = [...describeUnsetSecrets(changes.unsetSecrets ?? []), ...aboutBase, ...listRemarks(review, rollout)]
  if (rehearsal?.well === false) return ['❌ The rehearsal found a problem.', headline, ...remarks].join(' ')
  const isAfterFailure = isFromDeployed || getUndeployedBase(review).unfinished !== null
  const hasRisks = effects.some(({ severity }) => severity !== 'info')
  const isNotable = remarks.length > 0 || isAfterFailure || rollout.byHand !== undefined || hasRisks
  const icon = isNotable ? '⚠️' : '✅'
  const aboutRehearsal = hasStepsToRehearse(rollout) ? describeRehearsal(review) : []
  return [isSafe(rollout) ? icon : '❌', headline, ...remarks, ...aboutRehearsal].join(' ')
}

/** Empty if the hosts are at the base, so that the merge deploys only the change. */
function describeBase({ changes, isDeployEnabled }: Review): readonly string[] {
  const base = getUndeployedBase({ changes })
  const { included, reverted, missing, comparedWith } = base
  const earlier = pluralize(included.length, 'earlier commit')
  // Those who deploy from a workstation need not share the ref, so its absence alone says nothing.
  const isFirst = isDeployEnabled === true && changes?.sinceDeployed?.deployed === null
  return [
    isFirst && 'May deploy the whole lab, because no deployment is recorded.',
    reverted.length > 0 && `Reverts ${pluralize(reverted.length, 'undeployed commit')}.`,
    comparedWith === 'last-valid' && 'Fixes the errors in the base.',
    included.length > 0 && `${comparedWith === undefined ? 'Also deploys' : 'Includes'} ${earlier}.`,
    canBeHeld(base) && 'May be held, because an earlier deployment has not finished.',
    missing.length > 0 && `Lacks ${pluralize(missing.length, 'commit')} that the hosts have.`,
    describeOtherRisks(base),
  ].filter((remark) => remark !== false)
}

/** Only a loss is named, because the other risks usually concern something that never reached the hosts. */
function describeOtherRisks({ otherRisks = [], comparedWith }: UndeployedBase): string | false {
  const where = comparedWith === 'deployed' ? 'on hosts that already got the base' : 'on hosts that lack the base'
  const losses = otherRisks.flatMap(({ effects }) => effects.filter(({ severity }) => severity === 'loss'))
  if (losses.length > 0) return `Loses data ${where}: ${describeFirstEffects(losses)}`
  if (comparedWith !== 'deployed' && otherRisks.some(({ refusals }) => refusals.length > 0))
    return 'May be refused, unless the base is deployed first.'
  return otherRisks.length > 0 && `Has other effects ${where}.`
}

function describeUnsetSecrets(secrets: readonly string[]): readonly string[] {
  const [first] = secrets
  if (first === undefined) return []
  const what = secrets.length === 1 && isSafeText(first) ? `the secret ${first}` : pluralize(secrets.length, 'secret')
  return [`Cannot be deployed, because ${what} ${inflect(secrets, 'is', 'are')} not set.`]
}

function listRemarks(review: Review, rollout: Rollout): readonly string[] {
  const { problems, changes, code, rehearsal, rehearsalJob } = review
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
