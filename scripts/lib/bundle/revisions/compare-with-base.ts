/** Renders the lab at a base revision and in the working tree, and compares the two. Every review starts here. */
import { relative, resolve, sep } from 'node:path'
import type { Host, Lab, Renderer } from '../../../../renderers/renderer.ts'
import { loadRenderers } from '../../definition/load-renderers.ts'
import { fingerprintsAfterRotation } from '../../definition/secrets-file.ts'
import { packageRoot, findRepoRoot } from '../../roots.ts'
import type { FileChange } from '../file-change.ts'
import { compareRenderings } from '../compare.ts'
import { requireValidLab, type ProblemReporter } from '../load-lab.ts'
import { findGuestRenames, renameGuestsInRendering, renameHostKeys, type GuestRenames } from '../guest-renames.ts'
import { renderLab } from '../render.ts'
import type { Rendering } from '../rendering.ts'
import { emptyLab, readLabAtRevision } from './base-lab.ts'
import { renderRevision } from './render-revision.ts'

export interface BaseComparison {
  /** Here and in `labs`, a renamed guest already has its new name. */
  readonly before: Rendering
  readonly after: Rendering
  readonly changes: readonly FileChange[]
  /** The base lab followed by the current lab. The base lab is omitted if its own version of quorate rendered it. */
  readonly labs: readonly Lab[]
  /** The lab as written at the base revision. Null if the running quorate cannot read it. */
  readonly baseLab: Lab | null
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
export async function compareWithBase(
  options: { readonly lab: string; readonly base?: string | undefined },
  report: ProblemReporter,
): Promise<BaseComparison> {
  const lab = resolve(options.lab)
  const repoRoot = findRepoRoot(lab)
  const renderers = await loadRenderers(repoRoot)
  const current = await requireValidLab(lab, repoRoot, renderers, report)
  const { rendering: after } = current
  const labPath = relative(repoRoot, lab).split(sep).join('/')
  const request = { repoRoot, packageRoot, labPath, revision: options.base, lab: after.lab }
  const oldLabs: Lab[] = []
  let isReencrypted = false
  const { rendering, ...base } = await renderRevision({
    ...request,
    render: async (folder) => {
      const loaded = await requireValidLab(folder, findRepoRoot(folder), renderers, baseReporter(report), current)
      oldLabs.push(loaded.lab)
      const fingerprints = fingerprintsAfterRotation(loaded.definition.secrets, current.definition.secrets)
      isReencrypted = fingerprints !== null
      return fingerprints === null ? loaded.rendering : renderLab(loaded.lab, renderers, fingerprints).rendering
    },
  })
  const baseLab =
    oldLabs[0] ?? (base.note === null ? await readLabAtRevision(request, renderers) : emptyLab(current.lab))
  const renames = findGuestRenames(rendering.hosts, after.hosts)
  const before = renameGuestsInRendering(rendering, renames)
  const withNewName = (host: Host) => ({ ...host, name: renames.get(host.name) ?? host.name })
  const labs = [
    ...oldLabs.map((old) => ({ ...old, hosts: renameHostKeys(old.hosts, renames, withNewName) })),
    current.lab,
  ]
  return {
    before,
    after,
    changes: compareRenderings(before, after),
    labs,
    baseLab,
    renames,
    isReencrypted,
    renderers,
    base,
  }
}

/** Suppresses warnings in the base revision. Its errors still end the run. */
function baseReporter(report: ProblemReporter): ProblemReporter {
  return { colour: report.colour, warnings: false, note: (text) => report.note(`in the base revision:\n${text}`) }
}
