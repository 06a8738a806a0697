/** What is checked out, in words for a person. */
import { openGit } from './git.ts'

/** "a1b2c3d", or "a1b2c3d + uncommitted" where the working tree has more; null before the first commit and outside of a repository. */
export async function currentRevision(repoRoot: string): Promise<string | null> {
  const git = await openGit(repoRoot)
  const { commit, uncommitted } = (await git?.current()) ?? { commit: null, uncommitted: false }
  return commit === null ? null : `${commit.slice(0, 7)}${uncommitted ? ' + uncommitted' : ''}`
}
