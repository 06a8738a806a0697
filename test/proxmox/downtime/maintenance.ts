/** Takes pve2 into maintenance, deploys while it is off, and brings it back. db cannot migrate, and HA manages blog. */
import * as assert from 'uvu/assert'
import type { ProxmoxNodes } from '../harness/nodes.ts'
import type { LabUser } from '../harness/user.ts'
import { waitUntilOff } from './lab.ts'

/** The lab needs `datacenter: { bandwidth: … }`, and no services/custom.yaml. */
export async function maintainNode({
  nodes,
  user,
}: {
  readonly nodes: ProxmoxNodes
  readonly user: LabUser
}): Promise<void> {
  const findNode = (vmid: number) => nodes.sh('pve1', `cd /etc/pve/nodes; echo */lxc/${vmid}.conf | cut -d / -f 1`)
  const readState = async (vmid: number) =>
    await nodes.sh(await findNode(vmid), `lxc-info --state --no-humanize ${vmid}`)

  const started = await user.quorate('maintenance start pve2 --apply')
  assert.match(started.stdout, /down during the maintenance: db\b[^]*safe to power off/)
  assert.is.not(await findNode(140), 'pve2')
  assert.equal([await readState(120), await readState(140)], ['STOPPED', 'RUNNING'])

  await nodes.run('pve2', 'systemctl poweroff')
  await waitUntilOff(nodes, ['pve2'])
  user.commit({
    'services/custom.yaml':
      'banner: { title: A banner, hosts: [nodes], layer: monitoring, files: [/etc/motd.d/banner] }\n',
    'files/nodes/etc/motd.d/banner': 'deployed during the maintenance\n',
  })
  assert.match((await user.quorate('deploy --apply')).output, 'pve2 is in maintenance')
  await nodes.sh('pve3', 'test -s /etc/motd.d/banner')
  assert.match((await user.quorate('status')).stdout, /pve2 +down for maintenance/)

  await nodes.twin.powerOn('pve2')
  await nodes.until('pve2', 'systemctl is-active pve-guests', 300)
  assert.is(await readState(120), 'STOPPED')

  await user.quorate('maintenance end pve2 --apply')
  assert.equal([await findNode(120), await findNode(140)], ['pve2', 'pve2'])
  for (const vmid of [110, 120, 130, 140]) assert.is(await readState(vmid), 'RUNNING', String(vmid))
  await nodes.sh('pve2', 'systemctl show -P ExecStart pve-guests | grep startall')
  assert.not.match(await nodes.sh('pve1', 'cat /etc/pve/ha/manager_status'), '"maintenance"')
  assert.match((await user.quorate('maintenance end pve2 --apply')).stdout, 'nothing to do')
  await user.deploy()
  await nodes.sh('pve2', 'test -s /etc/motd.d/banner')
}
