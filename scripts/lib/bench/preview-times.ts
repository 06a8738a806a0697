/** Measures how long a preview takes for the example lab and for very large labs. */
import { join } from 'node:path'
import { loadServiceRenderers } from '../definition/load-renderers.ts'
import { readLabSourceFiles } from '../definition/read-sources.ts'
import { quoratePackageRoot } from '../roots.ts'
import { benchmarkQuorumCellsRenderer } from './cells-renderer.ts'
import { generateSyntheticLab } from './synthetic-labs.ts'
import { measurePreviewStages, type PreviewStageTimes } from './preview-stages.ts'
import type { BenchReport } from './report.ts'
import { summarizeTimings } from './timing.ts'

/**
 * Returns median times for the example lab and for two 300-host labs: one with a VPN per cell, and one with a single
 * VPN.
 */
export async function benchmarkDeployPreviews(runs: number): Promise<BenchReport['preview']> {
  const renderers = await loadServiceRenderers(quoratePackageRoot)
  const example = readLabSourceFiles(join(quoratePackageRoot, 'lab'))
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
  const all = [...renderers, benchmarkQuorumCellsRenderer]
  const medianTimes = (
    revisions: Parameters<typeof measurePreviewStages>[0],
    registry: typeof renderers,
  ): PreviewStageTimes => {
    const results = Array.from({ length: runs }, () =>
      measurePreviewStages(revisions, registry, () => performance.now()),
    )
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
