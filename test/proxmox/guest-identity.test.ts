/** A renamed guest, a reused VMID, and moves to a node with another storage, on two real nodes. */
import * as assert from 'uvu/assert'
import { formPair } from './harness/cluster-by-hand.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { tinyVm, uploadTinyImage } from './harness/tiny-vm.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('guest-identity')
let user: LabUser
let nodes: ProxmoxNodes

const content = ['images', 'rootdir']
const storage = {
  left: { dir: '/var/lib/left', content, nodes: ['pve1'] },
  right: { dir: '/var/lib/right', content, nodes: ['pve2'] },
}
const container = (node: string, create: object, rest: object = {}) =>
  JSON.stringify({
    type: 'lxc',
    vmid: 110,
    node,
    addresses: { lan: '192.0.2.110' },
    create: { disk: '2GiB', ...create },
    ...rest,
  })
const guestFiles = (node: string, id: string) => ({
  'guests/wiki.yaml': container(node, { storage: id }),
  'guests/app.yaml': tinyVm(120, { storage: id }, { node }),
})
const quorate = async (command: string, exit?: number) =>
  (await user.quorate(command, exit)).output.replaceAll(/\s+/g, ' ')

async function assertGuestsAreOn(node: string, id: string): Promise<void> {
  assert.match(await nodes.sh(node, 'pct config 110'), `rootfs: ${id}:`)
  assert.match(await nodes.sh(node, 'qm config 120'), `scsi0: ${id}:`)
  assert.match(await nodes.sh(node, 'qm config 120'), `${id}:120/vm-120-cloudinit`)
  assert.is(await nodes.sh(node, 'qm status 120'), 'status: running')
  assert.is(await nodes.until(node, 'pct exec 110 -- cat /root/data', 60), 'written later')
}

test('a container and a VM move to a node with another storage, and a revert moves them back', async () => {
  user = await createLabUser(null)
  const proxmox = JSON.stringify({ version: 9, datacenter: { bandwidth: 200 }, storage })
  writeLab(user.lab, { ...lanLab(2), 'services/proxmox.yaml': proxmox })
  nodes = await bootLab(user.lab)
  await formPair(nodes)
  await user.trust(nodes)
  await uploadTinyImage(nodes)
  user.commit(guestFiles('pve1', 'left'))
  await user.deploy('--adopt')
  await nodes.sh('pve1', `pct exec 110 -- sh -c 'echo written later >/root/data'`)

  user.commit(guestFiles('pve2', 'right'))
  await user.deploy()
  await assertGuestsAreOn('pve2', 'right')

  user.shell('git revert --no-edit HEAD')
  await user.deploy()
  await assertGuestsAreOn('pve1', 'left')
})

// The test double for ZFS has no zvols, so these are the calls that a move between LVM and ZFS adds.
test('the cloud-init drive of a running VM can be ejected and created again', async () => {
  const slot = await nodes.sh('pve1', `qm config 120 | sed -n 's/:.*cloudinit.*//p'`)
  await nodes.sh('pve1', `qm set 120 --${slot} none,media=cdrom`)
  assert.not.match(await nodes.sh('pve1', 'pvesm list left'), 'cloudinit')

  await nodes.sh('pve1', `mkdir -p /etc/pve/quorate/relocations; echo move - ${slot} >/etc/pve/quorate/relocations/120`)
  await user.deploy()
  await assertGuestsAreOn('pve1', 'left')
  assert.not.match(await nodes.sh('pve1', 'cat /etc/pve/qemu-server/120.conf'), '[PENDING]')
})

test("guests that were renamed in Proxmox VE are still the lab's", async () => {
  await nodes.sh('pve1', 'pct set 110 --hostname notes; qm set 120 --name shop')
  user.commit({ 'guests/wiki.yaml': container('pve1', { storage: 'left' }, { tags: ['docs'] }) })
  await user.deploy()
  assert.match(await nodes.sh('pve1', 'pct config 110'), /^tags: .*docs/m)
  assert.not.match(await quorate('status'), 'no longer exists')
})

test('a guest that has taken a VMID is left alone, until a commit gives the lost guest another one', async () => {
  await nodes.sh('pve1', 'qm stop 120; qm destroy 120 --purge')
  await nodes.sh('pve1', 'qm create 120 --name games --memory 64 --kvm 0 --scsi0 left:1 --net0 virtio,bridge=vmbr0')
  const games = await nodes.sh('pve1', 'qm config 120')
  assert.match(await quorate('status'), '"games" on pve1')
  assert.match(await quorate('drift', 1), '"games" on pve1')
  await user.deploy()

  user.commit({ 'guests/app.yaml': tinyVm(120, { storage: 'left' }, { memory: '256MiB' }) })
  assert.match(await quorate('deploy --apply', 4), 'app cannot be changed')

  user.commit({ 'guests/app.yaml': tinyVm(121, { storage: 'left' }) })
  await user.deploy()
  assert.match(await nodes.sh('pve1', 'qm config 121'), /^name: app$/m)
  assert.is(await nodes.sh('pve1', 'qm config 120'), games)
})

test.after(() => nodes.twin.close())

test.run()
