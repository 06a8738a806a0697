/** Renders another revision with the quorate version and the renderers of that revision. */
import { existsSync } from 'node:fs'
import { mkdir, readdir, rm } from 'node:fs/promises'
import { join, posix } from 'node:path'
import { nullForFailure } from '../../failure.ts'
import { emptyLabDesiredState } from '../render.ts'
import type { LabRendering } from '../rendering.ts'
import { openGitRepository, type GitRepository } from './git.ts'
import { renderWithOwnVersion } from './render-with-own-version.ts'

export interface RevisionRenderRequest {
  /** The absolute path of the repository that contains the lab. */
  readonly repoRoot: string
  /** The lab's folder, relative to repoRoot, with "/". */
  readonly labPath: string
  /** The running quorate's own folder. */
  readonly packageRoot: string
  /** The revision to render, or null for an empty lab. Defaults to the merge base with the main branch. */
  readonly revision?: string | null | undefined
  /** Render with the running quorate, even if the revision used another version. */
  readonly useRunningVersion?: boolean
  /** The repository, if it is already open. */
  readonly git?: GitRepository | null
  /** The lab's name, used for an empty rendering. */
  readonly lab: string
  /** Renders a lab folder with the renderers of the running quorate. Throws if the definition has errors. */
  readonly render: (labFolder: string) => Promise<LabRendering>
}

export interface LabRenderingAtGitRevision {
  readonly rendering: LabRendering
  /** The full hash. Null if there is nothing to compare with. */
  readonly commit: string | null
  /** A sentence that explains why the rendering is empty. Null if the commit was rendered. */
  readonly note: string | null
}

/**
 * The paths that determine how a lab is rendered. If none of them differs in another revision, the running quorate
 * renders that revision just as its own version would.
 */
export const codePathsAffectingRendering = [
  'renderers',
  'scripts',
  'package.json',
  'package-lock.json',
  'lab.schema.json',
]

/**
 * Renders the lab at a revision, in a temporary worktree below node_modules/.cache/quorate/base. Throws a FailureError
 * if the revision does not exist (exit 2) or cannot be rendered (exit 1).
 */
export async function renderLabAtGitRevision(request: RevisionRenderRequest): Promise<LabRenderingAtGitRevision> {
  const git = request.git ?? (await openGitRepository(request.repoRoot))
  if (git === null) return emptyResult(request, null, `${request.repoRoot} is not in a git repository`)
  const { revision } = request
  if (revision === null) return emptyResult(request, null, 'no earlier commit is known to be deployed')
  const commit = revision === undefined ? await git.mergeBase() : await git.resolve(revision)
  if (commit === null) return emptyResult(request, null, 'nothing is committed yet')
  const unchanged =
    request.useRunningVersion === true || (await git.changedPaths(commit, codePathsAffectingRendering)).length === 0
  const worktree = await newWorktreePath(request.repoRoot, git, commit)
  // If the running quorate does the rendering, only the lab has to be checked out.
  await git.addWorktree(worktree, commit, unchanged ? posix.join(git.prefix, request.labPath) : undefined)
  try {
    const root = join(worktree, git.prefix)
    const lab = join(root, request.labPath)
    if (!existsSync(lab)) return emptyResult(request, commit, `${commit.slice(0, 7)} has no ${request.labPath}/`)
    if (unchanged) return { rendering: await request.render(lab), commit, note: null }
    const rendering = await renderWithOwnVersion({ ...request, root, lab, commit })
    if (rendering === null) return emptyResult(request, commit, `${commit.slice(0, 7)} does not depend on quorate`)
    return { rendering, commit, note: null }
  } finally {
    await git.removeWorktree(worktree)
  }
}

/**
 * Renders the revision with the running quorate. Returns null if the clone lacks the revision or its lab has errors.
 */
export async function tryRenderLabAtGitRevision(request: RevisionRenderRequest): Promise<LabRendering | null> {
  const result = await renderLabAtGitRevision({ ...request, useRunningVersion: true }).catch(nullForFailure)
  return result?.note === null ? result.rendering : null
}

/** Returns a path that is unique to this process, and removes the worktrees of processes that have exited. */
async function newWorktreePath(repoRoot: string, git: GitRepository, commit: string): Promise<string> {
  const base = join(repoRoot, 'node_modules', '.cache', 'quorate', 'base')
  await mkdir(base, { recursive: true })
  const stale = (await readdir(base)).filter((name) => !isProcessAlive(Number(name.split('.')[1])))
  for (const name of stale) await rm(join(base, name), { recursive: true, force: true })
  if (stale.length > 0) await git.prune()
  return join(base, `${commit}.${process.pid}.${(worktreeCount += 1)}`)
}

let worktreeCount = 0

function isProcessAlive(pid: number): boolean {
  if (!Number.isSafeInteger(pid) || pid <= 0) return false
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

function emptyResult({ lab }: RevisionRenderRequest, commit: string | null, reason: string): LabRenderingAtGitRevision {
  return { rendering: emptyLabDesiredState(lab), commit, note: `${reason}, so an empty lab is used for comparison` }
}
