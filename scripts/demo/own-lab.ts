/** Somebody's own lab on simulated hosts: its first deployment, a change, and a mistake that no check can see. */
import { readdir, readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import type { Renderer } from '../../renderers/renderer.ts'
import type { BothSides } from '../lib/bundle/revisions/both-sides.ts'
import { compare } from '../lib/bundle/compare.ts'
import { renderFolder } from '../lib/bundle/lab-rendering.ts'
import type { Rendering } from '../lib/bundle/rendering.ts'
import { writeBundles } from '../lib/bundle/write.ts'
import { nameOf } from '../lib/definition/file-kind.ts'
import type { Outcome } from '../lib/deployment/outcome.ts'
import { labPicture } from '../lib/review/markdown/lab-picture.ts'
import { editLab, type Edit } from './sample-lab.ts'
import { unsimulatedIn } from './for-simulated-hosts.ts'
import { openStage, pace, type Stage } from './stage.ts'
import { heading, indented, showReview, shown, type Scene } from './telling.ts'

export interface OwnOutcomes {
  readonly first: Outcome
  /** Absent where the lab has nothing that the demo knows how to change. */
  readonly change?: Outcome
  readonly mistake?: Outcome
  readonly asTold: boolean
}

/**
 * Brings bare hosts to the lab and then to a change: the one that is being worked on, where there is one since the base revision, else one of the demo's.
 * `scene.lab` is a copy, which the demo's changes are made in.
 */
export async function tryOut(scene: Scene, { before, after, labs, renderers }: BothSides): Promise<OwnOutcomes> {
  const own = Object.keys(before.hosts).length > 0 && compare(before, after).length > 0 ? after : null
  const begun = own === null ? after : before
  scene.print(`${labPicture(labs.at(-1)!).join('\n')}\n`)
  await writeBundles(after, join(scene.folder, 'bundles'))
  const all = { ...after, hosts: { ...begun.hosts, ...after.hosts }, secrets: { ...begun.secrets, ...after.secrets } }
  const stage = await openStage(all, renderers, join(scene.folder, 'hosts'), 'bare')
  try {
    const count = Object.keys(begun.hosts).length
    heading(
      scene,
      1,
      `The first deployment, to ${count === 1 ? 'a host' : `${count} hosts`} with nothing but their system`,
    )
    const unasked = unsimulatedIn(all)
    const but = unasked.length === 0 ? '' : `; whether ${unasked.join(', ')} would work is not asked`
    scene.print(`   (simulated in this process: no server is asked, and time runs ${pace} times faster${but})\n\n`)
    const first = await shown(scene, stage, begun)
    if (first.exit !== 0) return { first, asTold: false }
    return await changed({ scene, renderers, stage }, { first, begun, own })
  } finally {
    await stage.close()
  }
}

interface Play {
  readonly scene: Scene
  readonly renderers: readonly Renderer[]
  readonly stage: Stage
}

async function changed(
  { scene, renderers, stage }: Play,
  { first, begun, own }: { readonly first: Outcome; readonly begun: Rendering; readonly own: Rendering | null },
): Promise<OwnOutcomes> {
  const smaller =
    own === null ? await attempted(scene, renderers, begun, /(?<=^ +mtu: )\d+$/m, (mtu) => `${Number(mtu) - 20}`) : null
  const target = own ?? smaller?.rendering ?? null
  if (target !== null) {
    heading(scene, 2, own === null ? 'A change: smaller packets in one network' : 'Your change')
    scene.print(smaller === null ? '' : indented(smaller.lines))
    await showReview(scene, renderers, begun, target)
  }
  const change = target === null ? null : await shown(scene, stage, target)
  const standing = target ?? begun
  const wrong = await attempted(scene, renderers, standing, /(?<=^ +port: )[a-z][a-z0-9]*$/m, () => 'eth99')
  if (wrong === null) return { first, ...(change === null ? {} : { change }), asTold: (change?.exit ?? 0) === 0 }
  heading(scene, 3, 'A mistake that no check can see: a network port without a cable')
  scene.print(`${indented(wrong.lines)}\n`)
  const mistake = await shown(scene, stage, wrong.rendering)
  const asTold = (change?.exit ?? 0) === 0 && mistake.exit === 3
  if (asTold) scene.print(`\n   Nobody could reach ${wrong.host} any more. It took the change back by itself.\n`)
  return { first, ...(change === null ? {} : { change }), mistake, asTold }
}

/** The first edit of this kind that changes a file of a host and breaks no rule, made in the copy; null where there is none. */
async function attempted(
  scene: Scene,
  renderers: readonly Renderer[],
  before: Rendering,
  value: RegExp,
  other: (value: string) => string,
): Promise<{ readonly lines: string; readonly host: string; readonly rendering: Rendering } | null> {
  const nodes = (await readdir(join(scene.lab, 'nodes'))).toSorted().toReversed()
  for (const file of ['networks.yaml', ...nodes.map((name) => `nodes/${name}`)]) {
    const text = await readFile(join(scene.lab, file), 'utf8')
    const edit: Edit = { file, from: text, to: text.replace(value, other) }
    if (edit.to === text) continue
    const lines = await editLab(scene.lab, [edit])
    const { rendering } = await renderFolder(resolve(scene.lab), resolve(scene.folder), renderers)
    if (rendering !== null && compare(before, rendering).length > 0) return { lines, host: nameOf(file), rendering }
    await editLab(scene.lab, [{ file, from: edit.to, to: edit.from }])
  }
  return null
}
