/**
 * The data on a guest's disks survives what an administrator does to them in Proxmox VE. Release 1726e8c3 deploys the lab
 * first, and is built from the git history, so a shallow clone cannot run this file.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { checkOutCommit } from '../release/versions.ts'
import { bootLab, createScratchFolder, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { restartVmScript } from './harness/restart-vm.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { tinyVm, uploadTinyImage } from './harness/tiny-vm.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('the disks of guests')
let user: LabUser
let nodes: ProxmoxNodes

const [vmConfig, containerConfig] = ['qemu-server/120.conf', 'lxc/112.conf'].map(
  (file) => `/etc/pve/nodes/pve1/${file}`,
)
const sh = (script: string) => nodes.sh('pve1', script)
const db = (scsi1?: object) => ({
  'guests/db.yaml': tinyVm(120, { storage: 'one', ...(scsi1 && { disks: { scsi1 } }) }),
})
const files = JSON.stringify({
  type: 'lxc',
  vmid: 112,
  node: 'pve1',
  os: 'other',
  addresses: { lan: '192.0.2.112' },
  create: { template: 'debian-13-standard', storage: 'local-zfs', disk: '1GiB', mounts: { '/data': { disk: '1GiB' } } },
})

const readSetting = async (path = '', key: string) => (await sh(`sed -n '/^\\[/q;s/^${key}: //p' ${path}`)).trim()
/** The file of a volume on the storages of this lab. */
const volumeFile = (value: string) => value.replace(/^(\w+):([^,]*).*/, '/srv/$1/images/$2')
const readPids = () => sh('cat /run/qemu-server/120.pid; lxc-info -p -n 112')

async function assertData(): Promise<void> {
  assert.is(await sh(`head -c 7 ${volumeFile(await readSetting(vmConfig, 'scsi1'))}`), 'records')
  assert.is(await sh('lxc-attach -n 112 -- cat /data/photo'), 'picture')
}

test('the release deploys a VM and a container with data disks', async () => {
  const release = await createScratchFolder('release')
  checkOutCommit('1726e8c3', release)
  user = await createLabUser(null, undefined, release)
  const directory = (name: string) => ({ dir: `/srv/${name}`, content: ['images', 'rootdir', 'backup'] })
  const proxmox = { version: 9, storage: { one: directory('one'), two: directory('two') } }
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': JSON.stringify(proxmox) })
  nodes = await bootLab(user.lab, { preinstall: false })
  await user.trust(nodes)
  await uploadTinyImage(nodes)
  user.commit({ ...db({ disk: '1GiB' }), 'guests/files.yaml': files })
  await user.quorate('deploy --apply')
  await sh(`printf records | dd of=${volumeFile(await readSetting(vmConfig, 'scsi1'))} conv=notrunc status=none`)
  await sh('lxc-attach -n 112 -- sh -c "printf picture >/data/photo"')
  await assertData()
})

test("with the release's records, a detached disk is refused, and the volumes are learnt without a restart", async () => {
  user.useCheckout(repositoryRoot)
  const pids = await readPids()
  await user.quorate('drift')
  await sh('qm set 120 --delete scsi1')
  assert.not.match((await user.quorate('drift', 1)).output, '--override')
  const { output } = await user.quorate(`deploy --apply --override pve1:${vmConfig}`, 4)
  await sh(/qm set 120 [^;]*/.exec(output)?.[0] ?? 'false')
  await user.deploy()
  assert.match(await sh('cat /etc/pve/quorate/volumes/120'), 'one:120/vm-120-disk-1.raw')
  assert.is(await readPids(), pids)
  await assertData()
})

test("drift's command attaches a VM's disks again, and cancels the removal of a running container's", async () => {
  const before = await sh(`cat ${vmConfig} ${containerConfig}`)
  // The first disk cannot be unplugged, so qm fails and leaves its removal pending.
  await sh('qm set 120 --delete scsi0,scsi1 || :; pct set 112 --delete mp0')
  const { output } = await user.quorate('drift', 1)
  await user.deploy(/(?<=to undo them, run: quorate deploy --apply ).*/.exec(output)?.[0] ?? '--no-advice')
  assert.is(await sh(`cat ${vmConfig} ${containerConfig}`), before)
  await assertData()
})

test('a mount point that was detached before a restart gets its volume back while the container runs', async () => {
  await sh('pct stop 112; pct set 112 --delete mp0; pct start 112')
  await user.quorate(`deploy --apply --override pve1:${containerConfig}`)
  await assertData()
})

test('a move and a restore are no drift', async () => {
  await sh('qm disk move 120 scsi1 two; pct stop 112; vzdump 112 --storage one --compress 0 --quiet 1')
  await sh('pct restore 112 /srv/one/dump/*.tar --force 1 --storage local-zfs; pct start 112')
  await user.quorate('drift')
  await assertData()
})

test('a pending line does not bring the size from before a resize back', async () => {
  for (const disk of ['1GiB', '2GiB']) {
    user.commit(db({ disk, options: { ssd: true } }))
    await user.quorate('deploy --apply --postpone-restarts')
  }
  await sh(restartVmScript(120))
  assert.match(await readSetting(vmConfig, 'scsi1'), /^two:.*size=2G,ssd=1$/)
})

test('a disk grows to the size that its volume has had since a resize by hand under a pending line', async () => {
  const value = await readSetting(vmConfig, 'scsi1')
  await sh(`qm set 120 --scsi1 ${value},cache=writeback; qm disk resize 120 scsi1 3G; ${restartVmScript(120)}`)
  assert.match(await readSetting(vmConfig, 'scsi1'), 'size=2G')
  user.commit(db({ disk: '3GiB', options: { ssd: true } }))
  await user.quorate('deploy --apply')
  assert.match(await readSetting(vmConfig, 'scsi1'), 'size=3G')
})

test('the revert of a pulled detachment attaches the moved volume, and not its stale source', async () => {
  const value = await readSetting(vmConfig, 'scsi1')
  await sh('qm set 120 --delete scsi1')
  await user.quorate('pull --apply')
  assert.not.match(readFileSync(join(user.lab, 'guests/db.yaml'), 'utf8'), 'scsi1')
  user.commit()
  await user.quorate('deploy --apply')
  user.shell('git revert --no-edit HEAD')
  await user.deploy()
  assert.is(await readSetting(vmConfig, 'scsi1'), value)
})

test('a pending line that would undo a move is refused, and the advice discards it', async () => {
  await sh(`qm set 120 --scsi1 ${(await readSetting(vmConfig, 'scsi1')).replace('writeback', 'none')}`)
  await sh('qm disk move 120 scsi1 one')
  const value = await readSetting(vmConfig, 'scsi1')
  await sh(/qm set 120 --revert scsi1/.exec((await user.quorate('drift', 1)).output)?.[0] ?? 'false')
  await user.deploy()
  assert.is(await readSetting(vmConfig, 'scsi1'), value)
})

test("pull takes a linked clone's disk into the lab, but not the volume of another VM", async () => {
  const shared = (await readSetting(vmConfig, 'scsi1')).replace(/,.*/, '')
  await sh(`qm create 900 --memory 64 --net0 virtio,bridge=vmbr0 --scsi0 one:1; qm template 900
    qm clone 900 121 --name report; qm set 121 --scsi1 ${shared}`)
  assert.match((await user.quorate('pull 121 --apply')).output, `${shared} belongs to guest 120`)
  const file = readFileSync(join(user.lab, 'guests/report.yaml'), 'utf8')
  assert.equal([file.includes('disk: 1GiB'), file.includes('scsi1')], [true, false], file)
  user.commit()
  await user.quorate('deploy --apply')
  assert.match(await sh('cat /etc/pve/nodes/pve1/qemu-server/121.conf'), `scsi1: ${shared}`)
})

test('after a reboot of the node the data is there, and there is nothing to do', async () => {
  await sh('pct shutdown 112; sync')
  await nodes.twin.powerOff('pve1')
  await nodes.twin.powerOn('pve1')
  await nodes.until('pve1', 'test -e /run/qemu-server/120.pid && lxc-attach -n 112 -- true', 240)
  await assertData()
  await user.quorate('drift')
  assert.match((await user.quorate('deploy --apply')).output, 'nothing to do, so nothing was written')
})

test('status names the other user of a volume before it says how to destroy its owner', async () => {
  user.commit({ 'guests/db.yaml': null })
  assert.match((await user.quorate('status', null)).output, /guest 121 uses the volume one:120\/[^]*qm destroy 120/)
})

test.after(() => nodes.twin.close())
test.run()
