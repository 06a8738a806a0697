/**
 * Moves corosync's only link to new addresses by following the steps in the error messages. Runs on simulated Proxmox
 * VE hosts.
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { startEditedLab } from '../../deployment/labs/edited-lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { unneededForNodeTests } from '../../deployment/labs/demo-copy.ts'

const nodes = ['pve1', 'pve2', 'pve3'] as const

test("following the advice moves corosync's only link to another subnet, by way of a temporary second link", () =>
  useAndClose(startEditedLab(unneededForNodeTests), async (lab) => {
    const changeAddresses = (from: string, to: string) => {
      for (const [index, node] of nodes.entries())
        lab.edit(
          `nodes/${node}.yaml`,
          `cluster: ${from.replaceAll('N', String(index + 1))}\n`,
          `cluster: ${to.replaceAll('N', String(index + 1))}\n`,
        )
    }
    const members = async (node: string) =>
      Number(/^Nodes: +(\d+)/m.exec(await lab.runOnHost(node, 'corosync-quorumtool -s'))?.[1])
    const rings = async () => (await lab.runOnHost('pve1', 'cat etc/pve/corosync.conf')).match(/ring\d_addr: 10\..*/g)
    await lab.commit({ adopt: true })
    lab.edit('networks.yaml', '[10.0.0.0/24]', '[10.9.0.0/24]')
    changeAddresses('10.0.0.1N', '10.9.0.1N')
    const sole = await lab.deploy()
    assert.is(sole.exit, 4)
    assert.match(sole.failure?.next ?? '', 'add a second link')
    assert.match(sole.failure?.next ?? '', 'cluster: [NEW, OLD]')

    lab.edit('networks.yaml', '[10.9.0.0/24]', '[10.0.0.0/24]')
    changeAddresses('10.9.0.1N', '10.0.0.1N')
    lab.edit('services/corosync.yaml', '[cluster]', '[cluster, services]')
    await lab.commit()

    lab.edit('networks.yaml', '[10.0.0.0/24]', '[10.9.0.0/24, 10.0.0.0/24]')
    changeAddresses('10.0.0.1N', '[10.9.0.1N, 10.0.0.1N]')
    const left = await lab.deploy()
    assert.is(left.exit, 4)
    assert.match(left.failure?.now ?? '', 'everything else is deployed')
    const command = /awk '.*' corosync.conf > corosync.conf.new && mv corosync.conf.new corosync.conf/
    const [edit = ''] = command.exec(left.failure?.next ?? '') ?? []
    await lab.runOnHost('pve2', `cd etc/pve && ${edit}`)
    for (const node of nodes) {
      assert.is(await members(node), 3)
      await lab.runOnHost(node, 'systemctl restart corosync')
      while ((await members(node)) < 3) await lab.bench.lab.clock.sleep(1000)
    }
    await lab.commit()

    lab.edit('networks.yaml', '[10.9.0.0/24, 10.0.0.0/24]', '[10.9.0.0/24]')
    changeAddresses('[10.9.0.1N, 10.0.0.1N]', '10.9.0.1N')
    await lab.commit()
    lab.edit('services/corosync.yaml', '[cluster, services]', '[cluster]')
    await lab.commit()
    assert.equal(
      await rings(),
      nodes.map((_, index) => `ring0_addr: 10.9.0.1${index + 1}`),
    )
  }))

test.run()
