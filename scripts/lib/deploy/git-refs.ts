/**
 * Reads and moves refs/quorate/deployed and refs/quorate/unfinished. They are a copy for the review, which cannot ask
 * the hosts. The hosts' records decide which commit may be deployed.
 */
import type { RenderedRevisionToDeploy } from '../bundle/revisions/deploy-target.ts'
import { lastDeployedCommitGitRef, unfinishedDeploymentGitRef, unshallowAdvice } from '../bundle/revisions/git.ts'
import { createCheckout, type Checkout, type DeploymentRefs } from '../bundle/revisions/checkout.ts'
import { findCheckedOutBranch, type CheckedOutBranch } from '../bundle/revisions/main-branch.ts'
import { commitsSinceDeployment, type CommitsSinceDeployment } from '../bundle/revisions/undeployed-commits.ts'
import { countsAsDeployed, type DeployOutcome } from '../engine/outcome.ts'
import type { DeployRequest } from '../engine/request.ts'
import { hasStartedStep } from '../engine/after-failure/failed-files.ts'
import { abbreviateHostList, isSelectedByOnly } from '../hosts/host-selection.ts'
import { inflect } from '../../../renderers/shared/words.ts'

/** The repository as it was when the run began. */
export interface DeploymentGitRefs extends DeploymentRefs {
  readonly target: RenderedRevisionToDeploy
  readonly since: CommitsSinceDeployment | null
  /** Absent outside a repository, and before its first commit. */
  readonly checkout?: Checkout
  /** Null if HEAD is detached, or if the clone does not know the main branch. */
  readonly branch: CheckedOutBranch | null
  readonly unfinished: string | null
  readonly head: string | null
  /** Whether --at named the commit. Such a commit is never held, and may be older than the commit on the hosts. */
  readonly isExplicit: boolean
}

export async function readGitRefs(
  lab: string,
  target: RenderedRevisionToDeploy,
  at: string | undefined,
): Promise<DeploymentGitRefs> {
  const { git, commit } = target
  const isExplicit = at !== undefined
  const [since, unfinished, head, branch] = await Promise.all([
    commitsSinceDeployment(lab, commit, git),
    git?.unfinishedCommit() ?? null,
    isExplicit ? (git?.head() ?? null) : commit,
    git === null ? null : findCheckedOutBranch(git),
  ])
  const refs = { target, since, deployed: since?.deployed ?? null, unfinished, head, branch, isExplicit }
  if (git === null || commit === null) return refs
  return { ...refs, checkout: createCheckout(git, commit, refs, target.revisionRequest) }
}

/** A warning if a shallow clone lacks the commits that tell what was deployed before. Otherwise null. */
export async function describeMissingHistory({ target: { git }, since }: DeploymentGitRefs): Promise<string | null> {
  if (git === null || since === null) return null
  const isGap = since.deployed === null ? (await git.parent()) === null : since.behind.length > 0
  return isGap && (await git.isShallow())
    ? `quorate may miss what earlier commits deployed, because ${unshallowAdvice}`
    : null
}

/** The parts of a DeployRequest that come from git. */
export function describeRevision(
  refs: DeploymentGitRefs,
): Pick<DeployRequest, 'checkout' | 'hold' | 'commitSource' | 'retriesApplications'> {
  const { checkout, branch, since, deployed, head, isExplicit } = refs
  if (checkout === undefined) return { commitSource: { branch, isHead: true } }

  const hold = { rendering: refs.target.rendering, deployed, carries: since?.ahead ?? [] }
  const commitSource = { branch, isHead: checkout.commit === head }
  return { checkout, commitSource, ...(isExplicit ? { retriesApplications: true } : { hold }) }
}

/** Whether a deployment has brought every host of the lab to its commit. */
type Coverage =
  | { readonly kind: 'complete' }
  /** `why` says why not every host counts as being at the commit. Null if the run's outcome already explains that. */
  | { readonly kind: 'partial'; readonly why: string | null }

/**
 * A host has reached the commit if it was inspected and is up to date. `hosts` are the hosts in the lab definition. So
 * a failed host that was removed from the lab and skipped by the run is not considered.
 */
export function checkAllHostsReachedCommit(
  outcome: DeployOutcome,
  request: Pick<DeployRequest, 'apply' | 'only' | 'without'>,
  hosts: readonly string[],
): Coverage {
  if (!request.apply || !countsAsDeployed(outcome)) return { kind: 'partial', why: null }
  const isSkipped = (host: string) => request.without.includes(host) || outcome.hosts[host]?.inMaintenance === true
  const omitted = hosts.filter((host) => isSkipped(host) || !isSelectedByOnly(request, host))
  const isUpToDate = (host: string) => (outcome.hosts[host]?.outcome ?? 'unknown') !== 'unknown'
  const unknown = hosts.filter((host) => !omitted.includes(host) && !isUpToDate(host))
  const reasons: string[] = []
  if (omitted.length > 0) reasons.push(`${abbreviateHostList(omitted)} ${inflect(omitted, 'was', 'were')} skipped`)
  if (unknown.length > 0) reasons.push(`the state of ${abbreviateHostList(unknown)} is unknown`)
  return reasons.length === 0 ? { kind: 'complete' } : { kind: 'partial', why: reasons.join('; ') }
}

export interface RefUpdater {
  /** Call this before the first write to a host, because a run that is killed cannot do it later. */
  readonly markUnfinished: () => Promise<void>
  /** Moves both refs after the run, and returns the text that says where they are. */
  finish(outcome: DeployOutcome, arrival: Coverage): Promise<string>
}

export function createRefUpdater(refs: DeploymentGitRefs, { apply }: { readonly apply: boolean }): RefUpdater {
  const { git, commit } = refs.target
  let isMarked = refs.unfinished !== null
  return {
    async markUnfinished() {
      if (commit === null || git === null) return
      isMarked = true
      await git.setUnfinished(commit)
    },
    async finish(outcome, arrival) {
      const deployedText = await moveDeployedRef(refs, outcome, arrival)
      if (!apply || !isMarked) return deployedText
      return deployedText + (await moveUnfinishedRef(refs, outcome, arrival))
    },
  }
}

/** If the run started no step, the ref returns to where it was when the run began. */
async function moveUnfinishedRef(refs: DeploymentGitRefs, outcome: DeployOutcome, arrival: Coverage): Promise<string> {
  if (refs.target.git === null) return ''
  const ref = unfinishedDeploymentGitRef
  const hasFailed = (outcome.exit === 3 || outcome.exit === 4) && !countsAsDeployed(outcome)
  if (hasFailed && hasStartedStep(outcome)) return `${ref} is at ${formatSharedCommit(ref, outcome.commit ?? '')}\n`
  const isComplete = arrival.kind === 'complete'
  await refs.target.git.setUnfinished(isComplete ? null : refs.unfinished)
  return isComplete && refs.unfinished !== null ? `${ref} was deleted (to share this: git push origin :${ref})\n` : ''
}

async function moveDeployedRef(refs: DeploymentGitRefs, { commit }: DeployOutcome, arrival: Coverage): Promise<string> {
  const { target, deployed } = refs
  const ref = lastDeployedCommitGitRef
  const unchangedText = deployed === null ? `${ref} is not set` : `${ref} stays at ${deployed.slice(0, 7)}`
  if (arrival.kind === 'partial') return arrival.why === null ? '' : `${unchangedText}: ${arrival.why}\n`
  if (target.git === null || commit === null) return `${unchangedText}: the hosts have files that are not committed\n`
  if (commit === deployed) return ''
  if (await target.git.moveDeployed(commit, deployed)) return `${ref} is now at ${formatSharedCommit(ref, commit)}\n`
  return `${ref} was not updated, because someone else moved it during this run; check "quorate status" and deploy again\n`
}

/** The command names the commit, because a fetch may reset the ref before the user pushes it. */
function formatSharedCommit(ref: string, commit: string): string {
  const short = commit.slice(0, 7)
  return `${short} (to share this: git push --force origin ${short}:${ref})`
}
