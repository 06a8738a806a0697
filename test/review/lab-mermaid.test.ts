import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import {
  diffTopology,
  type TopologyDiff,
  type HostInTopologyDiff,
} from '../../scripts/lib/review/markdown/topology-diff.ts'
import { labMermaidDiagram } from '../../scripts/lib/review/markdown/mermaid.ts'
import { renderExample } from './labs.ts'

const now = await renderExample((text) => text)

function marksOf(before: LabRendering, after: LabRendering): TopologyDiff {
  return diffTopology(before, after, listRenderedFileChanges(before, after))
}

function without(host: string): LabRendering {
  const { [host]: _, ...hosts } = now.hosts
  return { ...now, hosts }
}

test('an unchanged lab is drawn without marks, with its networks, nodes and guests', () => {
  const text = labMermaidDiagram(marksOf(now, now)) ?? ''
  assert.match(text, /^flowchart TB\n {2}n0\(\["cluster"\]\)\n/)
  assert.match(text, /subgraph h\d\["pve1"\]\n {4}direction LR\n {4}h\d\["dns1"\]/)
  assert.match(text, /n0 --- h\d\n/)
  assert.not.match(text, 'class')
})

test('new, removed and changed hosts are marked', async () => {
  const smaller = await renderExample((text) => text.replace('mtu: 1400', 'mtu: 1380'))
  const changes = labMermaidDiagram(marksOf(now, smaller)) ?? ''
  assert.match(changes, '["pve1<br/>changed: tinc.cluster')
  assert.match(changes, /classDef changed .*\n {2}class h\d,h\d,h\d changed\n$/)
  const comes = labMermaidDiagram(marksOf(without('dns1'), now)) ?? ''
  assert.match(comes, '["dns1<br/>new"]')
  assert.match(labMermaidDiagram(marksOf(now, without('dns1'))) ?? '', '["dns1<br/>removed"]')
})

function node(name: string, over: Partial<HostInTopologyDiff> = {}): HostInTopologyDiff {
  return { name, on: null, networks: ['lan'], mark: null, parts: [], ...over }
}

test("a large lab's diagram shows only the changed hosts and their nodes, and is omitted if these are too many", () => {
  const nodes = Array.from({ length: 60 }, (_, index) => node(`n${index}`))
  const networks = [{ name: 'lan', mark: null }] as const
  const guest = node('web', { on: 'n7', mark: 'added' })
  const text = labMermaidDiagram({ networks, hosts: [...nodes, guest] }) ?? ''
  assert.equal(
    [...text.matchAll(/\["(\w+)/g)].map(([, name]) => name),
    ['lan', 'n7', 'web'],
  )
  assert.is(labMermaidDiagram({ networks, hosts: nodes.map((each) => ({ ...each, mark: 'changed' as const })) }), null)
})

test('no name can inject Mermaid syntax', () => {
  const hosts = [node('a"]\nclick a "javascript:x" <b>`', { mark: 'changed', parts: ['```'] })]
  const text = labMermaidDiagram({ networks: [], hosts }) ?? ''
  assert.not.match(text, /click a "|<b>|`/)
  assert.is(text.split('\n').length, 5)
})

test.run()
