/**
 * Reads and moves refs/quorate/deployed and refs/quorate/unfinished. They are a copy for the review, which cannot ask
 * the hosts. The hosts' records decide which commit may be deployed.
 */
import type { RenderedRevisionToDeploy } from '../bundle/revisions/deploy-target.ts'
import {
  lastDeployedCommitGitRef,
  unfinishedDeploymentGitRef,
  unshallowAdvice,
  type GitRepository,
} from '../bundle/revisions/git.ts'
import { tryRenderLabAtGitRevision } from '../bundle/revisions/render-revision.ts'
import { commitsSinceDeployment, type CommitsSinceDeployment } from '../bundle/revisions/since-deployed.ts'
import type { DeployOutcome } from '../engine/outcome.ts'
import type { DeployRequest } from '../engine/request.ts'
import { hasStartedStep } from '../engine/after-failure/failed-files.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import type { AllHostsDeployedStatus } from './deployment-coverage.ts'

/** The repository as it was when the run began. */
export interface DeploymentGitRefs {
  readonly target: RenderedRevisionToDeploy
  readonly since: CommitsSinceDeployment | null
  /** The last commit that reached all hosts. */
  readonly deployed: string | null
  /** A commit whose deployment began and did not reach all hosts. */
  readonly unfinished: string | null
  readonly head: string | null
  /**
   * True if the commit was named with --at. Such a commit is never held, and may be older than the commit on the
   * hosts.
   */
  readonly isExplicit: boolean
}

export async function readDeploymentGitRefs(
  lab: string,
  target: RenderedRevisionToDeploy,
  at: string | undefined,
): Promise<DeploymentGitRefs> {
  const { git, commit } = target
  const isExplicit = at !== undefined
  const [since, unfinished, head] = await Promise.all([
    commitsSinceDeployment(lab, commit, git),
    git?.unfinishedCommit() ?? null,
    isExplicit ? (git?.head() ?? null) : commit,
  ])
  return { target, since, deployed: since?.deployed ?? null, unfinished, head, isExplicit }
}

/** A warning if a shallow clone lacks the commits that tell what was deployed before. Otherwise empty. */
export async function describeMissingHistory({ target: { git }, since }: DeploymentGitRefs): Promise<string> {
  if (git === null || since === null) return ''
  const isGap = since.deployed === null ? (await git.parent()) === null : since.behind.length > 0
  return isGap && (await git.isShallow())
    ? `warning: quorate may miss what earlier commits deployed, because ${unshallowAdvice}\n`
    : ''
}

/** Builds the callbacks of a DeployRequest that read the git history. */
export function createGitHistoryCallbacks({
  target: { git, commit, rendering, revisionRequest },
  since,
  deployed,
  isExplicit,
}: DeploymentGitRefs): Pick<
  DeployRequest,
  'hold' | 'renderCommit' | 'isInHistory' | 'isOnOtherBranch' | 'isShallowClone'
> {
  if (git === null) return {}
  return {
    renderCommit: (revision) => tryRenderLabAtGitRevision({ ...revisionRequest, revision }),
    isShallowClone: () => git.isShallow(),
    ...(commit !== null && {
      isOnOtherBranch: async (other: string) =>
        !((await git.isAncestor(other, commit)) || (await git.isAncestor(commit, other)) || (await git.isShallow())),
    }),
    ...(commit !== null &&
      !isExplicit && {
        hold: { rendering, deployed, carries: since?.ahead ?? [] },
        isInHistory: (other: string) => git.isInHistory(other, commit),
      }),
  }
}

export interface DeploymentGitRefUpdater {
  /** Call this before the first write to a host, because a run that is killed cannot do it later. */
  readonly markUnfinished: () => Promise<void>
  /** Moves both refs after the run, and returns the text that says where they are. */
  finish(outcome: DeployOutcome, arrival: AllHostsDeployedStatus): Promise<string>
}

export function createDeploymentGitRefUpdater(
  refs: DeploymentGitRefs,
  { apply }: { readonly apply: boolean },
): DeploymentGitRefUpdater {
  const { git, commit } = refs.target
  let isMarked = refs.unfinished !== null
  return {
    async markUnfinished() {
      if (commit === null || git === null) return
      isMarked = true
      await git.setUnfinished(commit)
    },
    async finish(outcome, arrival) {
      const deployedText = await moveDeployedRef(git, outcome, arrival, refs.deployed)
      if (!apply || git === null || !isMarked) return deployedText
      return deployedText + (await moveUnfinishedRef(git, outcome, arrival.kind === 'complete', refs.unfinished))
    },
  }
}

/** `from` is where the ref was when the run began. It returns there if the run started no step. */
async function moveUnfinishedRef(
  git: GitRepository,
  outcome: DeployOutcome,
  isComplete: boolean,
  from: string | null,
): Promise<string> {
  const ref = unfinishedDeploymentGitRef
  const hasFailed = (outcome.exit === 3 || outcome.exit === 4) && outcome.failure?.code !== 'task-failed'
  if (hasFailed && hasStartedStep(outcome))
    return `${ref} is at ${outcome.commit?.slice(0, 7)} (to share this: git push --force origin ${ref})\n`
  await git.setUnfinished(isComplete ? null : from)
  return isComplete && from !== null ? `${ref} was deleted (to share this: git push origin :${ref})\n` : ''
}

/** `from` is where the ref was when the run began. */
async function moveDeployedRef(
  git: GitRepository | null,
  outcome: DeployOutcome,
  arrival: AllHostsDeployedStatus,
  from: string | null,
): Promise<string> {
  const unchangedText =
    from === null
      ? `${lastDeployedCommitGitRef} is not set`
      : `${lastDeployedCommitGitRef} stays at ${from.slice(0, 7)}`
  if (arrival.kind === 'partial') return arrival.why === null ? '' : `${unchangedText}: ${arrival.why}\n`
  const { commit } = outcome
  if (git === null || commit === null) return `${unchangedText}: the hosts have files that are not committed\n`
  if (commit === from) return ''
  if (await git.moveDeployed(commit, from)) {
    return `${lastDeployedCommitGitRef} is now at ${commit.slice(0, 7)} (to share this: git push --force origin ${lastDeployedCommitGitRef})\n`
  }
  return `${lastDeployedCommitGitRef} was not updated, because someone else moved it during this run; check "quorate status" and deploy again\n`
}

/** Whether --at names a commit that precedes the last deployment. A fresh clone has no refs, but the hosts know it too. */
export async function isRollbackToEarlierCommit(
  { target: { git, commit }, deployed, unfinished, isExplicit }: DeploymentGitRefs,
  hostCommits: readonly string[],
): Promise<boolean> {
  if (!isExplicit || git === null || commit === null) return false
  const others = unique([unfinished ?? deployed ?? commit, ...hostCommits]).filter((other) => other !== commit)
  return (await Promise.all(others.map((other) => git.isInHistory(commit, other)))).includes(true)
}
