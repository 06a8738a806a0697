/**
 * Runs the commands that quorate suggests for disks and guests, as it prints them, on one real node. The guests are
 * protected, and some are running or locked, or have snapshots.
 */
import * as assert from 'uvu/assert'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'
import { everydayLab, planEdit } from '../review/everyday-lab.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('advice about guests')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const config = (vmid: number) => sh(`sed '/^\\[/,$d' /etc/pve/nodes/pve1/*/${vmid}.conf`)

/** The command at the end of a sentence. */
const finalCommand = /(?<=run:? )(?:qm|pct) .*[^.]/

async function follow(advice: string, command: RegExp) {
  const [found] = command.exec(advice) ?? []
  assert.ok(found, `${command} is not in: ${advice}`)
  await sh(found)
}

async function readRefusal(command: string): Promise<string> {
  const { stdout } = await user.quorate(`${command} --json`, 4)
  return /"next": ?"(.*?)(?<!\\)"/.exec(stdout)?.[1] ?? stdout
}

const storage = {
  tank: { zfspool: 'rpool/tank', content: ['rootdir'] },
  files: { dir: '/srv/files', content: ['images', 'backup'] },
  more: { dir: '/srv/more', content: ['images'] },
}
const wiki = { type: 'lxc', vmid: 110, node: 'pve1', addresses: { lan: '192.0.2.110' } }
const mounts = { '/data': { disk: '1GiB' }, '/srv': { disk: '1GiB' } }
let create: object = { storage: 'local-zfs', disk: '2GiB', mounts, options: { protection: true } }

function changeWiki(changes: object) {
  create = { ...create, ...changes }
  user.commit({ 'guests/wiki.yaml': JSON.stringify({ ...wiki, create }) })
}

/** The plan's text for an edit to a protected guest, which is wiki (110) or docker (111). */
function describeManualEdit(guest: string, from: object, to: object): string {
  const patch = (lab: LabValues, keys: object) =>
    applyMergePatch(lab, { [`guests/${guest}.yaml`]: { survives: null, create: { ...keys } } })
  const base = applyMergePatch(everydayLab, { 'services/proxmox.yaml': { storage } })
  const before = patch(base, { options: { protection: true }, ...from })
  const { effects } = planEdit(before, patch(before, to))
  return effects.find(({ kind }) => kind === 'edit-ignored' || kind === 'refusal-possible')?.detail ?? ''
}

test('the suggested command lets an interrupted container creation start over', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': 'version: 9\n' })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  await sh(`zfs create rpool/tank; pvesm add zfspool tank --pool rpool/tank
    pvesm add dir files --path /srv/files --content images,backup; pvesm add dir more --path /srv/more --content images
    mkdir -p /etc/pve/quorate/guests; echo making wiki >/etc/pve/quorate/guests/110
    echo 'lock: create' >/etc/pve/lxc/110.conf; pvesm alloc local-zfs 110 subvol-110-disk-0 2G --format subvol`)
  changeWiki({})
  await follow(await readRefusal('deploy --apply'), /pct unlock[^;]*/)
  assert.not.match(await sh('pvesm list local-zfs'), '110')
  await user.quorate('deploy --apply')
  await sh('pct exec 110 -- sh -c "echo a >/root/note; echo b >/srv/note; echo c >/data/note"')
})

test('the health check reports a storage for guests that is not active, until it is disabled', async () => {
  user.commit({ 'services/proxmox.yaml': 'version: 9\nwatch: true\n' })
  await user.quorate('deploy --apply')
  const check = async () => (await sh('systemctl start quorate-health.service; cat /run/quorate-health')).trim()
  assert.is(await check(), '')
  const unmounted = '--is_mountpoint 1 --disable 1'
  await sh(`pvesm add dir usb --path /mnt/usb --content rootdir ${unmounted}; pvesm set usb --disable 0
    pvesm add dir offsite --path /mnt/offsite --content backup ${unmounted}; pvesm set offsite --disable 0
    printf '\\nzfspool: fast\\n\\tpool ssd/guests\\n' >>/etc/pve/storage.cfg`)
  const findings = await check()
  assert.match(findings, /^the pool ssd \(storage fast\) is missing: .*\nthe storage usb is not active: .*$/)
  assert.match(await sh(`${/pvesm status --storage usb/.exec(findings)?.[0]} 2>&1`), 'is not mounted')
  assert.match((await user.quorate('status', null)).output, 'the pool ssd (storage fast) is missing')
  await sh('pvesm set usb --disable 1; pvesm set fast --disable 1')
  assert.is(await check(), '')
  await sh('for id in usb offsite fast; do pvesm remove $id; done')
})

test('the suggested commands change the disks and the firmware of a VM, which stays protected', async () => {
  await sh('qm create 111 --protection 1 --scsi0 files:0.01 --scsi1 files:0.01')
  const volume = /^scsi0: ([^,]*)/m.exec(await config(111))?.[1] ?? ''
  const disks = (more: object) => ({ disks: { scsi1: { disk: '1GiB', ...more } } })
  const edits = [
    [{}, { bootDisk: 'sata0' }],
    [{ bootDisk: 'sata0' }, { storage: 'more' }],
    [disks({}), disks({ storage: 'more' })],
    [disks({}), { disks: null }],
    [{}, { firmware: 'uefi' }],
  ] as const
  for (const [from, to] of edits) {
    const advice = describeManualEdit('docker', { storage: 'files', ...from }, to)
    await follow(advice.replace('VOLUME', volume), finalCommand)
  }
  assert.match(await config(111), /^bios: ovmf[^]*^efidisk0: [^]*^protection: 1\nsata0: more:[^]*^unused0: more:/m)
})

test('the suggested command removes a guest that a restore test left behind', async () => {
  await sh('qm create 900000000 --tags quorate-restore-test-old --scsi0 files:0.01')
  await nodes.until('pve1', 'pvesh get /cluster/resources --output-format json | grep restore-test-old', 60)
  const [command = ''] = /qm stop.*/.exec(await readRefusal('restore-test wiki')) ?? []
  await nodes.run('pve1', `set +e; ${command}`)
  assert.not.match(await sh('qm list; pvesm list files'), '900000000')
})

test('the suggested commands move the disks of a container, even if it has a snapshot', async () => {
  await sh('pct shutdown 110')
  await follow(describeManualEdit('wiki', { storage: 'local-zfs' }, { storage: 'tank' }), finalCommand)
  changeWiki({ storage: 'tank', mounts: { ...mounts, '/srv': { disk: '1GiB', storage: 'tank' } } })
  await sh('pct snapshot 110 before; pct start 110')
  const advice = await readRefusal('deploy --apply')
  await sh('pct shutdown 110')
  assert.match(advice, 'Omit --delete 1 if it has snapshots')
  await follow(advice.replaceAll(' --delete 1', ''), finalCommand)
  assert.match(await config(110), /^mp1: tank:[^]*^protection: 1$[^]*^rootfs: tank:/m)
})

test('the suggested restore makes the container privileged, and it stays protected', async () => {
  const backup = await sh('vzdump 110 --storage files --bwlimit 0 >&2; ls /srv/files/dump/*.tar')
  const advice = describeManualEdit('wiki', { storage: 'tank' }, { privileged: true })
  await follow(advice.replace('BACKUP', backup), finalCommand)
  assert.match(await config(110), /^protection: 1/m)
  assert.not.match(await config(110), /^unprivileged: 1/m)
  assert.is(await sh('pct start 110; pct exec 110 -- cat /root/note /srv/note /data/note'), 'a\nb\nc')
})

test('the suggested commands replace a disk with a bind mount, and the disk keeps its data', async () => {
  await sh('mkdir -m 755 /srv/media; echo film >/srv/media/note')
  const bindMounts = { '/data': { source: '/srv/media' } }
  changeWiki({ privileged: true, mounts: { '/srv': { disk: '1GiB', storage: 'tank' } }, bindMounts })
  const advice = await readRefusal('deploy --apply')
  await follow(advice, /pct set[^;]*/)
  await follow(advice, /pct reboot \d+/)
  assert.match(advice, 'write  protection: false')
  changeWiki({ options: { protection: false } })
  await user.quorate('deploy --apply')
  assert.is(await sh('pct exec 110 -- cat /data/note'), 'film')
  assert.is(await sh('cat "$(pvesm path "$(sed -n "s/^unused0: //p" /etc/pve/lxc/110.conf)")/note"'), 'c')
})

test.after(() => nodes.twin.close())
test.run()
