/** A revert brings a container and a VM back, although their disks and their storages have changed. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { restartVmScript } from './harness/restart-vm.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { tinyVm, uploadTinyImage, waitForPowerButton } from './harness/tiny-vm.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('reverting a destruction')
let nodes: ProxmoxNodes
let user: LabUser

const onNode = (script: string) => nodes.sh('pve1', script)
const secondDisk = `"$(pvesm path "$(qm config 120 | sed -n 's/^scsi1: \\([^,]*\\).*/\\1/p')")"`

function storagesFile(backups: string, ...folders: readonly string[]) {
  const storage = {
    'local-zfs': { zfspool: 'rpool/data', content: ['images', 'rootdir'] },
    [backups]: { dir: '/mnt/rehearsal', shared: true, content: ['backup'] },
    ...Object.fromEntries(folders.map((id) => [id, { dir: `/var/lib/${id}`, content: ['images'] }])),
  }
  return { 'services/proxmox.yaml': JSON.stringify({ version: 9, storage, backups: { storage: backups } }) }
}

const db = (keys: object = {}) =>
  JSON.stringify({
    type: 'lxc',
    vmid: 110,
    node: 'pve1',
    addresses: { lan: '192.0.2.110' },
    create: { disk: '1GiB', storage: 'local-zfs', mounts: { '/srv': { disk: '1GiB' } } },
    ...keys,
  })
const shop = (storage: string, keys: object = {}) =>
  tinyVm(120, { storage, disks: { scsi1: { disk: '1GiB', storage: 'bulk' } } }, keys)

test('guests with grown disks and manual backups are destroyed', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), ...storagesFile('safe', 'files', 'bulk') })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  await uploadTinyImage(nodes)
  user.commit({ 'guests/db.yaml': db(), 'guests/shop.yaml': shop('files') })
  await user.quorate('deploy --apply --adopt')

  await onNode(`set -e; pct exec 110 -- sh -c 'echo written >/srv/note'; pct resize 110 mp0 +100M
    vzdump 110 --storage safe --remove 0; vzdump 110 --storage safe --remove 0
    ${restartVmScript(120, `qm disk resize 120 scsi1 2G; qemu-io -c 'write -P 0x5a 1536M 64k' ${secondDisk}`)}`)
  await waitForPowerButton(nodes, 'pve1', 120)

  user.commit({ 'guests/db.yaml': db({ destroy: 'db' }), 'guests/shop.yaml': shop('files', { destroy: 'shop' }) })
  await user.quorate('deploy --apply')
  assert.is(await onNode('ls /etc/pve/nodes/*/*/1[12]0.conf || :'), '')
})

test('after their files are deleted and the backup storage is renamed, status finds their final backups', async () => {
  user.shell('git rm -q lab/guests/db.yaml lab/guests/shop.yaml')
  user.commit(storagesFile('vault'))
  await user.quorate('deploy --apply')
  assert.match((await user.quorate('status', null)).output, /110 db {2}vault:backup\/.*a revert restores it/)
})

test('both return without a flag, onto storages that the same commit adds', async () => {
  user.commit({ ...storagesFile('vault', 'fresh', 'bulk'), 'guests/db.yaml': db(), 'guests/shop.yaml': shop('fresh') })
  const { output } = await user.quorate('deploy --apply')
  assert.match(output.replaceAll(/\s+/g, ' '), 'stays at 1124MiB')

  assert.is(await onNode('pct exec 110 -- cat /srv/note'), 'written')
  await onNode(`qemu-io -r -U -c 'read -P 0x5a 1536M 64k' ${secondDisk}`)
  assert.match(await onNode('qm config 120'), /^scsi0: fresh:[^]*^scsi1: bulk:.*size=2G/m)
  assert.match(await onNode('cat /etc/pve/jobs.cfg'), /vmid 110,120/)
  assert.match((await user.quorate('deploy --apply')).output, 'nothing to do')
})

test('a container returns with an address on a bridge that the same commit adds', async () => {
  user.commit({ 'guests/db.yaml': db({ destroy: 'db' }) })
  await user.quorate('deploy --apply')

  const { 'networks.yaml': networks, 'nodes/pve1.yaml': node } = lanLab(1)
  user.commit({
    'networks.yaml': `${networks}back: { carrier: physical, subnets: [198.51.100.0/24], bridge: vmbr1 }\n`,
    'nodes/pve1.yaml': `${node}  back: { port: vmbr1, address: 198.51.100.11/24 }\n`,
    'services/interfaces.yaml': 'hosts: [nodes]\n',
    'guests/db.yaml': db({ addresses: { lan: '192.0.2.110', back: '198.51.100.110' } }),
  })
  await user.quorate('deploy --apply --adopt')
  assert.is(await onNode('pct exec 110 -- cat /srv/note'), 'written')
  await nodes.until('pve1', 'ping -c 1 -W 1 198.51.100.110', 60)
})

test('a container returns after the deployer has got a new key, and into a job that keeps less', async () => {
  const addresses = { lan: '192.0.2.110', back: '198.51.100.110' }
  await onNode('vzdump 110 --storage vault --remove 0')
  user.commit({ 'guests/db.yaml': db({ addresses, destroy: 'db' }) })
  await user.quorate('deploy --apply')

  user.shell('rm ~/identity; ssh-keygen -q -t ed25519 -N "" -f ~/identity')
  const key = readFileSync(join(user.lab, '../../identity.pub'), 'utf8').trim()
  await onNode(`echo '${key}' >>/root/.ssh/authorized_keys`)
  const service = JSON.parse(storagesFile('vault', 'fresh', 'bulk')['services/proxmox.yaml']) as object
  user.commit({
    'services/proxmox.yaml': JSON.stringify({ ...service, backups: { storage: 'vault', keep: { days: 1 } } }),
    'services/hosts.yaml': 'network: lan\nhosts: [db]\n',
    'guests/db.yaml': db({ addresses }),
  })
  await user.deploy('--adopt')

  await onNode(`pct exec 110 -- grep -qxF '${key}' /root/.ssh/authorized_keys`)
  const listing = 'pvesh get /nodes/pve1/storage/vault/content --vmid 110 --output-format json'
  const backups = JSON.parse(await onNode(listing)) as { readonly protected?: number }[]
  assert.equal(
    backups.map((each) => Number(each.protected)),
    [1, 1, 1, 1, 1, 1],
  )
})

test.after(() => nodes.twin.close())
test.run()
