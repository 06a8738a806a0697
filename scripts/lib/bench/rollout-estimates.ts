/** Plans typical changes to the example lab, and predicts their duration. No host is needed. */
import { join } from 'node:path'
import type { Renderer } from '../../../renderers/renderer.ts'
import { listRenderedFileChanges } from '../bundle/compare.ts'
import { emptyLabDesiredState, renderLab } from '../bundle/render.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { loadServiceRenderers } from '../definition/load-renderers.ts'
import { parseAndValidateLab } from '../definition/definition.ts'
import { readLabSourceFiles, type LabSourceFile } from '../definition/read-sources.ts'
import { estimateRolloutSeconds } from '../rollout/duration.ts'
import { listJumpHosts } from '../rollout/planner-options.ts'
import { planRollout } from '../rollout/plan.ts'
import { quoratePackageRoot } from '../roots.ts'
import { adaptRenderingToTestDoubles } from './adapt-to-test-doubles.ts'
import { listRolloutWorkPerHost, type HostWorkload } from './workloads.ts'

export interface RolloutDurationEstimate {
  readonly name: string
  /** The number of hosts that are written to. */
  readonly hosts: number
  readonly steps: number
  readonly waves: number
  /** Estimated duration if nothing fails. */
  readonly seconds: number
}

export interface PlannedBenchRollout {
  readonly estimate: RolloutDurationEstimate
  /** Whether the benchmark also deploys the change, to time it. */
  readonly isTimed: boolean
  /** The lab's files after the change. */
  readonly sources: readonly LabSourceFile[]
  /** The rendering of `sources`, for simulated hosts. */
  readonly after: LabRendering
  /** One entry for each host that is written to. */
  readonly workloads: readonly HostWorkload[]
}

type Sources = readonly LabSourceFile[]

/** This lab never changes, so that the figures of different releases can be compared. */
export function readExampleLab(): Sources {
  return readLabSourceFiles(join(quoratePackageRoot, 'docs/examples/benchmark'))
}

export function editLabSource(sources: Sources, path: string, change: (text: string) => string): Sources {
  return sources.map((source) => (source.path === path ? { ...source, text: change(source.text) } : source))
}

export function addGuestToExampleLab(sources: Sources): Sources {
  const model = sources.find(({ path }) => path === 'guests/vdi2.yaml')
  if (model === undefined) return sources
  const text = model.text.replace('vmid: 122', 'vmid: 123').replace('10.0.1.22', '10.0.1.23')
  return [...sources, { path: 'guests/vdi3.yaml', text }]
}

export async function planBenchmarkRollouts(): Promise<readonly PlannedBenchRollout[]> {
  const renderers = await loadServiceRenderers(quoratePackageRoot)
  const example = readExampleLab()
  const current = renderLabSources(example, renderers)
  const plan = (name: string, sources: readonly LabSourceFile[], isTimed: boolean, before = current) => {
    const after = renderLabSources(sources, renderers)
    const changes = listRenderedFileChanges(before, after)
    const result = planRollout(before, after, changes, renderers, { last: listJumpHosts(after) })
    if (result.kind === 'refused') throw new Error(`no rollout can be planned for ${name}: ${result.refusals[0]?.why}`)
    const { rollout } = result
    const adapted = adaptRenderingToTestDoubles(after)
    const workloads = listRolloutWorkPerHost(rollout, adapted)
    const counts = { hosts: workloads.length, steps: rollout.waves.flat().length, waves: rollout.waves.length }
    const estimate = { name, ...counts, seconds: estimateRolloutSeconds(rollout) }
    return { estimate, isTimed, sources, after: adapted, workloads }
  }
  const edit = (path: string, change: (text: string) => string) => editLabSource(example, path, change)
  const lowerMtu = edit('networks.yaml', (text) => text.replace('mtu: 1400', 'mtu: 1380'))
  const sysctl = edit('services/sysctl.yaml', (text) => `${text}values: { all: { net.ipv4.tcp_mtu_probing: 1 } }\n`)
  return [
    plan('the first deployment', example, false, emptyLabDesiredState(current.lab)),
    plan('a lower MTU in a VPN', lowerMtu, false),
    plan('a sysctl setting on all hosts', sysctl, true),
    plan('one more guest', addGuestToExampleLab(example), true),
  ]
}

export function renderLabSources(sources: readonly LabSourceFile[], renderers: readonly Renderer[]): LabRendering {
  const { lab, problems, secrets } = parseAndValidateLab(sources, 'lab', renderers)
  if (lab === null) throw new Error(`the lab has errors: ${problems[0]?.file}: ${problems[0]?.message}`)
  return renderLab(lab, renderers, secrets.fingerprints).rendering
}
