/**
 * The hardware of docs/guest-hardware.md, on one real node. The image needs Debian's swtpm and swtpm-tools, and OVMF in
 * /usr/share/pve-edk2-firmware. The VM's disk is empty, so it only runs its firmware.
 */
import * as assert from 'uvu/assert'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { assertReimportChangesNothing } from './harness/reimport.ts'
import { restartVmScript } from './harness/restart-vm.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('guest hardware')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const config = (vmid: number) => sh(`cat /etc/pve/nodes/pve1/*/${vmid}.conf`)
/** It changes when the container restarts. */
const initPid = () => sh('lxc-info --name 110 --pid')

let media: object = {
  storage: 'local-zfs',
  bindMounts: { '/media': { source: '/srv/media', readOnly: true } },
  devices: { '/dev/net/tun': { gid: 44 } },
  options: { description: '--force {keys}: 100% café', nameserver: '192.0.2.1,192.0.2.2' },
}
let desk: object = {
  image: 'local:import/empty.qcow2',
  storage: 'local',
  disk: '1GiB',
  machine: 'q35',
  firmware: 'uefi',
  tpm: true,
  disks: { scsi1: { disk: '1GiB' } },
  options: { balloon: 0, ostype: 'win11', tablet: 'no' },
  // Without an operating system, the VM ignores a request to shut down.
  restart: false,
}

function changeContainer(create: object) {
  media = { ...media, ...create }
  const guest = { type: 'lxc', vmid: 110, node: 'pve1', addresses: { lan: '192.0.2.110' }, create: media }
  user.commit({ 'guests/media.yaml': JSON.stringify(guest) })
}

function changeVm(create: object) {
  desk = { ...desk, ...create }
  const guest = { type: 'vm', vmid: 120, node: 'pve1', os: 'other', memory: '256MiB' }
  user.commit({ 'guests/desk.yaml': JSON.stringify({ ...guest, addresses: { lan: '192.0.2.120' }, create: desk }) })
}

async function assertConfig(vmid: number, ...lines: readonly RegExp[]) {
  const text = await config(vmid)
  for (const line of lines) assert.ok(line.test(text), `${line} is not in:\n${text}`)
}

test('a UEFI VM is created with a TPM and a second disk', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': 'version: 9\n' })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  await sh('pvesm set local --content backup,images,import,iso,vztmpl')
  await sh('mkdir -p /var/lib/vz/import; qemu-img create -f qcow2 /var/lib/vz/import/empty.qcow2 16M')
  changeVm({})
  await user.deploy()
  await assertConfig(
    120,
    /^bios: ovmf$/m,
    /^efidisk0: .*efitype=4m/m,
    /^tpmstate0: .*version=v2.0/m,
    /^scsi1: .*size=1G/m,
  )
  // Proxmox VE pins the machine version for Windows.
  await assertConfig(120, /^machine: pc-q35-\d/m, /^tablet: 0$/m)
  assert.match(await sh('tr "\\0" " " <"/proc/$(cat /run/qemu-server/120.pid)/cmdline"'), /OVMF_CODE.*tpm-tis/)
})

test('disks are added and grown at once, and the CPU type waits for the restart', async () => {
  const volumes = async () => (await config(120)).match(/^(?:efidisk0|scsi0|scsi1|tpmstate0): [^,]+/gm)
  const before = await volumes()
  changeVm({ cpu: 'qemu64', disks: { scsi1: { disk: '2GiB', backup: false }, sata1: { disk: '1GiB' } } })
  assert.match((await user.deploy()).output, 'qm reboot 120')
  await assertConfig(120, /^scsi1: .*backup=0,discard=on,size=2G/m, /\[PENDING\]\ncpu: qemu64\nsata1: .*size=1G/)
  await sh(restartVmScript(120))
  assert.not.match(await config(120), '[PENDING]')
  assert.equal(await volumes(), before)
  // The firmware would keep a core busy.
  await sh('qm stop 120')
})

test('a container is created with a bind mount, a device and other options', async () => {
  await sh('mkdir -m 755 /srv/media /srv/music; echo film >/srv/media/title; echo song >/srv/music/title')
  changeContainer({})
  await user.deploy()
  assert.is(await sh('pct exec 110 -- sh -c "cat /media/title; stat -c %g /dev/net/tun"'), 'film\n44')
  await assertConfig(
    110,
    /^#--force \{keys\}%3A 100%25 caf%C3%A9$/m,
    /^nameserver: 192.0.2.1 192.0.2.2$/m,
    /^mp0: .*ro=1/m,
  )
})

test('a bind mount is added at once, beside a hand-made device', async () => {
  await sh('pct set 110 --dev1 /dev/fuse')
  const before = await initPid()
  const bindMounts = { '/media': { source: '/srv/media', readOnly: true }, '/music': { source: '/srv/music' } }
  changeContainer({ bindMounts })
  await user.deploy()
  assert.is(await sh('pct exec 110 -- cat /music/title'), 'song')
  assert.is(await initPid(), before)
})

test('a bind mount whose folder is missing is rolled back', async () => {
  const before = await config(110)
  changeContainer({ bindMounts: { '/media': { source: '/srv/missing' } }, devices: undefined })
  await user.quorate('deploy --apply', 3)
  assert.is(await config(110), before)
  assert.is(await sh('pct exec 110 -- cat /media/title'), 'film')
})

test('changing a bind mount and removing devices restarts the container', async () => {
  changeContainer({ bindMounts: { '/media': { source: '/srv/music' } } })
  await user.deploy('--at HEAD')
  assert.is(await sh('pct exec 110 -- cat /media/title'), 'song')
  assert.equal((await config(110)).match(/^(?:dev|mp|\[).*/gm), ['dev1: /dev/fuse', 'mp0: /srv/music,mp=/media'])
})

test('after both guests are imported into a new lab, a deployment changes nothing', async () => {
  const { guests } = await assertReimportChangesNothing(nodes, ['desk', 'media'])
  assert.equal([guests['desk']?.create?.['firmware'], guests['desk']?.create?.['tpm']], ['uefi', true])
  assert.equal(guests['media']?.create?.['bindMounts'], { '/media': { source: '/srv/music' } })
  assert.equal(guests['media']?.create?.['devices'], { '/dev/fuse': {} })
})

test.after(() => nodes.twin.close())
test.run()
