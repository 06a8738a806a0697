/** SSH access to new guests, on one real node. */
import * as assert from 'uvu/assert'
import tunnelScript from '../../scripts/lib/ssh/guest-tunnel.sh'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('guest access')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)

test('a new Debian container runs sshd without socket activation', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': 'version: 9\n' })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  user.commit({
    'guests/web.yaml':
      'type: lxc\nvmid: 110\nnode: pve1\naddresses: { lan: 192.0.2.110 }\ncreate: { storage: local-zfs }\n',
  })
  await user.deploy()
  const state = await sh('pct exec 110 -- systemctl show -P UnitFileState -P UnitFilePreset ssh.socket')
  assert.equal(state.split('\n').toSorted(), ['disabled', 'enabled'])
})

test('the node reaches the link-local address of a VM, and removes its temporary interface', async () => {
  // The container answers in the VM's place, because booting an emulated VM takes minutes.
  const [mac] = /(?<=hwaddr=)[^,]+/.exec(await sh('cat /etc/pve/lxc/110.conf')) ?? []
  await sh(`printf 'ipconfig0: ip=10.20.0.5/24\\nnet0: virtio=${mac},bridge=vmbr0\\n' >/etc/pve/qemu-server/120.conf`)
  const script = Buffer.from(`${tunnelScript.text}\nconnect_on_link 120 10.20.0.5 22\n`).toString('base64')
  assert.match(await sh(`echo ${script} | base64 -d >/tmp/tunnel.sh; sleep 8 | sh /tmp/tunnel.sh`), 'SSH-2.0-')
  await nodes.until('pve1', '! ip link | grep quorate', 10)
})

test("sshd in the container can be restricted to the container's address", async () => {
  user.commit({ 'services/sshd.yaml': 'hosts: [web]\nlisten: [lan]\n' })
  await user.deploy()
  assert.match(await sh("pct exec 110 -- ss -Hltn 'sport = :22'"), /^LISTEN +\d+ +\d+ +192\.0\.2\.110:22 +\S+$/)
})

test.after(() => nodes.twin.close())
test.run()
