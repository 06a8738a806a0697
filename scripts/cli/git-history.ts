/** Looks up the hosts' deployed commits in the lab's git repository. */
import { relative, sep } from 'node:path'
import type { Renderer } from '../../renderers/renderer.ts'
import { renderLabOrThrow } from '../lib/bundle/load-lab.ts'
import { tryRenderLabAtGitRevision } from '../lib/bundle/revisions/render-revision.ts'
import type { DeployedCommitHistory } from '../lib/deployment/hosts-behind.ts'
import { quoratePackageRoot, findRepoRoot } from '../lib/roots.ts'
import { openGitRepository } from '../lib/bundle/revisions/git.ts'
import type { DeployRequest } from '../lib/deployment/request.ts'

/**
 * Returns `isInHistory`, which tests whether a commit is in the history of HEAD. Returns an empty object outside a
 * repository, and in a shallow clone, where the history is incomplete.
 */
export async function createGitAncestryCheck(folder: string): Promise<Pick<DeployRequest, 'isInHistory'>> {
  const git = await openGitRepository(folder)
  const head = (await git?.head()) ?? null
  if (git === null || head === null || (await git.isShallow())) return {}
  return { isInHistory: (commit) => git.isInHistory(commit, head) }
}

/** Returns undefined outside a git repository. */
export async function openGitHistory(
  folder: string,
  renderers: readonly Renderer[],
): Promise<DeployedCommitHistory | undefined> {
  const repoRoot = findRepoRoot(folder)
  const git = await openGitRepository(repoRoot)
  if (git === null) return undefined
  const labPath = relative(repoRoot, folder).split(sep).join('/')
  const render = (lab: string) => renderLabOrThrow(lab, findRepoRoot(lab), renderers, { note: () => {}, colour: false })
  return {
    deployed: await git.deployed(),
    isAncestor: (commit, descendant) => git.isInHistory(commit, descendant),
    render: (revision) =>
      tryRenderLabAtGitRevision({ repoRoot, git, labPath, packageRoot: quoratePackageRoot, lab: '', revision, render }),
  }
}
