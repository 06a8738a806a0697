/** What the lab's repository knows about the commits that hosts are at. */
import { relative, sep } from 'node:path'
import type { Renderer } from '../../renderers/renderer.ts'
import { requireRendering } from '../lib/bundle/lab-rendering.ts'
import { renderIfPossible } from '../lib/bundle/revisions/revision.ts'
import type { History } from '../lib/deployment/behind.ts'
import { packageRoot, repoRootOf } from '../lib/roots.ts'
import { openGit } from '../lib/bundle/revisions/git.ts'
import type { DeployRequest } from '../lib/deployment/request.ts'

/** Tells whether a commit is in the history of what is checked out. Empty outside a repository, and in a shallow clone, which cannot tell. */
export async function historyOf(folder: string): Promise<Pick<DeployRequest, 'isInHistory'>> {
  const git = await openGit(folder)
  const head = (await git?.head()) ?? null
  if (git === null || head === null || (await git.isShallow())) return {}
  return { isInHistory: (commit) => git.isIn(commit, head) }
}

/** Undefined outside a repository. */
export async function openHistory(folder: string, renderers: readonly Renderer[]): Promise<History | undefined> {
  const repoRoot = repoRootOf(folder)
  const git = await openGit(repoRoot)
  if (git === null) return undefined
  const labPath = relative(repoRoot, folder).split(sep).join('/')
  const render = (lab: string) => requireRendering(lab, repoRootOf(lab), renderers, { note: () => {}, colour: false })
  return {
    deployed: await git.deployed(),
    isAncestor: (commit, of) => git.isIn(commit, of),
    render: (revision) => renderIfPossible({ repoRoot, git, labPath, packageRoot, lab: '', revision, render }),
  }
}
