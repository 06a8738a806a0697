/** What a dry run finds missing on one real node, and whether its advice leads to a deployment that works. */
import * as assert from 'uvu/assert'
import { bootLab, lanLab, templateVolume, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { tinyVm, uploadTinyImage } from './harness/tiny-vm.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('guest needs')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const dryRun = async (exit: number) => (await user.quorate('deploy', exit)).output.replaceAll(/\s+/g, ' ')

function assertMentions(output: string, ...parts: readonly string[]): void {
  for (const part of parts) assert.ok(output.includes(part), `no "${part}" in: ${output}`)
}

const container = (create: object, lan: unknown = '192.0.2.110') =>
  JSON.stringify({ type: 'lxc', vmid: 110, node: 'pve1', addresses: { lan }, create: { disk: '2GiB', ...create } })
const mail = { storage: 'local-zfs', template: templateVolume }
const pbx = { storage: 'local', restart: false, cdroms: { ide0: 'local:iso/tools.iso' } }

test('a dry run names everything that the node lacks, and what it has', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': 'version: 9\n' })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)

  user.commit({
    'guests/mail.yaml': container(
      { template: 'local:vztmpl/mail.tar.zst' },
      { address: '192.0.2.110', bridge: 'vmbr5' },
    ),
    'guests/pbx.yaml': tinyVm(120, pbx),
    'guests/copy.yaml': tinyVm(121, { storage: 'local', image: undefined, clone: 900 }),
  })
  const output = await dryRun(4)
  assertMentions(
    output,
    '"local-lvm" on pve1, which is not available there; pve1 has local (backup, import, iso, vztmpl), local-zfs',
    'write storage: local-zfs under "create" in guests/mail.yaml',
    `mail.tar.zst, which is not on pve1; "local" has ${templateVolume}`,
    'pve1 has no bridge vmbr5',
    'pve1 has vmbr0',
    'does not have the content type images',
    'local:import/tiny.raw, which is not on pve1',
    'local:iso/tools.iso, which is not on pve1',
    'no node has a template with that VMID',
  )

  await sh(/pvesm set local --content [\w,]+/.exec(output)?.[0] ?? 'false')
  await uploadTinyImage(nodes)
  await sh(`truncate -s 1M /var/lib/vz/template/iso/tools.iso
    qm create 900 --name base --memory 64 --scsi0 local:0,import-from=local:import/tiny.raw; qm template 900`)
})

test('an address of a running guest or of a machine that answers is refused', async () => {
  await sh(`qm clone 900 901 --full 1 --name old; qm set 901 --net0 virtio,bridge=vmbr0 --ipconfig0 ip=192.0.2.120/24; qm start 901
    ip netns add device; ip link add device type veth peer name eth0 netns device; ip link set device master vmbr0 up
    ip -n device addr add 192.0.2.110/24 dev eth0; ip -n device link set eth0 up`)
  await nodes.until('pve1', 'ping -c 1 -W 1 192.0.2.110', 60)

  user.commit({ 'guests/mail.yaml': container(mail) })
  assertMentions(await dryRun(4), '192.0.2.110, but another machine already answers', 'but VM 901 (old) on pve1 has')

  await sh('ip link del device; qm stop 901')
})

test('the corrected lab deploys, and a second run has nothing to do', async () => {
  const { output } = await user.deploy('--at HEAD')
  assertMentions(output, 'the stopped VM 901')
  assert.is(await sh('pct status 110; qm status 120; qm status 121'), Array(3).fill('status: running').join('\n'))
})

test('too much space or memory, and a lock, are warnings', async () => {
  await sh('qm set 120 --lock backup')
  user.commit({ 'guests/pbx.yaml': tinyVm(120, { ...pbx, disk: '4096GiB' }, { memory: '2048GiB' }) })
  assertMentions(await dryRun(0), 'adds 4095.0 GiB of disks for pbx', 'pve1 can spare', 'pbx is locked (backup)')

  await sh('qm unlock 120')
})

test('a further disk needs its storage, which the same run may add; a storage that stays offline is reported', async () => {
  user.commit({ 'guests/pbx.yaml': tinyVm(120, { ...pbx, disks: { scsi1: { disk: '1GiB', storage: 'hdd' } } }) })
  assertMentions(await dryRun(4), 'pbx needs the storage "hdd" on pve1')

  const commitStorages = (dir: string) => {
    const storage = { hdd: { dir: '/srv/hdd', content: ['images'] }, usb: { dir, mountpoint: true, content: ['iso'] } }
    user.commit({ 'services/proxmox.yaml': JSON.stringify({ version: 9, storage }) })
  }
  commitStorages('/mnt/rehaersal')
  assertMentions((await user.deploy()).output, 'the storage "usb" is deployed, but offline on pve1')
  assert.match(await sh('qm config 120'), /^scsi1: hdd:/m)
  assert.match((await nodes.run('pve1', 'pvesm list usb')).stderr, 'is not mounted')

  commitStorages('/mnt/rehearsal')
  assert.not.match((await user.deploy()).output, 'offline')
})

test.after(async () => {
  await nodes.run('pve1', 'pct stop 110; qm stop 120; qm stop 121')
  await nodes.twin.close()
})
test.run()
