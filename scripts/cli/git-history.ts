/** Looks up the hosts' deployed commits in the lab's git repository. */
import { relative, sep } from 'node:path'
import type { Renderer } from '../../renderers/renderer.ts'
import { renderLabOrThrow } from '../lib/bundle/load-lab.ts'
import { listEarlierGuestNames, type GuestNameHistory } from '../lib/bundle/guests/guest-renames.ts'
import { tryRenderLabAtGitRevision } from '../lib/bundle/revisions/render-revision.ts'
import type { DeployedCommitHistory } from '../lib/hosts/outdated-hosts.ts'
import { quoratePackageRoot, findRepoRoot } from '../lib/roots.ts'
import { openGitRepository, unshallowAdvice, type GitRepository } from '../lib/bundle/revisions/git.ts'
import type { DeployRequest } from '../lib/engine/request.ts'
import type { TerminalOutput } from './terminal.ts'

type NoteOutput = Pick<TerminalOutput, 'note'>
type AncestryCheck = Pick<DeployRequest, 'isInHistory'>

/**
 * Returns `isInHistory`, which tests whether a commit is in the history of HEAD. Returns an empty object outside a
 * repository. A shallow clone cannot tell, so there the test passes with a warning.
 */
export async function createGitAncestryCheck(folder: string, terminal: NoteOutput): Promise<AncestryCheck> {
  const git = await openGitRepository(folder)
  const head = (await git?.head()) ?? null
  if (git === null || head === null) return {}
  const warnIfShallow = createShallowCloneWarning(git, terminal, 'whether this clone is behind the hosts')
  return { isInHistory: async (commit) => (await git.isInHistory(commit, head)) || (await warnIfShallow()) }
}

/** The returned function says whether the clone is shallow, and warns the first time. */
function createShallowCloneWarning(git: GitRepository, terminal: NoteOutput, question: string): () => Promise<boolean> {
  const warn = async () => {
    const isShallow = await git.isShallow()
    if (isShallow) terminal.note(`warning: quorate cannot check ${question}, because ${unshallowAdvice}\n`)
    return isShallow
  }
  let result: Promise<boolean> | undefined
  return () => (result ??= warn())
}

/** `folder` is the lab. git runs only once a name is asked for. */
export function openGuestNameHistory(folder: string): Required<GuestNameHistory> {
  const readPatches = async () => {
    const git = await openGitRepository(folder)
    return git === null || (await git.head()) === null ? [] : await git.addedAndDeletedFiles('guests')
  }
  let patches: Promise<readonly string[]> | undefined
  return { listEarlierNames: async (guest) => listEarlierGuestNames(await (patches ??= readPatches()), guest) }
}

/** Returns undefined outside a git repository. */
export async function openGitHistory(
  folder: string,
  renderers: readonly Renderer[],
  terminal: NoteOutput,
): Promise<DeployedCommitHistory | undefined> {
  const repoRoot = findRepoRoot(folder)
  const git = await openGitRepository(repoRoot)
  if (git === null) return undefined
  const labPath = relative(repoRoot, folder).split(sep).join('/')
  const render = (lab: string) => renderLabOrThrow(lab, findRepoRoot(lab), renderers, { note: () => {}, colour: false })
  const warnIfShallow = createShallowCloneWarning(git, terminal, 'whether a host is behind')
  return {
    ...openGuestNameHistory(folder),
    deployed: await git.deployedCommit(),
    isAncestor: (commit, descendant) => git.isInHistory(commit, descendant),
    async isAheadOfCheckout(commit) {
      const head = await git.head()
      return head !== null && !(await git.isInHistory(commit, head))
    },
    async render(revision) {
      const request = { repoRoot, git, labPath, packageRoot: quoratePackageRoot, lab: '', revision, render }
      const rendering = await tryRenderLabAtGitRevision(request)
      if (rendering === null) await warnIfShallow()
      return rendering
    },
  }
}
