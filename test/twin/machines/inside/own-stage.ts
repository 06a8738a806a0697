/** For a test's own program that runs enclosed (see runInside): the test's lab on a twin that is still off, and the same lab with edits. */
import { join } from 'node:path'
import type { Lab } from '../../../../renderers/renderer.ts'
import type { Rendering } from '../../../../scripts/lib/bundle/rendering.ts'
import { standInSecrets } from '../../../../scripts/lib/deployment/secrets/secrets.ts'
import type { Image } from '../../../../scripts/lib/twin/machines/image.ts'
import type { Furnished } from '../../../../scripts/lib/twin/sides.ts'
import { openContext, type RehearsalContext } from '../../../../scripts/lib/twin/rehearsal-context.ts'
import { wiringOf } from '../../../../scripts/lib/twin/machines/wiring.ts'
import { top } from '../../../house/source-tree.ts'
import { renderEdited, type Edit } from '../../edited-lab.ts'

/** What the program is told, as its one argument. */
export interface StageOrder {
  /** A folder of this repository. */
  readonly lab: string
  /** Made before anything is deployed. */
  readonly edits: readonly Edit[]
  /** Those that make the other side of a rehearsal. */
  readonly change: readonly Edit[]
  readonly folder: string
  readonly cgroup: string
  readonly images: Readonly<Record<string, Image>>
}

export interface OwnStage {
  /** A folder for the program's own files, of which nothing is left. */
  readonly folder: string
  readonly context: RehearsalContext
  readonly lab: Lab
  readonly base: Rendering
  /** The lab with these edits besides those of the beginning. */
  changed(edits: readonly Edit[]): Promise<Rendering>
  /** With the secrets that the machines have. */
  sideOf(rendering: Rendering): Furnished
}

/** What happens is told on standard error. `bases`: where deployed bases are kept. */
export async function ownStage(kept: { readonly bases?: string } = {}): Promise<OwnStage> {
  const { lab, edits, change, folder, cgroup, images } = JSON.parse(process.argv[2] ?? '') as StageOrder
  const base = await renderEdited(lab, edits)
  const changed = async (more: readonly Edit[]) => (await renderEdited(lab, [...edits, ...more])).rendering
  const after = change.length === 0 ? base : await renderEdited(lab, [...edits, ...change])
  const context = await openContext(
    {
      ...kept,
      wiring: wiringOf([base.lab, after.lab]),
      before: base.rendering,
      after: after.rendering,
      absent: [],
      base: null,
      commit: null,
      images,
      folder,
      cgroup,
      last: [],
      faults: [],
      eachNode: false,
      acceptOutage: [],
      keep: false,
      lab: join(top, 'scripts/demo/lab'),
      quorate: [process.execPath, join(top, 'scripts/launcher.js')],
    },
    (word) => process.stderr.write(`${word.kind === 'stage' ? word.text : JSON.stringify(word.event)}\n`),
  )
  const made = new Map([...context.sides.after.made, ...context.sides.before.made])
  return {
    folder,
    context,
    lab: base.lab,
    base: base.rendering,
    changed,
    sideOf: (rendering) => ({ rendering, made, secrets: standInSecrets(new Map(made)) }),
  }
}
