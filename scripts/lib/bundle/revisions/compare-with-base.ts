/** Renders the lab at a base revision and in the working tree, and compares the two. */
import { relative, resolve, sep } from 'node:path'
import type { Host, Lab, Renderer } from '../../../../renderers/renderer.ts'
import { loadServiceRenderers } from '../../definition/load-renderers.ts'
import { fingerprintsAfterSopsKeyRotation } from '../../definition/secrets-file.ts'
import { quoratePackageRoot, findRepoRoot } from '../../roots.ts'
import { listRenderedFileChanges, type FileChange } from '../compare.ts'
import {
  loadValidLabOrThrow,
  renderLabFolder,
  requireValidLab,
  type LabProblemReporter,
  type LoadedLab,
  type ValidLab,
} from '../load-lab.ts'
import {
  findGuestRenames,
  renameGuestsInRendering,
  renameGuestsInMap,
  type GuestRenames,
} from '../guests/guest-renames.ts'
import { renderLab } from '../render.ts'
import type { LabRendering } from '../rendering.ts'
import { renderLabAtGitRevision, tryRenderLabAtGitRevision, type RevisionRenderRequest } from './render-revision.ts'
import { omitRemovedGuests } from '../guests/removed-guests.ts'
import { addEarlierDestructions } from './earlier-destructions.ts'

export interface BaseRevisionComparison {
  /** The rendering of the base revision. In this rendering and in `labs`, a renamed guest already has its new name. */
  readonly before: LabRendering
  readonly after: LabRendering
  /** The files of a removed guest stay as they are. */
  readonly changes: readonly FileChange[]
  /**
   * The base lab followed by the current lab. The base lab is omitted if it had to be rendered with the quorate version
   * of the base revision.
   */
  readonly labs: readonly Lab[]
  /** The lab at the base revision, with earlier destructions of guests that return. Null if the running quorate cannot read it. */
  readonly baseLab: Lab | null
  /** `baseLab` with its warnings. Absent if the base has no readable lab. */
  readonly loadedBase?: ValidLab
  readonly renames: GuestRenames
  /** The secrets were re-encrypted with a new data key. Values of the same size count as unchanged. */
  readonly isReencrypted: boolean
  /** The renderers of the running quorate, plus the lab's own. */
  readonly renderers: readonly Renderer[]
  /**
   * `commit` is the full hash of the base. If there is nothing to compare with, it is null and `note` gives the reason.
   */
  readonly base: { readonly commit: string | null; readonly note: string | null }
}

/**
 * `lab` is the lab's folder. `base` is a revision and defaults to the merge base with the main branch. Problems in the
 * lab go to `report`. Throws a FailureError if either lab has errors (exit 1) or the revision does not exist (exit 2).
 */
export async function compareLabWithBaseRevision(
  options: { readonly lab: string; readonly base?: string | undefined },
  report: LabProblemReporter,
): Promise<BaseRevisionComparison> {
  return await compareLoadedLab(await loadWorkingTreeLab(options.lab, report), options.base, report)
}

export interface WorkingTreeLab {
  readonly repoRoot: string
  /** The lab's folder, relative to repoRoot, with "/". */
  readonly labPath: string
  readonly renderers: readonly Renderer[]
  readonly current: ValidLab
}

/** Throws a FailureError (exit 1) if the lab has errors. `loaded` is the folder's lab, if the caller has it already. */
export async function loadWorkingTreeLab(
  folder: string,
  report: LabProblemReporter,
  loaded?: LoadedLab,
): Promise<WorkingTreeLab> {
  const lab = resolve(folder)
  const repoRoot = findRepoRoot(lab)
  const renderers = await loadServiceRenderers(repoRoot)
  const current = requireValidLab(loaded ?? (await renderLabFolder(lab, repoRoot, renderers)), lab, report)
  return { repoRoot, labPath: relative(repoRoot, lab).split(sep).join('/'), renderers, current }
}

/** Like `compareLabWithBaseRevision`. If `revision` is null, the base is an empty lab. */
export async function compareLoadedLab(
  { repoRoot, labPath, renderers, current }: WorkingTreeLab,
  revision: string | null | undefined,
  report: LabProblemReporter,
): Promise<BaseRevisionComparison> {
  const { rendering: after } = current
  const request = { repoRoot, packageRoot: quoratePackageRoot, labPath, revision, lab: after.lab }
  const oldLabs: ValidLab[] = []
  let isReencrypted = false
  const { rendering, ...base } = await renderLabAtGitRevision({
    ...request,
    render: async (folder) => {
      const options = { before: current, isLenient: true }
      const loaded = await loadValidLabOrThrow(folder, findRepoRoot(folder), renderers, baseReporter(report), options)
      oldLabs.push(loaded)
      const fingerprints = fingerprintsAfterSopsKeyRotation(loaded.definition.secrets, current.definition.secrets)
      isReencrypted = fingerprints !== null
      return fingerprints === null ? loaded.rendering : renderLab(loaded.lab, renderers, fingerprints).rendering
    },
  })
  const loadedBase = oldLabs[0] ?? (base.note === null ? await loadLabAtRevision(request, renderers) : null)
  const written = loadedBase?.lab ?? (base.note === null ? null : emptyLab(current.lab))
  const baseLab = written && (await addEarlierDestructions(resolve(repoRoot, labPath), written, current.lab))
  const renames = findGuestRenames(rendering.hosts, after.hosts)
  const before = renameGuestsInRendering(rendering, renames)
  const withNewName = (host: Host) => ({ ...host, name: renames.get(host.name) ?? host.name })
  const renamed = oldLabs.map(({ lab }) => ({ ...lab, hosts: renameGuestsInMap(lab.hosts, renames, withNewName) }))
  const changes = listRenderedFileChanges(omitRemovedGuests(before, after), after)
  const loadedLabs = { labs: [...renamed, current.lab], baseLab, ...(loadedBase && { loadedBase }) }
  return { before, after, changes, ...loadedLabs, renames, isReencrypted, renderers, base }
}

/** Suppresses warnings in the base revision. Its errors still end the run. */
function baseReporter(report: LabProblemReporter): LabProblemReporter {
  const { colour, hideValues } = report
  return { colour, hideValues, warnings: false, note: (text) => report.note(`in the base revision:\n${text}`) }
}

/** Reads the lab with the running quorate. Returns null if the revision has no lab or the lab has errors. */
async function loadLabAtRevision(
  request: Omit<RevisionRenderRequest, 'render'>,
  renderers: readonly Renderer[],
): Promise<ValidLab | null> {
  let lab: ValidLab | null = null
  const render = async (folder: string) => {
    const repoRoot = resolve(folder, relative(request.labPath, '.'))
    lab = await loadValidLabOrThrow(folder, repoRoot, renderers, { note: () => {}, colour: false }, { isLenient: true })
    return lab.rendering
  }
  await tryRenderLabAtGitRevision({ ...request, render })
  return lab
}

export async function readLabAtRevision(...args: Parameters<typeof loadLabAtRevision>): Promise<Lab | null> {
  return (await loadLabAtRevision(...args))?.lab ?? null
}

/** The base for a lab's first commit. */
function emptyLab({ name, management }: Lab): Lab {
  return { name, management, domain: null, networks: {}, hosts: {}, services: {}, files: {} }
}
