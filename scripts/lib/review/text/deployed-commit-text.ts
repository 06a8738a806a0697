/** Formats the deployed commit, and the commits between it and another one, for a terminal. */
import { lastDeployedCommitGitRef, unfinishedDeploymentGitRef, type CommitSummary } from '../../bundle/revisions/git.ts'
import type { CommitsSinceDeployment } from '../../bundle/revisions/since-deployed.ts'
import {
  canBeHeld,
  isFullRevert,
  type RisksFromOtherCommit,
  type UndeployedBase,
} from '../../bundle/revisions/undeployed-base.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'
import { pluralize, inflect } from '../../../../renderers/shared/words.ts'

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
  const list = (commits: readonly CommitSummary[], head: (count: string) => string) =>
    commits.length === 0 ? '' : `${head(pluralize(commits.length, 'commit'))}:\n${formatCommitList(commits)}`
  const verb = (one: string, several: string) => (included.length === 1 ? one : several)
  const consequence = isFullRevert(base)
    ? `this change returns the hosts that it reached to ${at}`
    : canBeHeld(base)
      ? 'a later commit is held if it repeats the failed step unchanged, so merge a revert or a correction first, unless this is one'
      : 'this change edits everything that it changed'
  const isWhole = comparedWith === 'deployed' || deployed === null
  return [
    comparedWith === 'last-valid' ? 'the base has errors, so this change is compared with the last valid commit\n' : '',
    comparedWith === 'deployed'
      ? `the base is not deployed, so this change is compared with ${deployed === null ? 'an empty lab' : at}\n`
      : '',
    unfinished === null ? '' : `the deployment of ${shortHash(unfinished)} has not finished; ${consequence}\n`,
    list(
      included,
      (count) =>
        `${count} in the base ${verb('changes', 'change')} the lab but ${verb('is', 'are')} not deployed yet; the hosts are at ${at} and will also get`,
    ),
    included.length === 0 || isWhole ? '' : `to see the whole rollout, run: quorate plan --base ${at}\n`,
    list(reverted, (count) => `this change reverts ${count} of the base`),
    list(
      missing,
      (count) =>
        `the hosts have ${count} that this branch lacks; a deployment is refused until the main branch has them`,
    ),
    ...otherRisks.map(formatOtherRisks),
  ].join('')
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
  return `the deployment of ${shortHash(unfinished)} failed or was interrupted (${unfinishedDeploymentGitRef}); retry it, or deploy a revert or a correction\n`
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
  if (deployed === null)
    return `deploying ${target}; the previous commit is unknown, because this clone has no ${lastDeployedCommitGitRef} (${fetchHint})\n`
  if (deployed === to) return `deploying ${target}; it is also the last deployed commit\n`
  const isRollback = ahead.length === 0 && behind.length > 0
  const head = `${isRollback ? 'rolling back' : 'updating'} from ${shortHash(deployed)} to ${target}`
  const parts = [
    ...(ahead.length === 0
      ? []
      : [
          `${pluralize(ahead.length, 'commit')} ${inflect(ahead, 'changes', 'change')} the lab:\n${formatCommitList(ahead)}`,
        ]),
    ...(behind.length === 0 ? [] : [`this undoes ${pluralize(behind.length, 'commit')}:\n${formatCommitList(behind)}`]),
  ]
  return parts.length === 0 ? `${head}; no commit in between changes the lab\n` : `${head}; ${parts.join('')}`
}

const fetchHint = `if you deployed from elsewhere, run: git fetch origin "+refs/quorate/*:refs/quorate/*"`

/** One line per commit, each with its newline. Shows at most ten, then a count of the rest. */
export function formatCommitList(commits: readonly CommitSummary[]): string {
  const lines = commits
    .slice(0, maxCommits)
    .map(({ commit, subject }) => `  ${shortHash(commit)} ${escapeInvisibleChars(subject)}\n`)
  const more = commits.length - maxCommits
  return [...lines, ...(more > 0 ? [`  … and ${more} more\n`] : [])].join('')
}

export function shortHash(commit: string): string {
  return commit.slice(0, 7)
}
