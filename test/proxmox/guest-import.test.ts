/** Guests that were created by hand with the real qm and pct are imported, and the first deployment changes nothing. */
import * as assert from 'uvu/assert'
import { bootNodes, templateVolume, type ProxmoxNodes } from './harness/nodes.ts'
import { assertReimportChangesNothing, type ReimportedLab } from './harness/reimport.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'

const test = sequentialSuite('imported guests')
let nodes: ProxmoxNodes
let imported: ReimportedLab

/** No guest is started, so the devices and VLANs need not exist. */
const byHand = `
mkdir -p /srv/media '/srv/my books'
ip link add vnet1 type bridge
pvesm add dir files --path /srv/files --content images
pct create 110 ${templateVolume} --hostname media --rootfs local-zfs:1 --unprivileged 0 --timezone Europe/Madrid \
  --net0 name=eth0,bridge=vmbr0,tag=20,ip=10.20.0.5/24,gw=10.20.0.1 --net1 name=eth1,bridge=vmbr0,ip=dhcp,ip6=auto \
  --mp0 /srv/media/,mp=/media,ro=1 --mp1 '/srv/my books,mp=/my books/' --mp2 'local-zfs:1,mp=/my data/' \
  --dev0 /dev/null,gid=44,mode=0666 --description 'My notes: none'
echo 'lxc.cap.drop: sys_time' >>/etc/pve/lxc/110.conf
qm create 120 --name Desk --ostype win11 --memory 128 --balloon 0 --cpu 'host,flags=+aes' --machine q35 --bios ovmf \
  --efidisk0 files:1,efitype=4m,pre-enrolled-keys=0 --tpmstate0 files:1,version=v2.0 --sata0 files:1 \
  --scsi1 files:2,backup=0 --ide2 none,media=cdrom --boot 'order=ide2;sata0' --net0 e1000,bridge=vmbr0,firewall=1 \
  --hostpci1 0000:01:00,pcie=1,x-vga=1 --usb0 host=046d:c52b --usb1 spice --vga qxl --args '-no-reboot'
qm create 121 --name cloud --memory 128 --scsi0 files:0.5 --ide2 files:cloudinit --agent enabled=1 \
  --net0 virtio,bridge=vnet1 --ipconfig0 ip=10.40.0.5/24 --cipassword not-a-real-one --serial0 socket --cpulimit 0.5
qm create 900 --name golden --memory 64 --net0 virtio,bridge=vmbr0 --template 1
`

test('a container and two VMs are imported with their hardware and networks', async () => {
  nodes = await bootNodes(1)
  await nodes.sh('pve1', byHand)
  imported = await assertReimportChangesNothing(nodes, ['media', 'desk', 'cloud'])
  const { media, desk, cloud, golden } = imported.guests
  assert.equal(Object.keys(media?.addresses ?? {}).toSorted(), ['public', 'vlan20'])
  assert.equal(media?.create?.['bindMounts'], {
    '/media': { source: '/srv/media', readOnly: true },
    '/my books': { source: '/srv/my books' },
  })
  assert.equal(media?.create?.['mounts'], { '/my data': { backup: false, disk: '1GiB' } })
  assert.equal(media?.create?.['devices'], { '/dev/null': { gid: 44, mode: '0666' } })
  const { cpu, firmware, tpm, bootDisk, disks, pci, usb } = desk?.create ?? {}
  assert.equal([desk?.os, cpu, firmware, tpm, bootDisk], ['other', 'host,flags=+aes', 'uefi', true, 'sata0'])
  assert.equal(disks, { scsi1: { backup: false, disk: '2GiB' } })
  assert.equal([pci, usb], [[{ address: '0000:01:00', pcie: true, primaryGpu: true }], [{ id: '046d:c52b' }]])
  assert.equal(cloud?.addresses, { vnet1: '10.40.0.5' })
  assert.is(golden, undefined)
  for (const left of ['lxc.cap.drop', 'ide2 (a CD drive)', 'args', 'cipassword']) assert.match(imported.report, left)
})

test('a later change to an imported VM changes only that setting', async () => {
  const config = () => nodes.sh('pve1', 'cat /etc/pve/qemu-server/121.conf')
  const before = await config()
  imported.user.shell("sed -i 's/^memory: .*/memory: 256MiB/' lab/guests/cloud.yaml")
  imported.user.commit()
  await imported.user.deploy()
  assert.is(await config(), before.replace('memory: 128', 'memory: 256'))
})

test.after(() => nodes.twin.close())
test.run()
