/** Formats the deployed commit, and the commits between it and another one, for a terminal. */
import {
  fetchRefsAdvice,
  lastDeployedCommitGitRef,
  unfinishedDeploymentGitRef,
  type CommitSummary,
} from '../../bundle/revisions/git.ts'
import {
  canBeHeld,
  isFullRevert,
  type CommitsSinceDeployment,
  type RisksFromOtherCommit,
  type UndeployedBase,
} from '../../bundle/revisions/undeployed-commits.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'
import { pluralize, inflect } from '../../../../renderers/shared/words.ts'
import { limitList } from '../lists.ts'

const maxCommits = 10
const maxRisks = 8

/**
 * Says how the hosts differ from the revision that the change is compared with. Empty if they are at that revision.
 * `deployed` is the last commit that was deployed to all hosts.
 */
export function formatUndeployedBase(base: UndeployedBase | undefined, deployed: string | null): string {
  if (base === undefined) return ''
  const { unfinished, included, reverted, missing, comparedWith, otherRisks = [] } = base
  const at = deployed === null ? 'the deployed commit' : shortHash(deployed)
  const count = (commits: readonly CommitSummary[]) => pluralize(commits.length, 'commit')
  let text = ''
  if (comparedWith === 'last-valid')
    text += 'the base has errors, so this change is compared with the last valid commit\n'
  if (comparedWith === 'deployed')
    text += `the base is not deployed, so this change is compared with ${deployed === null ? 'an empty lab' : at}\n`
  if (unfinished !== null)
    text += `the deployment of ${shortHash(unfinished)} has not finished; ${describeUnfinished(base, at)}\n`
  if (included.length > 0) {
    text += `${count(included)} in the base ${inflect(included, 'changes the lab but is', 'change the lab but are')}`
    text += ` not deployed yet; the hosts are at ${at} and will also get:\n${formatCommitList(included)}`
    if (comparedWith !== 'deployed' && deployed !== null)
      text += `to see the whole rollout, run: quorate plan --base ${at}\n`
  }
  if (reverted.length > 0) text += `this change reverts ${count(reverted)} of the base:\n${formatCommitList(reverted)}`
  const refusal = 'a deployment is refused until the main branch has them'
  if (missing.length > 0)
    text += `the hosts have ${count(missing)} that this branch lacks; ${refusal}:\n${formatCommitList(missing)}`
  return text + otherRisks.map(formatOtherRisks).join('')
}

function describeUnfinished(base: UndeployedBase, deployed: string): string {
  if (isFullRevert(base)) return `this change returns the hosts that it reached to ${deployed}`
  if (!canBeHeld(base)) return 'this change edits everything that it changed'
  return `a later commit is held if it repeats the failed step unchanged, so merge a revert or a correction first, unless this is one (${pruneHint})`
}

function formatOtherRisks({ commit, refusals, effects }: RisksFromOtherCommit): string {
  const all = [...effects.map(({ detail }) => detail), ...refusals.map((why) => `The deployment is refused: ${why}`)]
  const lines = all.slice(0, maxRisks).map((text) => `  ${escapeInvisibleChars(text)}\n`)
  const more = all.length > maxRisks ? `  … and ${all.length - maxRisks} more\n` : ''
  return `if hosts are at ${shortHash(commit)}, which "quorate status" shows:\n${lines.join('')}${more}`
}

/**
 * Warns that the revision that the change is compared with may never have been deployed. Empty if a deployment is
 * known.
 */
export function formatNeverDeployedWarning(deployed: string | null): string {
  if (deployed !== null) return ''
  return 'this clone has no record of a deployment; a first deployment applies the whole lab, and "quorate deploy" lists its steps\n'
}

/** For `status`: the deployed commit, and the later commits that wait to be deployed. */
export function formatDeployedCommit(since: CommitsSinceDeployment | null): string {
  if (since === null) return ''
  const { deployed, ahead } = since
  if (deployed === null)
    return `no deployment is recorded, because this clone has no ${lastDeployedCommitGitRef} (${fetchHint})\n`
  const head = `the last deployed commit is ${shortHash(deployed)}`
  if (ahead.length === 0) return `${head}; no later commit changes the lab\n`
  return `${head}; ${pluralize(ahead.length, 'later commit')} ${inflect(ahead, 'changes', 'change')} the lab:\n${formatCommitList(ahead)}`
}

/** For `status`: `unfinished` is the full commit hash of a deployment that did not finish. Empty if there is none. */
export function formatUnfinishedDeployment(unfinished: string | null): string {
  if (unfinished === null) return ''
  return `the deployment of ${shortHash(unfinished)} failed or was interrupted (${unfinishedDeploymentGitRef}); retry it, or deploy a revert or a correction (${pruneHint})\n`
}

/** Says from which commit to which a deployment goes. `to` is a full hash, or null if the target is not a commit. */
export function formatDeploymentCommitRange(
  since: CommitsSinceDeployment | null,
  to: string | null,
  uncommitted: boolean,
): string {
  if (since === null || to === null) return 'the hosts have files that were deployed without being committed\n'
  const { deployed, ahead, behind } = since
  const target = `${shortHash(to)}${uncommitted ? ' plus uncommitted changes' : ''}`
  // Only the hosts can tell a first deployment from a missing ref, so the hint waits for them.
  if (deployed === null) return `deploying ${target}\n`
  if (deployed === to) return `deploying ${target}; it is also the last deployed commit\n`
  const isRollback = ahead.length === 0 && behind.length > 0
  const head = `${isRollback ? 'rolling back' : 'updating'} from ${shortHash(deployed)} to ${target}`
  if (ahead.length + behind.length === 0) return `${head}; no commit in between changes the lab\n`
  const added = `${pluralize(ahead.length, 'commit changes', 'commits change')} the lab:\n${formatCommitList(ahead)}`
  const undone = `this undoes ${pluralize(behind.length, 'commit')}:\n${formatCommitList(behind)}`
  return `${head}; ${ahead.length > 0 ? added : ''}${behind.length > 0 ? undone : ''}`
}

export function formatMissingDeployedRef(): string {
  return `the hosts were deployed before, but this clone has no ${lastDeployedCommitGitRef} (${fetchHint})\n`
}

const fetchHint = `if you deployed from elsewhere, ${fetchRefsAdvice}`

/** A plain "git pull" keeps the ref of an unfinished deployment after the origin has deleted it. */
const pruneHint = 'if a deployment from elsewhere has succeeded since, run "git pull --prune"'

/** One line per commit, each with its newline. Shows at most ten, then a count of the rest. */
export function formatCommitList(commits: readonly CommitSummary[]): string {
  const lines = commits.map(({ commit, subject }) => `  ${shortHash(commit)} ${escapeInvisibleChars(subject)}\n`)
  return limitList(lines, maxCommits, (more) => `  … and ${more} more\n`).join('')
}

export function shortHash(commit: string): string {
  return commit.slice(0, 7)
}
