/** A container with `os: other` on one real node. It runs Debian with sshd, so that a login would leave a trace. */
import * as assert from 'uvu/assert'
import { bootLab, lanLab, templateVolume, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('other guests')
let user: LabUser
let nodes: ProxmoxNodes

const container = (os: string, address: string) =>
  JSON.stringify({
    type: 'lxc',
    vmid: 110,
    node: 'pve1',
    os,
    addresses: { lan: address },
    create: { storage: 'local-zfs', disk: '2GiB', template: templateVolume },
  })
const inGuest = (script: string) => nodes.sh('pve1', `pct exec 110 -- sh -c '${script}'`)
const traces = () =>
  inGuest(
    'ls -d /var/lib/quorate 2>/dev/null; grep mtu /etc/network/interfaces; journalctl -q -u ssh -g "Accepted|Connection"; true',
  )

test('a container with "os: other" is created, changed and shown in status without an SSH login', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': 'version: 9\n', 'services/hosts.yaml': 'network: lan\n' })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  user.commit({ 'guests/talos.yaml': container('other', '192.0.2.110') })
  await user.deploy('--adopt')
  user.commit({
    'networks.yaml': 'lan: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0, mtu: 1400 }\n',
    'guests/talos.yaml': container('other', '192.0.2.111'),
  })
  await user.deploy()
  assert.match(await nodes.sh('pve1', 'cat /etc/pve/lxc/110.conf'), /ip=192\.0\.2\.111.*mtu=1400/)
  assert.match((await user.quorate('status')).output, /talos +running on pve1/)
  await user.quorate('drift')
  assert.is(await traces(), '')
})

test("status shows a start and a stop that the cluster's list does not have yet", async () => {
  const listed = `pvesh get /cluster/resources --type vm --output-format json | grep -o '"status":"[a-z]*"'`
  for (const [before, verb, after] of [
    ['running', 'stop', 'stopped'],
    ['stopped', 'start', 'running'],
  ]) {
    // Pausing pvestatd extends the ten seconds for which the list lags.
    await nodes.until('pve1', `${listed} | grep ${before}`, 60)
    await nodes.sh('pve1', `systemctl kill -s STOP pvestatd; pct ${verb} 110`)
    for (const command of ['status', 'status --host talos'])
      assert.match((await user.quorate(command)).output, new RegExp(`talos +${after} on pve1`))
    assert.match(await nodes.sh('pve1', `${listed}; systemctl kill -s CONT pvestatd`), before!)
  }
})

test('the container becomes a managed guest once it accepts the SSH key', async () => {
  user.commit({ 'guests/talos.yaml': container('debian', '192.0.2.111') })
  assert.match((await user.quorate('deploy', 4)).output, 'add the public key')
  await nodes.sh(
    'pve1',
    'pct exec 110 -- sh -c "mkdir -p /root/.ssh; cat >/root/.ssh/authorized_keys" </root/.ssh/authorized_keys',
  )
  await user.deploy('--adopt')
  assert.match(await inGuest('cat /etc/hosts'), /192\.0\.2\.11\s+pve1/)
  assert.match(await traces(), 'Accepted')
})

test.after(() => nodes.twin.close())
test.run()
