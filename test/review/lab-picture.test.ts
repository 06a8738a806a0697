import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Host } from '../../renderers/shared/model/lab.ts'
import { renderers } from '../../renderers/index.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { readLabSourceFiles } from '../../scripts/lib/definition/read-sources.ts'
import { labAsciiDiagram } from '../../scripts/lib/review/markdown/lab-ascii-diagram.ts'
import { parseValidLab } from '../definition/valid-lab.ts'

const example = parseValidLab(readLabSourceFiles('docs/examples/demo'))

test("the example lab is drawn with its nodes side by side, their networks, and each network's guests", () => {
  assert.equal(labAsciiDiagram(example), [
    '        pve1                pve2                pve3',
    '   198.51.100.11        203.0.113.12         192.0.2.13',
    '         │                   │                   │',
    ' ══ cluster 10.0.0.0/24, over tinc ═════════════════════════',
    '         │                   │                   │',
    ' ══ services 10.0.1.0/24, over tinc ════════════════════════',
    '     └─ router 10.0.1.1 (virtual IP) · dns1 10.0.1.53 (on pve1) · dns2 10.0.1.54 (on pve2)',
  ])
})

test('many nodes are listed one per line', () => {
  const nodes = Array.from({ length: 6 }, (_, index): Host => ({
    ...(example.hosts['pve1'] as Host),
    name: `n${index + 1}`,
  }))
  const lines = labAsciiDiagram({ ...example, hosts: Object.fromEntries(nodes.map((node) => [node.name, node])) })
  assert.equal(lines.slice(0, 2), ['  n1              198.51.100.11', '  n2              198.51.100.11'])
  assert.ok(lines.every((line) => line.length <= 120 && !line.endsWith(' ')))
})

test('a node gets no connecting line to a network that it is not in', () => {
  const pve2 = example.hosts['pve2'] as Host
  const { services: _, ...addresses } = pve2.addresses
  const lines = labAsciiDiagram({ ...example, hosts: { ...example.hosts, pve2: { ...pve2, addresses } } })
  assert.is(lines[4], '         │                                       │')
})

test('the management network is drawn first if guests are attached to it', () => {
  const { lab: home } = parseAndValidateLab(readLabSourceFiles('docs/examples/home'), 'lab', renderers)
  const lines = labAsciiDiagram(home!)
  assert.match(lines[3]!, '══ lan 192.0.2.0/24')
  assert.match(lines[4]!, 'wiki 192.0.2.20 (on pve1)')
  assert.match(lines.join('\n'), 'homeassistant by DHCP')
})

test.run()
