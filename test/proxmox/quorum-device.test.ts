/**
 * Two nodes and a quorum device, where one node fails. The machine pve3 is the quorum device, and pve4 becomes the
 * replacement server.
 */
import * as assert from 'uvu/assert'
import { lanNodeAddress, allowLogin } from './harness/cluster-by-hand.ts'
import { bootNodes, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/story.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('quorum device')
let user: LabUser
let nodes: ProxmoxNodes

const votes = /Total votes: +3\n[^]*Flags: +Quorate Qdevice/
const corosync = 'cluster: bed\nlinks: [lan]\n'

test('two nodes get a quorum device', async () => {
  user = await createLabUser(null)
  nodes = await bootNodes(4)
  await nodes.sh('pve3', 'systemctl stop pvestatd pveproxy pvedaemon pve-ha-lrm pve-ha-crm pvescheduler')
  writeLab(user.lab, { ...lanLab(2), 'services/corosync.yaml': corosync })
  await user.trust({ ...nodes, names: ['pve1', 'pve2'] })
  user.commit()
  await user.deploy('--adopt')
  await nodes.sh(
    'pve3',
    'corosync-qnetd-certutil -i || true; chown -R coroqnetd: /etc/corosync/qnetd; systemctl start corosync-qnetd',
  )
  await allowLogin(nodes, 'pve1', 'pve3')
  await nodes.sh('pve1', `pvecm qdevice setup ${lanNodeAddress('pve3')} --force`)
  user.commit({ 'services/corosync.yaml': `${corosync}device: { host: ${lanNodeAddress('pve3')}, network: lan }\n` })
  await user.deploy()
  assert.match(await nodes.sh('pve2', 'pvecm status'), votes)
})

test('a dead node is replaced, and the device votes for both', async () => {
  await nodes.twin.powerOff('pve1')
  await nodes.sh(
    'pve4',
    `systemctl stop pve-cluster; hostname pve1; sed -i s/pve4/pve1/g /etc/hostname /etc/hosts; systemctl start pve-cluster; pvecm updatecerts`,
  )
  const key = (await nodes.sh('pve4', 'ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub')).split(' ')[1]
  user.commit({
    'nodes/pve1.yaml': lanLab(1)['nodes/pve1.yaml']!.replace(lanNodeAddress('pve1'), lanNodeAddress('pve4')),
  })
  await user.quorate(`trust pve1=${key} --replace pve1`)
  user.commit()
  await nodes.until('pve2', 'pvecm status | grep "Total votes: *2"', 60)
  await user.quorate('replace pve1 --off-for-good --apply --adopt')
  for (const machine of ['pve2', 'pve4']) assert.match(await nodes.sh(machine, 'pvecm status'), votes)
  assert.match((await user.quorate('deploy --apply')).output, 'nothing to do, so nothing was written')
})

test.after(() => nodes.twin.close())
test.run()
