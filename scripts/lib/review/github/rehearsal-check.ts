/**
 * rehearsal.yml does not start for a pull request that changes only the applications' folders, because those never give
 * a step to rehearse. GitHub would wait forever for a required check of such a workflow, so a commit status replaces it.
 */
import { appsFolder } from '../../../../renderers/shared/model/lab.ts'
import type { GitHubClient } from './github-api.ts'
import type { listPullRequestChangedPaths } from './pull-request.ts'

/** Mirrors `paths-ignore` in rehearsal.yml. The generated workflows always use the folder "lab". */
export function isIgnoredByRehearsal({
  paths,
  isComplete,
}: Awaited<ReturnType<typeof listPullRequestChangedPaths>>): boolean {
  return isComplete && paths.length > 0 && paths.every((path) => path.startsWith(`lab/${appsFolder}`))
}

export async function passRehearsalCheck(commit: string, repository: string, github: GitHubClient): Promise<void> {
  const status = { state: 'success', context: 'rehearse', description: 'Nothing to rehearse' }
  await github.send('POST', `/repos/${repository}/statuses/${commit}`, status)
}
