/** Estimates the steps and duration of typical changes to the example lab, using only the planner and no hosts. */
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
import { listRolloutWorkPerHost, type HostFileWritesAndUnitActions } from './workloads.ts'

export interface RolloutDurationEstimate {
  readonly name: string
  /** The number of hosts that are written to. */
  readonly hosts: number
  readonly steps: number
  readonly waves: number
  /** Estimated duration if nothing fails. */
  readonly seconds: number
  /** Ansible's time for the same files and units, one host at a time. Absent if not measured. */
  readonly ansibleSeconds?: number
}

export interface RolloutEstimateWithHostWorkloads extends RolloutDurationEstimate {
  /** One entry for each host that is written to. */
  readonly workloads: readonly HostFileWritesAndUnitActions[]
}

type Edit = (sources: readonly LabSourceFile[]) => readonly LabSourceFile[]

const edits: Readonly<Record<string, Edit>> = {
  'a lower MTU in a VPN': editFile('networks.yaml', (text) => text.replace('mtu: 1400', 'mtu: 1380')),
  'a sysctl setting on all hosts': editFile(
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

export async function planBenchmarkRollouts(): Promise<readonly RolloutEstimateWithHostWorkloads[]> {
  const renderers = await loadServiceRenderers(quoratePackageRoot)
  const sources = readLabSourceFiles(join(quoratePackageRoot, 'lab'))
  const current = renderSources(sources, renderers)
  return [
    estimateRollout('the first deployment', emptyLabDesiredState(current.lab), current, renderers),
    ...Object.entries(edits).map(([name, edit]) =>
      estimateRollout(name, current, renderSources(edit(sources), renderers), renderers),
    ),
  ]
}

function editFile(path: string, change: (text: string) => string): Edit {
  return (sources) =>
    sources.map((source) => (source.path === path ? { ...source, text: change(source.text) } : source))
}

function renderSources(sources: readonly LabSourceFile[], renderers: readonly Renderer[]): LabRendering {
  const { lab, problems, secrets } = parseAndValidateLab(sources, 'lab', renderers)
  if (lab === null) throw new Error(`the lab has errors: ${problems[0]?.file}: ${problems[0]?.message}`)
  return renderLab(lab, renderers, secrets.fingerprints).rendering
}

function estimateRollout(
  name: string,
  before: LabRendering,
  after: LabRendering,
  renderers: readonly Renderer[],
): RolloutEstimateWithHostWorkloads {
  const result = planRollout(before, after, listRenderedFileChanges(before, after), renderers, {
    last: listJumpHosts(after),
  })
  if (result.kind === 'refused') throw new Error(`no rollout can be planned for ${name}: ${result.refusals[0]?.why}`)
  const { waves } = result.rollout
  const steps = waves.flat()
  const workloads = listRolloutWorkPerHost(result.rollout, after)
  const seconds = estimateRolloutSeconds({ waves })
  return { name, hosts: workloads.length, steps: steps.length, waves: waves.length, seconds, workloads }
}
