/** Lists the commits between the deployed commit and another one. */
import { relative, resolve, sep } from 'node:path'
import { findRepoRoot } from '../../roots.ts'
import { openGitRepository, type CommitSummary, type GitRepository } from './git.ts'

export interface CommitsSinceDeployment {
  /** The last commit deployed to all hosts. Null if refs/quorate/deployed does not exist. */
  readonly deployed: string | null
  /** Commits that touch the lab and are not deployed yet, newest first. */
  readonly ahead: readonly CommitSummary[]
  /** Deployed commits that the other commit lacks. Deploying it would roll them back. */
  readonly behind: readonly CommitSummary[]
}

/**
 * Compares `commit` with the deployed commit. `opened` is the lab's repository, if it is already open. Returns null if
 * there is no commit to compare with.
 */
export async function commitsSinceDeployment(
  labFolder: string,
  commit: string | null,
  opened?: GitRepository | null,
): Promise<CommitsSinceDeployment | null> {
  const lab = resolve(labFolder)
  const repoRoot = findRepoRoot(lab)
  const git = opened === undefined ? await openGitRepository(repoRoot) : opened
  if (git === null || commit === null) return null
  const deployed = await git.deployedCommit()
  if (deployed === null || deployed === commit) return { deployed, ahead: [], behind: [] }
  const labPath = relative(repoRoot, lab).split(sep).join('/')
  const [ahead, behind] = await Promise.all([
    git.commitsBetween(deployed, commit, labPath),
    git.commitsBetween(commit, deployed, labPath),
  ])
  return { deployed, ahead, behind }
}
