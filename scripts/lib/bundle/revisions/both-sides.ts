/** The lab as it was at a revision and as it is now, and what changes between the two: what reviewing starts with. */
import { relative, resolve, sep } from 'node:path'
import type { Host, Lab, Renderer } from '../../../../renderers/renderer.ts'
import { loadRenderers } from '../../definition/registry.ts'
import { fingerprintsAfterRotation } from '../../definition/secrets-file.ts'
import { packageRoot, repoRootOf } from '../../roots.ts'
import type { Change } from '../change.ts'
import { compare } from '../compare.ts'
import { requireLab, type Report } from '../lab-rendering.ts'
import { findRenames, renameInRendering, renameKeys, type Renames } from '../renames.ts'
import { renderLab } from '../render.ts'
import type { Rendering } from '../rendering.ts'
import { emptyLab, readLabAt } from './former-lab.ts'
import { renderRevision } from './revision.ts'

export interface BothSides {
  /** Here and in `labs`, a renamed guest has its new name already. */
  readonly before: Rendering
  readonly after: Rendering
  readonly changes: readonly Change[]
  /** The lab as it is now, and before it the lab as it was, unless its own tool rendered that. */
  readonly labs: readonly Lab[]
  /** The lab as it was written at the base; null if the running quorate cannot read it. */
  readonly formerLab: Lab | null
  readonly renames: Renames
  /** The secrets have another data key. Values of the same size count as unchanged. */
  readonly isReencrypted: boolean
  /** Those of the running quorate, with the lab's own. */
  readonly renderers: readonly Renderer[]
  /** What it is compared with: the full hash, or null where there is nothing, and then why, in a sentence. */
  readonly base: { readonly commit: string | null; readonly note: string | null }
}

/**
 * `lab`: the folder; `base`: a revision, without it the merge base with the main branch. Problems in the lab go to `report`.
 * Throws a FailureError: exit 1 where the lab, or the base's, has errors, exit 2 for a revision that does not exist.
 */
export async function bothSides(
  options: { readonly lab: string; readonly base?: string | undefined },
  report: Report,
): Promise<BothSides> {
  const lab = resolve(options.lab)
  const repoRoot = repoRootOf(lab)
  const renderers = await loadRenderers(repoRoot)
  const now = await requireLab(lab, repoRoot, renderers, report)
  const { rendering: after } = now
  const labPath = relative(repoRoot, lab).split(sep).join('/')
  const request = { repoRoot, packageRoot, labPath, revision: options.base, lab: after.lab }
  const oldLabs: Lab[] = []
  let isReencrypted = false
  const { rendering, ...base } = await renderRevision({
    ...request,
    render: async (folder) => {
      const sound = await requireLab(folder, repoRootOf(folder), renderers, atBase(report), now)
      oldLabs.push(sound.lab)
      const fingerprints = fingerprintsAfterRotation(sound.definition.secrets, now.definition.secrets)
      isReencrypted = fingerprints !== null
      return fingerprints === null ? sound.rendering : renderLab(sound.lab, renderers, fingerprints).rendering
    },
  })
  const formerLab = oldLabs[0] ?? (base.note === null ? await readLabAt(request, renderers) : emptyLab(now.lab))
  const renames = findRenames(rendering.hosts, after.hosts)
  const before = renameInRendering(rendering, renames)
  const withNewName = (host: Host) => ({ ...host, name: renames.get(host.name) ?? host.name })
  const labs = [...oldLabs.map((old) => ({ ...old, hosts: renameKeys(old.hosts, renames, withNewName) })), now.lab]
  return { before, after, changes: compare(before, after), labs, formerLab, renames, isReencrypted, renderers, base }
}

/** Warnings in the base are no news; errors there end the run. */
function atBase(report: Report): Report {
  return { colour: report.colour, warnings: false, note: (text) => report.note(`in the base revision:\n${text}`) }
}
