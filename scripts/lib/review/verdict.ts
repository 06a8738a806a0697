/** The verdict on a pull request, which describes what its merge will do. */
import { isKnownHostsOrSopsConfig } from '../bundle/revisions/code-changes.ts'
import { canBeHeld, type UndeployedBase } from '../bundle/revisions/undeployed-commits.ts'
import { hasStepsToRehearse } from '../rehearsal/rehearsed-steps.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { pluralize, inflect } from '../../../renderers/shared/words.ts'
import { summarizeFileChangeCounts } from './changes-summary.ts'
import { fitHeadline, joinSentences, type VerdictSentence } from './fit-headline.ts'
import { describeFirstEffects, hasManualTask, isSafeText, listChangeSentences, noChangeHeadline } from './headline.ts'
import { splitProblemsByAge, getUndeployedBase, type ReviewData } from './review-data.ts'
import { hasNoVoteToSpare } from './rollout-rows.ts'

type Review = Omit<ReviewData, 'head' | 'artifact'>

/** Starts with a status emoji, and contains only plain words, names and numbers. */
export function formatReviewVerdict(review: Review): string {
  const { icon, sentences } = buildVerdict(review)
  return `${icon} ${joinSentences(sentences)}`
}

export interface SplitVerdict {
  /** The status emoji, and as much of the verdict as fits on one line. */
  readonly headline: string
  /** The sentences that the comment would otherwise lack. */
  readonly remarks: readonly string[]
}

export function splitReviewVerdict(review: Review): SplitVerdict {
  const { icon, sentences } = buildVerdict(review)
  const { line, rest } = fitHeadline(sentences)
  return { headline: `${icon} ${line}`, remarks: rest }
}

interface Verdict {
  readonly icon: '✅' | '⚠️' | '❌'
  readonly sentences: readonly VerdictSentence[]
}

function buildVerdict(review: Review): Verdict {
  const { problems, changes, plan, rehearsal } = review
  const reject = (text: string, short = text): Verdict => ({ icon: '❌', sentences: [{ text, short, role: 'alarm' }] })
  const errors = (problems ?? []).filter(({ severity }) => severity === 'error').length
  if (errors > 0) return reject(`${pluralize(errors, 'error')} in the lab: nothing can be deployed`)
  if (problems === null || changes === null || plan === null)
    return reject('result unknown: the review did not finish; see the workflow log')
  const unsafe = 'not safe in any order'
  if (plan.kind === 'refused') return reject(`${summarizeFileChangeCounts(changes.diffs)}: ${unsafe}`, unsafe)

  const { rollout, effects = [], edits } = plan
  const aboutBase = describeBase(review).map((text): VerdictSentence => ({ text, role: 'remark' }))
  const change = listChangeSentences(effects, rollout, edits)
  const isFromDeployed = changes.undeployedBase?.comparedWith === 'deployed'
  const withoutSteps = isFromDeployed ? 'Restores the deployed configuration.' : 'Changes no host by itself.'
  const isOnlyBase = joinSentences(change) === noChangeHeadline && aboutBase.length > 0
  const remarks = [...describeUnsetSecrets(changes.unsetSecrets ?? []), ...aboutBase, ...listRemarks(review, rollout)]
  const sentences = [...(isOnlyBase ? [{ text: withoutSteps, role: 'main' as const }] : change), ...remarks]
  if (rehearsal?.well === false)
    return { icon: '❌', sentences: [{ text: 'The rehearsal found a problem.', role: 'alarm' }, ...sentences] }

  const isAfterFailure = isFromDeployed || getUndeployedBase(review).unfinished !== null
  const margins = rollout.waves.flat().flatMap(({ groups }) => groups)
  const hasRisks = effects.some(({ severity }) => severity !== 'info') || margins.some(hasNoVoteToSpare)
  const isNotable = remarks.length > 0 || isAfterFailure || rollout.byHand !== undefined || hasRisks
  const icon = isNotable ? '⚠️' : '✅'
  const isSafe = margins.every(({ margin }) => margin >= 0)
  const aboutRehearsal = hasStepsToRehearse(rollout) ? describeRehearsal(review) : []
  return { icon: isSafe ? icon : '❌', sentences: [...sentences, ...aboutRehearsal] }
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

function describeUnsetSecrets(secrets: readonly string[]): readonly VerdictSentence[] {
  const [first] = secrets
  if (first === undefined) return []
  const what = secrets.length === 1 && isSafeText(first) ? `the secret ${first}` : pluralize(secrets.length, 'secret')
  const notSet = `${inflect(secrets, 'is', 'are')} not set.`
  const short = `${pluralize(secrets.length, 'secret')} ${notSet}`
  return [{ text: `Cannot be deployed, because ${what} ${notSet}`, short, role: 'remark', isRepeated: true }]
}

function listRemarks(review: Review, rollout: Rollout): readonly VerdictSentence[] {
  const { problems, changes, code, rehearsal, rehearsalJob } = review
  const warnings = splitProblemsByAge(problems ?? [], changes?.baseWarnings).introduced.filter(
    ({ rule }) => rule !== 'secret-unset' || changes?.unsetSecrets === undefined,
  )
  const remarks: readonly (VerdictSentence | false)[] = [
    rehearsalJob?.state === 'failed' &&
      rehearsal?.well !== false && { text: 'The rehearsal did not finish.', role: 'remark' },
    warnings.length > 0 && { text: `Has ${pluralize(warnings.length, 'warning')}.`, role: 'count', isRepeated: true },
    !code.every(isKnownHostsOrSopsConfig) && { text: 'Also changes code.', role: 'risk' },
    code.some(isKnownHostsOrSopsConfig) && { text: 'Also changes trusted keys.', role: 'risk' },
    hasManualTask(rollout) && { text: 'Needs a manual step.', role: 'remark', isRepeated: true },
  ]
  return remarks.filter((remark) => remark !== false)
}

/** The states of a rehearsal that are only mentioned, and do not change the emoji. */
function describeRehearsal({ rehearsal, rehearsalJob }: Review): readonly VerdictSentence[] {
  const state = rehearsalJob?.state ?? 'passed'
  if (state === 'failed') return []
  if (state === 'passed') return rehearsal === null ? [] : [{ text: 'Rehearsed.', role: 'detail', isRepeated: true }]
  const words = { absent: 'not started', off: 'turned off', pending: 'pending' }
  return [{ text: `Rehearsal ${words[state]}.`, role: 'detail' }]
}
