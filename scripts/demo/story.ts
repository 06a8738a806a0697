/** What the demo shows, in the order in which it shows it. */
import { join } from 'node:path'
import type { Renderer } from '../../renderers/renderer.ts'
import { renderFolder } from '../lib/bundle/lab-rendering.ts'
import type { Rendering } from '../lib/bundle/rendering.ts'
import { writeBundles } from '../lib/bundle/write.ts'
import { loadRenderers } from '../lib/definition/registry.ts'
import type { Outcome } from '../lib/deployment/outcome.ts'
import { labPicture } from '../lib/review/markdown/lab-picture.ts'
import { packageRoot } from '../lib/roots.ts'
import { editLab, type Edit } from './sample-lab.ts'
import { openStage, pace, type Stage } from './stage.ts'
import { heading, indented, showReview, shown, type Scene } from './telling.ts'

export interface Outcomes {
  readonly first: Outcome
  readonly change: Outcome
  readonly again: Outcome
  readonly mistake: Outcome
  /** Whether each of them ended as the story says. */
  readonly asTold: boolean
}

const goodChange: readonly Edit[] = [
  { file: 'networks.yaml', from: 'subnets: [10.0.0.0/24]\n  mtu: 1400', to: 'subnets: [10.0.0.0/24]\n  mtu: 1380' },
  {
    file: 'services/dnsmasq.yaml',
    from: "  vdi1: { mac: 'bc:24:11:00:00:15', address: 10.0.1.21 }\n",
    to: "  vdi1: { mac: 'bc:24:11:00:00:15', address: 10.0.1.21 }\n  vdi2: { mac: 'bc:24:11:00:00:16', address: 10.0.1.22 }\n",
  },
]

const mistake: readonly Edit[] = [{ file: 'nodes/pve2.yaml', from: 'port: eno1', to: 'port: eno2' }]

/** Plays the demo. Throws only for what no simulated host can do. */
export async function tell(scene: Scene): Promise<Outcomes> {
  const renderers = await loadRenderers(packageRoot)
  const base = await opening(scene, renderers)
  const stage = await openStage(base, renderers, join(scene.folder, 'hosts'), 'set up')
  try {
    return await play(scene, renderers, stage, base)
  } finally {
    await stage.close()
  }
}

async function opening(scene: Scene, renderers: readonly Renderer[]): Promise<Rendering> {
  const { definition, rendering } = await renderFolder(scene.lab, scene.folder, renderers)
  if (definition.lab === null || rendering === null) throw new Error('the example lab has problems: see quorate check')
  scene.print(`${labPicture(definition.lab).join('\n')}\n${introduction}`)
  heading(scene, 1, 'The lab as it runs, set up by hand: checked, rendered, and taken over')
  const files = await writeBundles(rendering, join(scene.folder, 'bundles'))
  scene.print(
    `   no problems in ${definition.files} files; ${files} files rendered for ${Object.keys(rendering.hosts).length} hosts\n`,
  )
  return rendering
}

async function play(scene: Scene, renderers: readonly Renderer[], stage: Stage, base: Rendering): Promise<Outcomes> {
  const first = await stage.deploy(base, () => undefined)
  const takenOver = 'every host has these files already: recorded as deployed, no file changed and nothing restarted'
  scene.print(`   ${first.failure?.what ?? takenOver}\n`)
  scene.print(
    `   (the hosts are simulated in this process; SSH, SFTP and sh are real, and time runs ${pace} times faster)\n`,
  )

  heading(scene, 2, 'One good change: a smaller MTU on the VPN that carries the votes, and one more reservation')
  const changed = await edited(scene, renderers, goodChange)
  await showReview(scene, renderers, base, changed)
  const change = await shown(scene, stage, changed)

  heading(scene, 3, 'The same again: nothing is left to do')
  const again = await shown(scene, stage, changed)

  heading(scene, 4, 'One bad change that no check can see: the other network port of pve2, the one without a cable')
  const bad = await edited(scene, renderers, mistake)
  const last = await shown(scene, stage, bad)
  const asTold =
    first.exit === 0 && first.steps.length === 0 && change.exit === 0 && again.steps.length === 0 && last.exit === 3
  scene.print(asTold ? moral : '\n   The demo did not go as it should: the first error above says why.\n')
  return { first, change, again, mistake: last, asTold }
}

async function edited(scene: Scene, renderers: readonly Renderer[], edits: readonly Edit[]): Promise<Rendering> {
  scene.print(indented(await editLab(scene.lab, edits)))
  const { rendering } = await renderFolder(scene.lab, scene.folder, renderers)
  if (rendering === null) throw new Error("the demo's edit of the example lab has problems: see quorate check")
  return rendering
}

const introduction = `
Three rented servers, each in a network of its own, that nobody can walk to. They need a quorum: 2 of the 3 have to reach each other.
Without it nothing can be changed any more, and the watchdog resets every server. Their votes go through a VPN, and one bad network
change cuts that VPN off. So quorate changes one server at a time, checks all of them before and after, and a server takes its change
back by itself unless quorate can still log in and finds everything healthy.
`

const moral = `
   Nobody could reach pve2 any more. It took the change back by itself, and the two others never stopped working.
   Without quorate, the same change would have gone on to the next server.
`
