import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import {
  analyzeFailureScenarios,
  selectNodePairs,
  type FailureImpact,
} from '../../scripts/lib/analysis/analyze-failures.ts'
import { maxNodesForAllPairs } from '../../scripts/lib/analysis/failure-scenario.ts'
import { quorumCellsRenderer, generateSyntheticLab } from '../../scripts/lib/bench/synthetic-labs.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { formatFailureAnalysis } from '../../scripts/lib/review/text/failures-text.ts'
import { parseValidLab } from '../definition/valid-lab.ts'
import { renderVariant } from './variant.ts'

const registry = [...renderers, quorumCellsRenderer]

function ofCells(hosts: number, shape: 'cells' | 'one-vpn'): readonly FailureImpact[] {
  const lab = parseValidLab(generateSyntheticLab({ hosts, shape, edition: 0 }), registry)
  return analyzeFailureScenarios(lab, renderLab(lab, registry, {}).rendering, registry)
}

async function ofLab(name: string): Promise<readonly FailureImpact[]> {
  const { lab, rendering } = await renderVariant({}, name)
  return analyzeFailureScenarios(lab, rendering, renderers)
}

/** The failure impacts for a lab with an HA guest that may run on two of the three nodes. */
async function withHa(): Promise<readonly FailureImpact[]> {
  const { lab, rendering } = await renderVariant({
    'guests/web1.yaml': 'type: vm\nvmid: 110\nnode: pve1\nmemory: 4GiB\naddresses: { services: 10.0.1.60 }\n',
    'services/proxmox.yaml':
      'version: 9\nstorage:\n  shared: { dir: /mnt/shared, shared: true, content: [images], nodes: [pve1, pve2] }\nha: { resources: { web1: { storage: shared } } }\n',
  })
  return analyzeFailureScenarios(lab, rendering, renderers)
}

const labs: Readonly<Record<string, () => Promise<readonly FailureImpact[]>>> = {
  'with a cell per VPN': async () => ofCells(24, 'cells'),
  'with all cells in one VPN': async () => ofCells(24, 'one-vpn'),
  'of the demo': () => ofLab('docs/examples/demo'),
  'with HAProxy': () => ofLab('test/labs/front'),
  'with HA guests': withHa,
}

for (const [title, load] of Object.entries(labs)) {
  test(`the selected node pairs include every pair that causes an outage only together: a lab ${title}`, async () => {
    const all = await load()
    const alone = all.filter(({ kind }) => kind === 'node')
    const nodes = alone.flatMap(({ hosts }) => hosts).toSorted()
    const chosen = new Set(selectNodePairs(nodes, alone, 0).map((pair) => pair.join(' ')))
    const fallen = (failure: FailureImpact | undefined) =>
      (failure?.groups ?? []).filter(({ margin }) => margin < 0).map(({ group }) => group)
    const ofOne = new Map(alone.map((failure) => [failure.hosts[0], fallen(failure)]))
    const together = all
      .filter(({ kind }) => kind === 'two-nodes')
      .filter((both) => fallen(both).some((group) => both.hosts.every((host) => !ofOne.get(host)?.includes(group))))
      .map(({ hosts }) => hosts.join(' '))
    assert.ok(together.length > 0, 'the lab has such pairs')
    assert.equal(
      together.filter((pair) => !chosen.has(pair)),
      [],
    )
  })
}

test('above 64 nodes the number of analyzed pairs grows linearly, and the report mentions the limit', () => {
  const pairsOf = (all: readonly FailureImpact[]) => all.filter(({ kind }) => kind === 'two-nodes').length
  const [most, more] = [ofCells(maxNodesForAllPairs, 'one-vpn'), ofCells(2 * maxNodesForAllPairs, 'one-vpn')]
  assert.is(pairsOf(most), (maxNodesForAllPairs * (maxNodesForAllPairs - 1)) / 2)
  assert.ok(pairsOf(more) < 2 * maxNodesForAllPairs, String(pairsOf(more)))
  const said = 'more than 64 nodes'
  const textOf = (all: readonly FailureImpact[]) =>
    formatFailureAnalysis(all, { fixes: [], failoverProblems: [], linkProblems: [] }, 100)
  assert.equal([textOf(more).includes(said), textOf(most).includes(said)], [true, false])
})

test.run()
