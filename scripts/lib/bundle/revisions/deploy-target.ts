/** What a deployment brings the hosts to, and the commit that holds it. */
import { existsSync } from 'node:fs'
import { join, relative, resolve, sep } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { Lab, Renderer } from '../../../../renderers/renderer.ts'
import { loadRenderers } from '../../definition/registry.ts'
import { wrongUsage, FailureError } from '../../failure.ts'
import { packageRoot, repoRootOf } from '../../roots.ts'
import { isAsCommitted } from './as-committed.ts'
import { compare } from '../compare.ts'
import { openGit, type Git } from './git.ts'
import { requireLab, requireRendering, type Report } from '../lab-rendering.ts'
import type { Rendering } from '../rendering.ts'
import { renderRevision, toolPaths, type RevisionRequest } from './revision.ts'

export interface DeployTarget {
  readonly rendering: Rendering
  /** That of the working tree; absent for another revision. */
  readonly lab?: Lab
  /** Null where the lab is in no repository. */
  readonly git: Git | null
  /** Full hash; null where the lab is in no repository. */
  readonly commit: string | null
  /** Something differs from the commit; never where a run applies. */
  readonly uncommitted: boolean
  readonly renderers: readonly Renderer[]
  /** What other revisions of the same lab are rendered by. */
  readonly again: Omit<RevisionRequest, 'revision'>
}

/**
 * The working tree's lab, or that of the revision `at`. Problems in it go to `out`. Throws a FailureError where it cannot be rendered, and (exit 2)
 * where `apply` is asked for something that no commit holds: nobody could say later what the hosts hold.
 */
export async function deployTarget(
  options: { readonly lab: string; readonly at?: string; readonly apply: boolean },
  out: Report,
): Promise<DeployTarget> {
  const lab = resolve(options.lab)
  const repoRoot = repoRootOf(lab)
  const opened = openGit(repoRoot)
  const asked = checkedOut(opened)
  asked.catch(() => {})
  const renderers = await loadRenderers(repoRoot)
  // git is a program of its own: once it is started, it does its part while the lab is read.
  const repository = await opened.catch(() => null)
  await setImmediate()
  const labPath = relative(repoRoot, lab).split(sep).join('/')
  const report = { note: (text: string) => out.note(text), colour: out.colour, warnings: false }
  const renderedTo = (to: Report) => (folder: string) =>
    requireRendering(folder, resolve(folder, relative(labPath, '.')), renderers, to)
  const againFor = (name: string) => {
    const render = renderedTo({ ...report, note: () => {} })
    return { repoRoot, git: repository, labPath, packageRoot, lab: name, render }
  }
  if (options.at !== undefined) {
    // What is in the working tree may be the very mistake that is gone back from.
    const old = await renderRevision({ ...againFor(''), revision: options.at, render: renderedTo(report) })
    const { rendering, commit, note } = old
    const { git } = await asked
    if (note === null) return { rendering, git, commit, uncommitted: false, renderers, again: againFor(rendering.lab) }
    throw wrongUsage(
      'revision-unrenderable',
      `there is nothing to deploy at ${options.at}: ${note}`,
      '--at',
      'name a commit that has the lab',
    )
  }
  const { rendering, sources, lab: current } = await requireLab(lab, repoRoot, renderers, report)
  const again = againFor(rendering.lab)
  const { git, commit, uncommitted } = await asked
  if (!options.apply || git === null) return { rendering, lab: current, git, commit, uncommitted, renderers, again }
  if (commit === null) throw notCommitted('nothing is committed yet', repoRoot)
  // The code that rendered it was read after git had been asked.
  const hasCode = existsSync(join(repoRoot, 'renderers', 'index.ts'))
  const isSame =
    !uncommitted &&
    (await isAsCommitted(git, commit, labPath, sources)) &&
    (!hasCode || (await git.changedPaths(commit, toolPaths)).length === 0)
  if (!isSame) await refuseOthers(rendering, again, { commit, uncommitted })
  return { rendering, git, commit, uncommitted: false, renderers, again }
}

async function checkedOut(opened: Promise<Git | null>): Promise<Pick<DeployTarget, 'git' | 'commit' | 'uncommitted'>> {
  const git = await opened
  return { git, ...((await git?.current()) ?? { commit: null, uncommitted: false }) }
}

/**
 * The commit would be written down for something else. What is not committed and changes nothing on any host, such as a note beside the lab, is in
 * nobody's way. And git shows no change in a file that it ignores, or was told to overlook.
 */
async function refuseOthers(
  current: Rendering,
  again: Omit<RevisionRequest, 'revision'>,
  { commit, uncommitted }: { readonly commit: string; readonly uncommitted: boolean },
): Promise<void> {
  const { rendering } = await renderRevision({ ...again, revision: commit })
  if (isDeepStrictEqual(rendering, current)) return
  const [first, ...more] = compare(rendering, current).map(({ host, path }) => `${host}:${path}`)
  const others = more.length === 0 ? '' : ` and ${more.length} more`
  const what = first === undefined ? 'describes the hosts differently' : 'gives other files'
  const shown = first === undefined ? '' : ` (${first}${others})`
  const why = uncommitted ? 'not everything is committed' : 'git ignores or overlooks a file of the lab'
  throw notCommitted(`commit ${commit.slice(0, 7)} ${what} than the working tree does${shown}: ${why}`, again.repoRoot)
}

function notCommitted(what: string, where: string): FailureError {
  const next = 'commit first, or deploy a commit with --at REV (--at HEAD leaves out what is not committed)'
  return wrongUsage('rendering-differs', what, where, next)
}
