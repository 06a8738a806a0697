/** The policy for refs/quorate/deployed and refs/quorate/unfinished: when they hold a commit back, and how a run moves them. */
import type { DeployTarget } from '../../bundle/revisions/deploy-target.ts'
import { deployedRef, type GitRepository } from '../../bundle/revisions/git.ts'
import { tryRenderRevision, renderRevision } from '../../bundle/revisions/render-revision.ts'
import { commitsSinceDeployment, type CommitsSinceDeployment } from '../../bundle/revisions/since-deployed.ts'
import type { DeployOutcome } from '../outcome.ts'
import type { DeployRequest } from '../request.ts'
import type { FixVerdict } from './after-failure/detect-fix.ts'
import { findDeploymentHold, buildHeldOutcome, updateUnfinishedRef } from './after-failure/unfinished-deployment.ts'
import type { DeploymentCoverage } from './deployment-coverage.ts'

/** The repository as it was when the run began. */
export interface DeploymentRefs {
  readonly target: DeployTarget
  readonly since: CommitsSinceDeployment | null
  /** The last commit that reached all hosts. */
  readonly deployed: string | null
  /** A commit whose deployment began and did not reach all hosts. */
  readonly unfinished: string | null
  readonly head: string | null
  /** The commit was named with --at. It is never held back, and may be older than the hosts. */
  readonly isExplicit: boolean
}

export async function readDeploymentRefs(
  lab: string,
  target: DeployTarget,
  at: string | undefined,
): Promise<DeploymentRefs> {
  const { git, commit } = target
  const isExplicit = at !== undefined
  const [since, unfinished, head] = await Promise.all([
    commitsSinceDeployment(lab, commit, git),
    git?.unfinished() ?? null,
    isExplicit ? (git?.head() ?? null) : commit,
  ])
  return { target, since, deployed: since?.deployed ?? null, unfinished, head, isExplicit }
}

export type HoldDecision =
  | { readonly kind: 'free' }
  | Extract<FixVerdict, { readonly kind: 'fix' }>
  | { readonly kind: 'held'; readonly outcome: DeployOutcome }

/**
 * An unfinished deployment holds later commits back, except one that changes what failed. `findFix` asks the hosts about that. A run that leaves hosts out
 * never counts as a fix, because their state would be unknown afterwards.
 */
export async function decideHold(
  { target: { git, commit, rendering }, unfinished, since, isExplicit }: DeploymentRefs,
  { isForAllHosts, findFix }: { readonly isForAllHosts: boolean; readonly findFix: () => Promise<FixVerdict> },
): Promise<HoldDecision> {
  if (git === null || commit === null || isExplicit) return { kind: 'free' }
  const held = await findDeploymentHold(git, commit, unfinished, since)
  if (held === null) return { kind: 'free' }
  const fix: FixVerdict = isForAllHosts
    ? await findFix()
    : { kind: 'other', why: 'this run would not include all hosts' }
  return fix.kind === 'fix' ? fix : { kind: 'held', outcome: buildHeldOutcome(rendering.lab, commit, held, fix.why) }
}

/** The members of a deployment's request that read the git history. */
export function historyCallbacks(
  { target: { git, commit, revisionRequest }, deployed, isExplicit }: DeploymentRefs,
  { isForAllHosts }: { readonly isForAllHosts: boolean },
): Pick<DeployRequest, 'lastDeployed' | 'renderCommit' | 'isInHistory'> {
  if (git === null) return {}
  const lastDeployed = async () =>
    deployed === null ? {} : (await renderRevision({ ...revisionRequest, revision: deployed })).rendering.hosts
  return {
    renderCommit: (revision) => tryRenderRevision({ ...revisionRequest, revision }),
    ...(isForAllHosts && { lastDeployed }),
    ...(commit !== null && !isExplicit && { isInHistory: (other: string) => git.isInHistory(other, commit) }),
  }
}

export interface RefUpdater {
  /** Call this before the first write, so that no other commit follows automatically if the run is killed. */
  readonly markUnfinished: () => Promise<void>
  /** Moves both refs after the run, and returns the text that says where they are. */
  finish(outcome: DeployOutcome, arrival: DeploymentCoverage): Promise<string>
}

export function createRefUpdater(refs: DeploymentRefs, { apply }: { readonly apply: boolean }): RefUpdater {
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
      return deployedText + (await updateUnfinishedRef(git, outcome, arrival.kind === 'whole', refs.unfinished))
    },
  }
}

/** `from` is where the ref was when the run began. */
async function moveDeployedRef(
  git: GitRepository | null,
  outcome: DeployOutcome,
  arrival: DeploymentCoverage,
  from: string | null,
): Promise<string> {
  const stays = from === null ? `${deployedRef} is not set` : `${deployedRef} stays at ${from.slice(0, 7)}`
  if (arrival.kind === 'partial') return arrival.why === null ? '' : `${stays}: ${arrival.why}\n`
  const { commit } = outcome
  if (git === null || commit === null) return `${stays}: the hosts have files that are not committed\n`
  if (commit === from) return ''
  if (await git.moveDeployed(commit, from)) {
    return `${deployedRef} is now at ${commit.slice(0, 7)} (to share this: git push --force origin ${deployedRef})\n`
  }
  return `${deployedRef} was not updated, because someone else moved it during this run; check "quorate status" and deploy again\n`
}
