/** Decides whether a deployment may start while the previous one is unfinished. */
import { unfinishedDeploymentGitRef, type GitRepository } from '../../../bundle/revisions/git.ts'
import type { CommitsSinceDeployment } from '../../../bundle/revisions/since-deployed.ts'
import { type Failure, nothingChangedMessage } from '../../../failure.ts'
import type { UnfinishedDeployment, DeployOutcome } from '../../outcome.ts'

/**
 * Returns the unfinished deployment that blocks this commit according to git, or null. The unfinished commit itself may
 * be retried. A commit identical to the deployed one, such as a revert, is also allowed, because it includes no other
 * changes.
 */
export async function findBlockingUnfinishedDeployment(
  git: GitRepository,
  commit: string,
  unfinished: string | null,
  since: CommitsSinceDeployment | null,
): Promise<UnfinishedDeployment | null> {
  if (unfinished === null || unfinished === commit) return null
  const deployed = since?.deployed ?? null
  if (deployed !== null && (await git.haveSameTree(deployed, commit))) return null
  return { unfinished, deployed, carries: since?.ahead ?? [] }
}

/**
 * The outcome of a deployment that was blocked. `reason` is a sentence on why the commit is not deployed automatically.
 */
export function buildBlockedDeploymentOutcome(
  lab: string,
  commit: string,
  held: UnfinishedDeployment,
  reason: string,
): DeployOutcome {
  return {
    format: 1,
    lab,
    rollout: null,
    commit,
    exit: 4,
    hosts: {},
    steps: [],
    failure: buildHoldFailure(commit, held, reason),
    held,
  }
}

/** Whether the run started a step and then rolled everything back. */
export function wasRunRolledBack({ exit, steps }: Pick<DeployOutcome, 'exit' | 'steps'>): boolean {
  return exit === 3 && hasStartedStep(steps)
}

/** If the run left the deployment unfinished, adds a hint on how to deploy the next commit. */
export function addHintToDeployNextCommit(outcome: DeployOutcome): DeployOutcome {
  const { failure, failedFiles = [] } = outcome
  if (failure === null || !isLeftUnfinished(outcome)) return outcome
  const next =
    failedFiles.length === 0
      ? 'to deploy another commit, specify it with --at, such as --at HEAD after you have committed a fix'
      : fixCommitHint(failedFiles)
  return { ...outcome, failure: { ...failure, next: `${failure.next}; ${next}` } }
}

/**
 * After a run, records whether another commit may be deployed automatically, and returns a message that says so.
 * `isFullyDeployed` is true if all hosts are at the commit. `previous` is the commit that was unfinished before the
 * run. That commit stays unfinished if this run started no step.
 */
export async function updateUnfinishedDeployGitRef(
  git: GitRepository,
  outcome: DeployOutcome,
  isFullyDeployed: boolean,
  previous: string | null,
): Promise<string> {
  if (isFullyDeployed) {
    await git.setUnfinished(null)
    return previous === null
      ? ''
      : `${unfinishedDeploymentGitRef} was deleted (to share this: git push origin :${unfinishedDeploymentGitRef})\n`
  }
  if (isLeftUnfinished(outcome)) {
    const exception = outcome.failedFiles === undefined ? '' : ' or changes the files that failed'
    return `${unfinishedDeploymentGitRef} is at ${shortHash(outcome.commit ?? '')}, so no other commit is deployed unless it is specified with --at${exception} (to share this: git push --force origin ${unfinishedDeploymentGitRef})\n`
  }
  await git.setUnfinished(previous)
  return ''
}

/** Shortens a long list, for example to "n1:/etc/a, n2:/etc/a and 4 more". */
export function abbreviateFileList(files: readonly string[]): string {
  return files.length <= 3 ? files.join(', ') : `${files.slice(0, 2).join(', ')} and ${files.length - 2} more`
}

function fixCommitHint(failedFiles: readonly string[]): string {
  return `a commit that changes the files that failed (${abbreviateFileList(failedFiles)}) is deployed as usual; any other commit must be specified with --at`
}

function isLeftUnfinished({ exit, steps, failure }: DeployOutcome): boolean {
  return (exit === 3 || exit === 4) && failure?.code !== 'task-failed' && hasStartedStep(steps)
}

function hasStartedStep(steps: DeployOutcome['steps']): boolean {
  return steps.some(({ outcome }) => outcome !== 'not-started' && outcome !== 'nothing-to-do')
}

function buildHoldFailure(
  commit: string,
  { unfinished, deployed, carries }: UnfinishedDeployment,
  reason: string,
): Failure {
  const [first] = carries
  const includedCommits =
    first === undefined
      ? 'all changes since then'
      : `${carries.length} ${carries.length === 1 ? 'commit' : 'commits'} of the lab (${carries
          .map(({ commit: hash }) => shortHash(hash))
          .slice(0, 5)
          .join(', ')}${carries.length > 5 ? ', …' : ''})`
  const rollbackHint = deployed === null ? '' : `, or roll back with --at ${shortHash(deployed)}`
  return {
    code: 'deployment-held',
    what: `the deployment of ${shortHash(unfinished)} did not finish on all hosts, and ${reason}; this deployment would include ${includedCommits}`,
    where: unfinishedDeploymentGitRef,
    now: nothingChangedMessage,
    next: `find out what happened, then continue with "quorate deploy --apply --at ${shortHash(commit)}"${rollbackHint}; "quorate status" shows each host's commit`,
  }
}

function shortHash(commit: string): string {
  return commit.slice(0, 7)
}
