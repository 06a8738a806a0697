/** A review compares a change with its base. This finds what a merge does besides, if the hosts are not at that base. */
import { relative, resolve, sep } from 'node:path'
import { findRepoRoot } from '../../roots.ts'
import { openGitRepository, type CommitSummary, type GitRepository } from './git.ts'
import { codePathsAffectingRendering } from './render-revision.ts'

/** The lists are newest first. */
export interface UndeployedBase {
  /** The commit whose deployment started but did not finish, or null. */
  readonly unfinished: string | null
  /** Undeployed commits of the base, which the merge deploys too. */
  readonly included: readonly CommitSummary[]
  /** Undeployed commits of the base, whose files the change returns to what is deployed. */
  readonly reverted: readonly CommitSummary[]
  /** Deployed commits that neither the base nor the change has. */
  readonly missing: readonly CommitSummary[]
}

/** Whether the change reverts every undeployed commit, so that no failed step is left to repeat. */
export function isFullRevert({ included, reverted }: UndeployedBase): boolean {
  return reverted.length > 0 && included.length === 0
}

/** The change is the working tree. Returns undefined unless a git ref says that the hosts are at another commit. */
export async function findUndeployedBase(labFolder: string, base: string | null): Promise<UndeployedBase | undefined> {
  const lab = resolve(labFolder)
  const repoRoot = findRepoRoot(lab)
  const git = await openGitRepository(repoRoot)
  if (git === null || base === null) return undefined
  const [deployed, unfinished] = await Promise.all([git.deployedCommit(), git.unfinishedCommit()])
  if (deployed === null || deployed === base)
    return unfinished === null ? undefined : { unfinished, included: [], reverted: [], missing: [] }
  // An upgrade of quorate changes the hosts too.
  const paths = [relative(repoRoot, lab).split(sep).join('/') || '.', ...codePathsAffectingRendering]
  return { unfinished, ...(await classifyCommits(git, deployed, base, paths)) }
}

/** Compares files, because commits mislead after a squash merge, or if the base has both a commit and its revert. */
async function classifyCommits(
  git: GitRepository,
  deployed: string,
  base: string,
  paths: readonly string[],
): Promise<Omit<UndeployedBase, 'unfinished'>> {
  const [onHosts, inBase, changed, head] = await Promise.all([
    git.blobs(deployed, paths),
    git.blobs(base, paths),
    git.changedPaths(deployed, paths).then((all) => new Set(all)),
    git.head(),
  ])
  const differing = [...new Set([...onHosts.keys(), ...inBase.keys()])].filter(
    (path) => onHosts.get(path) !== inBase.get(path),
  )
  const remaining = differing.filter((path) => changed.has(path))
  const [undeployed, included, isKnown] = await Promise.all([
    git.commitsBetween(deployed, base, ...differing),
    git.commitsBetween(deployed, base, ...remaining),
    git.isInHistory(deployed, head ?? base),
  ])
  const includedHashes = new Set(included.map(({ commit }) => commit))
  return {
    included,
    reverted: undeployed.filter(({ commit }) => !includedHashes.has(commit)),
    missing: isKnown ? [] : await git.commitsBetween(base, deployed, ...remaining),
  }
}
