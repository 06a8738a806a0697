/** A container under HA and a VM are destroyed, brought back by a revert, and started again from another image. */
import * as assert from 'uvu/assert'
import { bootLab, lanLab, templateVolume, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { restartVmScript } from './harness/restart-vm.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { tinyVm, uploadTinyImage, waitForPowerButton } from './harness/tiny-vm.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('destroying guests')
let nodes: ProxmoxNodes
let user: LabUser
let before: string

const proxmox = `version: 9
storage:
  local-zfs: { zfspool: rpool/data, content: [images, rootdir] }
  safe: { dir: /mnt/rehearsal, shared: true, content: [backup] }
  files: { dir: /var/lib/files, content: [images] }
`
const db = (keys: object = {}, create: object = {}) =>
  JSON.stringify({
    type: 'lxc',
    vmid: 110,
    node: 'pve1',
    addresses: { lan: '192.0.2.110' },
    create: { disk: '1GiB', storage: 'local-zfs', ...create },
    backup: 'daily',
    survives: { node: '15m' },
    ...keys,
  })
const shop = (keys: object = {}, create: object = {}) => tinyVm(120, { storage: 'files', ...create }, keys)

const onNode = (script: string) => nodes.sh('pve1', script)
const replicate = (job: string) => nodes.until('pve1', `pvesr run --id ${job}`, 400)
const findVmDisk = (vmid: number) => `"$(pvesm path "$(qm config ${vmid} | sed -n 's/^scsi0: \\([^,]*\\).*/\\1/p')")"`
const readVmPattern = (vmid: number) => `qemu-io -r -U -c 'read -P 0x5a 512M 64k' ${findVmDisk(vmid)}`
const listVolumes = async () =>
  (await Promise.all(nodes.names.map((node) => nodes.sh(node, 'ls /rpool/data; ls /var/lib/files/images/* || :'))))
    .join('\n')
    .match(/\S+-1[12]0-disk\S+/g) ?? []

/** What no backup has, and the MAC addresses. */
const describeGuests = () =>
  onNode(`cd /etc/pve; grep -ohE '([0-9A-F]{2}:){5}[0-9A-F]{2}' nodes/*/lxc/110.conf nodes/*/qemu-server/120.conf
    grep -E '^(pool|acl):' user.cfg; grep -E '^(local:|\\s+target)' replication.cfg; grep '^ct:' ha/resources.cfg
    grep -E '^(vzdump:|\\s+vmid)' jobs.cfg`)

test('the guests get data, a pool and permissions after their creation', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, {
    ...lanLab(3),
    'services/proxmox.yaml': proxmox,
    'services/corosync.yaml': 'cluster: bed\nlinks: [lan]\n',
  })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  await uploadTinyImage(nodes)
  user.commit({
    'services/proxmox.yaml': `${proxmox}backups: { storage: safe }\n`,
    'guests/db.yaml': db(),
    'guests/shop.yaml': shop(),
  })
  await user.quorate('deploy --apply --adopt --accept-outage watchdog')

  await onNode(`set -e; pct exec 110 -- sh -c 'echo written >/root/note; echo kept >/var/tmp/note'
    ${restartVmScript(120, `qemu-io -c 'write -P 0x5a 512M 64k' ${findVmDisk(120)}`)}
    pveum user add anna@pve; pveum group add ops; pveum pool add apps; pveum pool modify apps --vms 110,120
    pveum acl modify /vms/110 --users anna@pve --roles PVEVMUser
    pveum acl modify /vms/120 --groups ops --roles PVEAuditor --propagate 0
    pvesh create /cluster/backup --id mine --schedule 'sun 01:00' --storage safe --vmid 120`)
  for (const job of ['110-0', '110-1']) await replicate(job)
  await waitForPowerButton(nodes, 'pve1', 120)
  assert.is((await listVolumes()).length, 4)
  before = await describeGuests()
})

test('protection and an excluded disk keep the guests from being destroyed', async () => {
  await onNode('set -e; pct set 110 --protection 1; qm set 120 --scsi1 files:1,backup=0')
  user.commit({ 'guests/db.yaml': db({ destroy: 'db' }), 'guests/shop.yaml': shop({ destroy: 'shop' }) })
  const { output } = await user.quorate('deploy --apply', 4)
  for (const reason of ['protected in Proxmox VE', 'would lack scsi1']) assert.match(output, reason)
  await onNode('set -e; pct set 110 --delete protection; qm disk unlink 120 --idlist scsi1 --force 1')
})

test('both are destroyed with their replicas, and status lists their protected backups', async () => {
  await user.deploy()
  assert.equal([await listVolumes(), await onNode('ls /etc/pve/nodes/*/*/1[12]0.conf || :')], [[], ''])
  assert.not.match(await onNode('cd /etc/pve; cat user.cfg replication.cfg; cat ha/*.cfg || :'), /\b1[12]0\b/)
  assert.is(await onNode('ls /mnt/rehearsal/dump/*.protected | wc -l'), '2')
  const { output } = await user.quorate('status', null)
  assert.match(output, /110 db {2}safe:backup\/\S+ · [\d.]+ [MG]iB · a revert restores it/)
})

test('a revert brings both back with their data, MAC addresses, pool, permissions, jobs and HA', async () => {
  user.shell('git revert --no-edit HEAD')
  await user.deploy()
  assert.is(await onNode('pct exec 110 -- cat /root/note /var/tmp/note'), 'written\nkept')
  await onNode(readVmPattern(120))
  assert.is(await describeGuests(), before)
  await nodes.until('pve1', "ha-manager status | grep 'ct:110 (pve1, started)' && qm status 120 | grep running", 120)

  await replicate('110-0')
  assert.is(await nodes.sh('pve2', 'cat /rpool/data/subvol-110-disk-0/root/note'), 'written')
})

test('with new VMIDs, both start again from other images, and keep their names and addresses', async () => {
  await waitForPowerButton(nodes, 'pve1', 120)
  user.commit({ 'guests/db.yaml': db({ destroy: 'db' }), 'guests/shop.yaml': shop({ destroy: 'shop' }) })
  await user.quorate('deploy --apply')

  const template = 'local:vztmpl/other.tar.zst'
  await onNode(`set -e; cp "$(pvesm path ${templateVolume})" /var/lib/vz/template/cache/other.tar.zst
    cd /var/lib/vz/import; cp tiny.raw other.raw`)
  user.commit({
    'guests/db.yaml': db({ vmid: 111 }, { template }),
    'guests/shop.yaml': shop({ vmid: 121 }, { image: 'local:import/other.raw' }),
  })
  await user.deploy()
  assert.match(await onNode('pct config 111; qm config 121'), /hostname: db\n[^]*ip=192.0.2.110\/[^]*name: shop\n/)
  await onNode(`pct exec 111 -- test ! -e /root/note && ! ${readVmPattern(121)}`)
})

test('the command that status prints deletes a final backup', async () => {
  const readReleases = async () =>
    [...(await user.quorate('status', null)).output.matchAll(/to delete it, run on (\w+): (.*)/g)].map((each) =>
      each.slice(1),
    )
  const releases = await readReleases()
  assert.is(releases.length, 4)
  for (const [node = '', command = ''] of releases) await nodes.sh(node, command)
  assert.equal([await readReleases(), await onNode('ls /mnt/rehearsal/dump')], [[], ''])
})

test.after(() => nodes.twin.close())
test.run()
