/** Tags, file names and addresses that are unusual, but valid in Proxmox VE, on one real node. */
import * as assert from 'uvu/assert'
import { bootLab, lanLab, templateVolume, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { assertIdle } from './harness/lost-lab.ts'
import { assertReimportChangesNothing } from './harness/reimport.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('guest names')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const readTags = () => sh("sed -n 's/^tags: //p' /etc/pve/lxc/110.conf /etc/pve/qemu-server/120.conf")
const guestFiles = (tags: string, disc: string) => ({
  'guests/box.yaml': `type: lxc
vmid: 110
node: pve1
os: other
tags: [${tags}]
addresses: { lan: { address: 192.0.2.110/32, gateway: 192.0.2.1, inherit: false } }
create: { storage: local-zfs, disk: 1GiB, template: 'local:vztmpl/own template.tar.zst' }
`,
  'guests/desk.yaml': `type: vm
vmid: 120
node: pve1
os: other
memory: 64MiB
tags: [${tags}]
addresses: { lan: dhcp }
create: { storage: local, disk: 1GiB, iso: 'local:iso/Setup (x64).iso', cdroms: { ide0: 'local:iso/${disc}' } }
`,
})

test('guests are created with any tag, and from files whose names have a space', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': 'version: 9\nwatch: false\n' })
  nodes = await bootLab(user.lab, { preinstall: false })
  await user.trust(nodes)
  await sh(`pvesm set local --content images,iso,vztmpl; mkdir -p /var/lib/vz/template/iso; cd /var/lib/vz/template
    truncate -s 1M 'iso/Setup (x64).iso' 'iso/Disc 1.iso' 'iso/Disc 2.iso'
    cp cache/${templateVolume.split('/')[1]} 'cache/own template.tar.zst'`)
  user.commit(guestFiles("Zone, _x, '24.04', c++", 'Disc 1.iso'))
  await user.deploy()
  assert.is(await readTags(), '24.04;_x;c++;zone\n24.04;_x;c++;zone')
})

test('tags change in either tag style, and one that was set by hand stays', async () => {
  await sh("sed -i 's/^tags: .*/&;Hand/' /etc/pve/lxc/110.conf /etc/pve/qemu-server/120.conf")
  user.commit(guestFiles("Zone, '24.04', New", 'Disc 2.iso'))
  await user.deploy()
  assert.is(await readTags(), '24.04;hand;new;zone\n24.04;hand;new;zone')
  assert.match(await sh('cat /etc/pve/qemu-server/120.conf'), 'ide0: local:iso/Disc 2.iso,media=cdrom')

  await sh("echo 'tag-style: case-sensitive=1' >>/etc/pve/datacenter.cfg")
  user.commit(guestFiles("'24.04', New, Upper", 'Disc 2.iso'))
  await user.deploy()
  assert.is(await readTags(), '24.04;Upper;hand;new\n24.04;Upper;hand;new')
  await assertIdle(user)
})

test('an import keeps these guests, and those without an address, and a pull then finds nothing', async () => {
  await sh(`qm create 121 --name offline --memory 64
    qm create 122 --name twin --memory 64 --net0 virtio,bridge=vmbr0 --ipconfig0 ip=192.0.2.110/24`)
  const { guests, user: importer } = await assertReimportChangesNothing(nodes, ['box', 'desk', 'offline', 'twin'])
  assert.equal([guests['offline']?.addresses, guests['twin']?.addresses], [{}, {}])
  assert.match(JSON.stringify(guests['box']), '192.0.2.110/32')
  await sh('rm -r /var/lib/quorate')
  await importer.deploy()
  await importer.quorate('drift')
  assert.match((await importer.quorate('pull --json')).output, /"files": ?\[\]/)
})

test.after(() => nodes.twin.close())
test.run()
