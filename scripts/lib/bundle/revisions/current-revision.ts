import { openGitRepository } from './git.ts'

/**
 * Returns "a1b2c3d", or "a1b2c3d + uncommitted" if the working tree has changes. Null before the first commit and
 * outside a repository.
 */
export async function describeCurrentRevision(repoRoot: string): Promise<string | null> {
  const git = await openGitRepository(repoRoot)
  const { commit, uncommitted } = (await git?.current()) ?? { commit: null, uncommitted: false }
  return commit === null ? null : `${commit.slice(0, 7)}${uncommitted ? ' + uncommitted' : ''}`
}
