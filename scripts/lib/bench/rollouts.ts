/** How many steps ordinary changes of the example lab take, and about how long: by the planner's own word, on no host. */
import { join } from 'node:path'
import type { Renderer } from '../../../renderers/renderer.ts'
import { compare } from '../bundle/compare.ts'
import { emptyRendering, renderLab } from '../bundle/render.ts'
import type { Rendering } from '../bundle/rendering.ts'
import { loadRenderers } from '../definition/registry.ts'
import { define } from '../definition/definition.ts'
import { readSources, type Source } from '../definition/source.ts'
import { rolloutSeconds } from '../rollout/duration.ts'
import { jumpHosts } from '../rollout/planner-options.ts'
import { plan } from '../rollout/plan.ts'
import { packageRoot } from '../roots.ts'
import { choresOf, type Chores } from './chores.ts'

export interface RolloutFigures {
  readonly name: string
  /** Hosts that are written to. */
  readonly hosts: number
  readonly steps: number
  readonly waves: number
  /** Where nothing goes wrong. */
  readonly seconds: number
  /** What Ansible takes for the same files and units, one host after the other. Absent: not measured. */
  readonly ansibleSeconds?: number
}

export interface PlannedRollout extends RolloutFigures {
  /** Of every host that is written to. */
  readonly chores: readonly Chores[]
}

type Edit = (sources: readonly Source[]) => readonly Source[]

const edits: Readonly<Record<string, Edit>> = {
  'smaller packets in a VPN': inFile('networks.yaml', (text) => text.replace('mtu: 1400', 'mtu: 1380')),
  'a kernel variable on all hosts': inFile(
    'services/sysctl.yaml',
    (text) => `${text}values: { all: { net.ipv4.tcp_mtu_probing: 1 } }\n`,
  ),
  'one more guest': (sources) => [
    ...sources,
    ...sources
      .filter(({ path }) => path === 'guests/vdi2.yaml')
      .map(({ text }) => ({
        path: 'guests/vdi3.yaml',
        text: text.replace('vmid: 122', 'vmid: 123').replace('10.0.1.22', '10.0.1.23'),
      })),
  ],
}

export async function rolloutFigures(): Promise<readonly PlannedRollout[]> {
  const renderers = await loadRenderers(packageRoot)
  const sources = readSources(join(packageRoot, 'lab'))
  const now = rendered(sources, renderers)
  return [
    planned('the first deployment', emptyRendering(now.lab), now, renderers),
    ...Object.entries(edits).map(([name, edit]) => planned(name, now, rendered(edit(sources), renderers), renderers)),
  ]
}

function inFile(path: string, change: (text: string) => string): Edit {
  return (sources) =>
    sources.map((source) => (source.path === path ? { ...source, text: change(source.text) } : source))
}

function rendered(sources: readonly Source[], renderers: readonly Renderer[]): Rendering {
  const { lab, problems, secrets } = define(sources, 'lab', renderers)
  if (lab === null) throw new Error(`the lab is not sound: ${problems[0]?.file}: ${problems[0]?.message}`)
  return renderLab(lab, renderers, secrets.fingerprints).rendering
}

function planned(name: string, before: Rendering, after: Rendering, renderers: readonly Renderer[]): PlannedRollout {
  const result = plan(before, after, compare(before, after), renderers, { last: jumpHosts(after) })
  if (result.kind === 'refused') throw new Error(`${name} has no rollout: ${result.refusals[0]?.why}`)
  const { waves } = result.rollout
  const steps = waves.flat()
  const chores = choresOf(result.rollout, after)
  const seconds = rolloutSeconds({ waves })
  return { name, hosts: chores.length, steps: steps.length, waves: waves.length, seconds, chores }
}
