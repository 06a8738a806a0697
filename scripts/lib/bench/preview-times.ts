/** Measures how long a preview takes for the example lab and for very large labs. */
import { join } from 'node:path'
import { loadRenderers } from '../definition/load-renderers.ts'
import { readLabSources } from '../definition/read-sources.ts'
import { packageRoot } from '../roots.ts'
import { benchCellsRenderer } from './cells-renderer.ts'
import { generateSyntheticLab } from './synthetic-labs.ts'
import { timePreviewStages, type PreviewStageTimes } from './preview-stages.ts'
import type { BenchReport } from './report.ts'
import { summarizeTimings } from './timing.ts'

/** Returns median times for the example lab and for 300-host labs of both shapes. */
export async function benchmarkPreviews(runs: number): Promise<BenchReport['preview']> {
  const renderers = await loadRenderers(packageRoot)
  const example = readLabSources(join(packageRoot, 'lab'))
  const changed = example.map((source) =>
    source.path === 'services/dnsmasq.yaml'
      ? { ...source, text: source.text.replace('lease: 48h', 'lease: 24h') }
      : source,
  )
  const syntheticRevisions = (shape: 'cells' | 'one-vpn') =>
    [
      generateSyntheticLab({ hosts: 300, shape, edition: 0 }),
      generateSyntheticLab({ hosts: 300, shape, edition: 1 }),
    ] as const
  const all = [...renderers, benchCellsRenderer]
  const medianTimes = (
    sides: Parameters<typeof timePreviewStages>[0],
    registry: typeof renderers,
  ): PreviewStageTimes => {
    const results = Array.from({ length: runs }, () => timePreviewStages(sides, registry, () => performance.now()))
    const stage = (name: keyof PreviewStageTimes) => summarizeTimings(results.map((times) => times[name])).median
    return {
      check: stage('check'),
      render: stage('render'),
      compare: stage('compare'),
      diff: stage('diff'),
      plan: stage('plan'),
    }
  }
  return {
    example: medianTimes([example, changed], renderers),
    cells: medianTimes(syntheticRevisions('cells'), all),
    oneVpn: medianTimes(syntheticRevisions('one-vpn'), all),
  }
}
