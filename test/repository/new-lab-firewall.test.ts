/** The firewall that `init` writes for rented servers. test/proxmox/first-day-rented.test.ts tries it from outside. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { firewall } from '../../renderers/firewall/index.ts'
import { renderers } from '../../renderers/index.ts'
import type { Lab } from '../../renderers/renderer.ts'
import { readLabSourceFiles } from '../../scripts/lib/definition/read-sources.ts'
import { collectInitAnswers, type InitCommandOptionValues } from '../../scripts/lib/repository/collect-answers.ts'
import { generateNewLabYamlFiles } from '../../scripts/lib/repository/lab-files.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { parseValidLab } from '../definition/valid-lab.ts'
import { readPage, rentedLabPage } from '../docs/manual.ts'

/** In `address`, "N" is replaced with the node's number. */
async function initLab(count: number, address: string, given: Partial<InitCommandOptionValues> = {}): Promise<Lab> {
  const node = Array.from({ length: count }, (_, index) => `n${index}=${address.replace('N', String(index + 1))}`)
  const files = generateNewLabYamlFiles(await collectInitAnswers({ ...given, node }, 'lab', renderers, null), renderers)
  return parseValidLab(Object.entries(files).map(([path, text]) => ({ path, text })))
}

/** For each node, the ports that accept any source. Null for a node without a firewall. */
function listOpenPorts(lab: Lab): readonly (string | null)[] {
  const settings = firewall.settings(lab)
  const nodes = Object.values(lab.hosts).filter(({ kind }) => kind === 'node')
  return nodes.map(({ name }) => {
    if (settings[name] === undefined) return null
    const { rules } = firewall.packetFilter!(settings[name])
    const open = rules.filter(({ from, title }) => from === null && title !== 'DHCP client')
    return open.map(({ protocol, ports }) => `${protocol.toUpperCase()} ${ports.join(' ')}`).join(', ')
  })
}

for (const address of ['198.51.100.1N/24', '2001:db8:N::11/64'])
  for (const given of [{}, { platform: 'debian' }, { carrier: 'wireguard' }, { shape: 'rented', vpn: 'none' }])
    for (const count of 'carrier' in given ? [2, 5] : [1, 2, 3])
      test(`only SSH is open: ${count} nodes at ${address}, ${JSON.stringify(given)}`, async () => {
        assert.equal(listOpenPorts(await initLab(count, address, given)), Array(count).fill('TCP 22'))
      })

test('nodes on a LAN get a firewall only if the user calls them rented', async () => {
  for (const given of [{}, { shape: 'lan' }, { vpn: '10.9.0.0/24' }])
    assert.equal(listOpenPorts(await initLab(2, '192.168.1.1N/24', given)), [null, null])
  assert.equal(listOpenPorts(await initLab(2, '192.0.2.1N/24', { shape: 'lan' })), [null, null])
  assert.equal(listOpenPorts(await initLab(2, '192.168.1.1N/24', { shape: 'rented' })), ['TCP 22', 'TCP 22'])
})

test('lab/ opens the ports that its page names', () => {
  const [sentence = ''] = /^The internet reaches only .*?\. /m.exec(readPage(rentedLabPage)) ?? []
  const listed = sentence.match(/(?:TCP|UDP) \d+/g)?.join(', ')
  assert.equal(listOpenPorts(parseValidLab(readLabSourceFiles(`${repositoryRoot}/lab`))), [listed, listed, listed])
})

test.run()
