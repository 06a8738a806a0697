import { openGit } from '../lib/bundle/revisions/git.ts'
import type { DeployRequest } from '../lib/deployment/request.ts'

/** Tells whether a commit is in the history of what is checked out. Empty outside a repository, and in a shallow clone, which cannot tell. */
export async function historyOf(folder: string): Promise<Pick<DeployRequest, 'isInHistory'>> {
  const git = await openGit(folder)
  const head = (await git?.head()) ?? null
  if (git === null || head === null || (await git.isShallow())) return {}
  return { isInHistory: (commit) => git.isIn(commit, head) }
}
