/** Measures how long a preview takes for the example lab and for very large labs. */
import { loadServiceRenderers } from '../definition/load-renderers.ts'
import type { LabSourceFile } from '../definition/read-sources.ts'
import { quoratePackageRoot } from '../roots.ts'
import type { Renderer } from '../../../renderers/renderer.ts'
import { listRenderedFileChanges } from '../bundle/compare.ts'
import { buildFileDiffs } from '../bundle/diff.ts'
import { renderLab } from '../bundle/render.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { parseAndValidateLab } from '../definition/definition.ts'
import { planRollout } from '../rollout/plan.ts'
import { quorumCellsRenderer, generateSyntheticLab } from './synthetic-labs.ts'
import { summarizeTimings } from './timing.ts'
import { readExampleLab, editLabSource } from './rollout-estimates.ts'

/** Milliseconds per stage, for both revisions together. */
export type PreviewStageTimes = Readonly<Record<'check' | 'render' | 'compare' | 'diff' | 'plan', number>>

export type PreviewTimes = Readonly<Record<'example' | 'cells' | 'oneVpn', PreviewStageTimes>>

type Revisions = readonly [before: readonly LabSourceFile[], after: readonly LabSourceFile[]]

/**
 * Returns median times for the example lab and for two 300-host labs: one with a VPN per cell, and one with a single
 * VPN.
 */
export async function benchmarkDeployPreviews(runs: number): Promise<PreviewTimes> {
  const renderers = await loadServiceRenderers(quoratePackageRoot)
  const withCells = [...renderers, quorumCellsRenderer]
  const example = readExampleLab()
  const changed = editLabSource(example, 'services/dnsmasq.yaml', (text) => text.replace('lease: 48h', 'lease: 24h'))
  const synthetic = (shape: 'cells' | 'one-vpn'): Revisions => [
    generateSyntheticLab({ hosts: 300, shape, edition: 0 }),
    generateSyntheticLab({ hosts: 300, shape, edition: 1 }),
  ]
  return {
    example: measureMedians([example, changed], renderers, runs),
    cells: measureMedians(synthetic('cells'), withCells, runs),
    oneVpn: measureMedians(synthetic('one-vpn'), withCells, runs),
  }
}

function measureMedians(revisions: Revisions, renderers: readonly Renderer[], runs: number): PreviewStageTimes {
  const all = Array.from({ length: runs }, () => measurePreviewStages(revisions, renderers, () => performance.now()))
  const ms = (stage: keyof PreviewStageTimes) => summarizeTimings(all.map((times) => times[stage])).median
  return { check: ms('check'), render: ms('render'), compare: ms('compare'), diff: ms('diff'), plan: ms('plan') }
}

/** Runs every stage of a preview once. `now` is a monotonic clock in milliseconds. */
export function measurePreviewStages(
  revisions: Revisions,
  renderers: readonly Renderer[],
  now: () => number,
): PreviewStageTimes {
  const spent = { check: 0, render: 0, compare: 0, diff: 0, plan: 0 }
  const measure = <T>(stage: keyof PreviewStageTimes, work: () => T): T => {
    const start = now()
    const result = work()
    spent[stage] += now() - start
    return result
  }
  const [before, after] = revisions.map((sources): LabRendering => {
    const { lab, problems, secrets } = measure('check', () => parseAndValidateLab(sources, 'lab', renderers))
    if (lab === null) throw new Error(`the lab has errors: ${problems[0]?.file}: ${problems[0]?.message}`)
    return measure('render', () => renderLab(lab, renderers, secrets.fingerprints).rendering)
  }) as [LabRendering, LabRendering]
  const changes = measure('compare', () => listRenderedFileChanges(before, after))
  measure('diff', () => buildFileDiffs(before, after, changes))
  const result = measure('plan', () => planRollout(before, after, changes, renderers, { last: [] }))
  if (result.kind !== 'rollout') throw new Error(`no rollout can be planned: ${result.refusals[0]?.why}`)
  return spent
}
