/** Changing the ports and addresses of nodes, on simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { addSimulatedNics } from '../../../scripts/lib/simulator/nics.ts'
import { startEditedLab } from '../labs/edited-lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { unneededForClusterTests, unneededForNodeTests } from '../labs/demo-copy.ts'

test('a port can become a bond and a port again; a bond without ports is refused, and an unplugged NIC cuts off only one host', () =>
  useAndClose(startEditedLab(unneededForClusterTests), async (lab) => {
    const onAll = (from: string | RegExp, to: string) => {
      for (const node of ['pve1', 'pve2', 'pve3']) lab.edit(`nodes/${node}.yaml`, from, to)
    }
    await lab.commit({ adopt: true })
    for (const node of ['pve1', 'pve2', 'pve3']) addSimulatedNics(lab.bench.lab.folder(node), ['eno2'])
    onAll('port: eno1', 'port: eno2')
    const cut = await lab.deploy()
    assert.is(cut.exit, 3)
    assert.is(Object.values(cut.hosts).filter(({ outcome }) => outcome === 'reverted').length, 1)
    onAll('port: eno2', 'port: bond0')
    assert.is((await lab.deploy()).failure?.code, 'nic-missing')
    onAll('port: bond0', 'port: bond0\n    bond: { ports: [eno1, eno2] }')
    await lab.commit()
    onAll('[eno1, eno2] }', '[eno1, eno2], mode: 802.3ad }')
    await lab.commit()
    onAll(/port: bond0\n.*/, 'port: eno1')
    await lab.commit()
  }))

test('the VPN address of one node can change, and so can those of two nodes at once', () =>
  useAndClose(startEditedLab(unneededForNodeTests), async (lab) => {
    const move = (node: string, from: string, to: string) =>
      lab.edit(`nodes/${node}.yaml`, `services: ${from}\n`, `services: ${to}\n`)
    await lab.commit({ adopt: true })
    move('pve2', '10.0.1.12', '10.0.1.22')
    await lab.commit()
    move('pve1', '10.0.1.11', '10.0.1.21')
    move('pve3', '10.0.1.13', '10.0.1.23')
    await lab.commit()
    assert.match(await lab.runOnHost('pve3', 'ip -o -4 addr show to 10.0.1.23/32'), '10.0.1.23/24')
  }))

test.run()
