/** Loads the rendering that a deployment applies, and the commit it comes from. */
import { existsSync } from 'node:fs'
import { join, relative, resolve, sep } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { createHash } from 'node:crypto'
import type { Lab, Renderer } from '../../../../renderers/renderer.ts'
import { loadServiceRenderers } from '../../definition/load-renderers.ts'
import { usageError, type FailureError } from '../../failure.ts'
import { quoratePackageRoot, findRepoRoot } from '../../roots.ts'
import { listRenderedFileChanges } from '../compare.ts'
import { loadValidLabOrThrow, renderLabOrThrow, type LabProblemReporter } from '../load-lab.ts'
import type { LabRendering } from '../rendering.ts'
import { isLabSourcePath, type LabSourceFile } from '../../definition/read-sources.ts'
import { openGitRepository, type GitRepository } from './git.ts'
import { renderLabAtGitRevision, codePathsAffectingRendering, type RevisionRenderRequest } from './render-revision.ts'

export interface RenderedRevisionToDeploy {
  readonly rendering: LabRendering
  /** The working tree's lab. Absent if another revision is deployed. */
  readonly lab?: Lab
  /** Null if the lab is not in a repository. */
  readonly git: GitRepository | null
  /** The full hash. Null if the lab is not in a repository. */
  readonly commit: string | null
  /** The working tree differs from the commit. Always false for a run that applies changes. */
  readonly uncommitted: boolean
  readonly renderers: readonly Renderer[]
  /** The request for rendering other revisions of the same lab. */
  readonly revisionRequest: Omit<RevisionRenderRequest, 'revision'>
}

/**
 * Loads the lab from the working tree, or from the revision `at`. Problems go to `out`. Throws a FailureError if the
 * lab cannot be rendered. Also throws (exit 2) if `apply` would deploy uncommitted changes, because there would be no
 * record of what the hosts have.
 */
export async function loadRevisionToDeploy(
  options: { readonly lab: string; readonly at?: string; readonly apply: boolean },
  out: LabProblemReporter,
): Promise<RenderedRevisionToDeploy> {
  const lab = resolve(options.lab)
  const repoRoot = findRepoRoot(lab)
  const opened = openGitRepository(repoRoot)
  const checkoutState = opened.then(
    async (repository) => (await repository?.current()) ?? { commit: null, uncommitted: false },
  )
  checkoutState.catch(() => {})
  const renderers = await loadServiceRenderers(repoRoot)
  // git runs as a separate process, so it can work in parallel while this process reads the lab.
  const git = await opened.catch(() => null)
  await setImmediate()
  const labPath = relative(repoRoot, lab).split(sep).join('/')
  const { colour, wrapColumns, hideValues } = out
  const report = { note: (text: string) => out.note(text), colour, wrapColumns, hideValues, warnings: false }
  const createRender = (to: LabProblemReporter, isLenient: boolean) => (folder: string) =>
    renderLabOrThrow(folder, resolve(folder, relative(labPath, '.')), renderers, to, { isLenient })
  const place = { repoRoot, git, labPath, packageRoot: quoratePackageRoot }
  const toTarget = (rendering: LabRendering, commit: string | null, uncommitted: boolean) => {
    const revisionRequest = { ...place, lab: rendering.lab, render: createRender({ ...report, note: () => {} }, true) }
    return { rendering, git, commit, uncommitted, renderers, revisionRequest }
  }
  if (options.at !== undefined) {
    // The working tree is not rendered, because it may contain the very error that is being rolled back.
    const render = createRender(report, await isEarlierCommit(git, options.at))
    const old = await renderLabAtGitRevision({ ...place, lab: '', revision: options.at, render })
    // Throws if git could not read the checkout.
    await checkoutState
    if (old.note === null) return toTarget(old.rendering, old.commit, false)
    throw usageError('revision-unrenderable', '--at', {
      what: `there is nothing to deploy at ${options.at}: ${old.note}`,
      next: 'specify a commit that contains the lab',
    })
  }
  const { rendering, sources, lab: current } = await loadValidLabOrThrow(lab, repoRoot, renderers, report)
  const { commit, uncommitted } = await checkoutState
  const target = toTarget(rendering, commit, uncommitted)
  if (!options.apply || git === null) return { ...target, lab: current }
  if (commit === null) throw notCommittedError('nothing is committed yet', repoRoot)
  // Check the lab's custom renderers for uncommitted changes again, because they were loaded after git reported its
  // status.
  const hasCode = existsSync(join(repoRoot, 'renderers', 'index.ts'))
  const isSame =
    !uncommitted &&
    (await doLabFilesMatchCommit(git, commit, labPath, sources)) &&
    (!hasCode || (await git.changedPaths(commit, codePathsAffectingRendering)).length === 0)
  if (!isSame) await refuseUncommittedChanges(target, commit)
  return { ...target, uncommitted: false }
}

/** A rollback to such a commit must not fail for an error that only that commit could have accepted. */
async function isEarlierCommit(git: GitRepository | null, revision: string): Promise<boolean> {
  if (git === null) return false
  const [commit, head] = [await git.resolve(revision), await git.head()]
  return head !== null && commit !== head && (await git.isAncestor(commit, head))
}

/**
 * Refuses to deploy if the commit renders differently from the working tree, because the wrong commit would be
 * recorded. Uncommitted changes that affect no host, such as notes, are allowed. Comparing renderings also catches
 * files that git ignores or assumes unchanged.
 */
async function refuseUncommittedChanges(target: RenderedRevisionToDeploy, commit: string): Promise<void> {
  const { rendering: current, revisionRequest, uncommitted } = target
  const { rendering } = await renderLabAtGitRevision({ ...revisionRequest, revision: commit })
  if (isDeepStrictEqual(rendering, current)) return
  const [first, ...more] = listRenderedFileChanges(rendering, current).map(({ host, path }) => `${host}:${path}`)
  const others = more.length === 0 ? '' : ` and ${more.length} more`
  const what = first === undefined ? 'has different host settings' : 'renders different files'
  const example = first === undefined ? '' : ` (${first}${others})`
  const reason = uncommitted ? 'there are uncommitted changes' : 'a lab file is ignored by git or marked as unchanged'
  const message = `commit ${commit.slice(0, 7)} ${what} than the working tree${example}, because ${reason}`
  throw notCommittedError(message, revisionRequest.repoRoot)
}

function notCommittedError(what: string, where: string): FailureError {
  const next =
    'commit first, or deploy a specific commit with "quorate deploy --apply --at REV" (--at HEAD ignores uncommitted changes)'
  return usageError('rendering-differs', where, { what, next })
}

/**
 * Whether a commit contains exactly the files that the lab was read from, so that both render the same. Returns false
 * if this cannot be determined, which happens if git converts a file on checkout or a file is a symlink.
 */
export async function doLabFilesMatchCommit(
  git: GitRepository,
  commit: string,
  labPath: string,
  sources: readonly LabSourceFile[],
): Promise<boolean> {
  const folder = labPath === '' ? '' : `${labPath}/`
  const blobs = await git.blobs(commit, labPath === '' ? ['.'] : [labPath])
  const committed = [...blobs].filter(([path]) => isLabSourcePath(path.slice(folder.length)))
  if (committed.length !== sources.length) return false
  return sources.every(({ path, text, base64, readError }) => {
    const bytes = base64 === undefined ? Buffer.from(text) : Buffer.from(base64, 'base64')
    return readError === undefined && blobs.get(`${folder}${path}`) === gitBlobHash(bytes, commit.length)
  })
}

/**
 * Computes git's object ID for a file with these bytes (gitformat-pack(5)). `length` is 40 for SHA-1 and 64 for SHA-256.
 */
function gitBlobHash(bytes: Buffer, length: number): string {
  const hash = createHash(length === 64 ? 'sha256' : 'sha1')
  return hash.update(`blob ${bytes.length}\0`).update(bytes).digest('hex')
}
