/**
 * A final backup on Proxmox Backup Server is read back with what the real storage plugin has stored, and the snapshots in
 * a qcow2 disk are found. The server and its client are a test double.
 */
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { listConfiguredVolumes, parseGuestConfig } from '../../renderers/shared/formats/parse-guest-config.ts'
import { parsePveStorageCfg } from '../../renderers/shared/formats/parse-storage-cfg.ts'
import { quoteShellWord } from '../../renderers/shared/quote-shell-word.ts'
import { findDependentSnapshots } from '../../scripts/lib/proxmox/guests/backup/dependent-snapshots.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { startBackupServer, type BackupServer } from './harness/backup-server/server.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('the final backup on a server')
let user: LabUser
let nodes: ProxmoxNodes
let server: BackupServer

const sh = (script: string) => nodes.sh('pve1', script)
const token = 'pve@pbs!nodes'
const wiki = 'type: lxc\nvmid: 110\nnode: pve1\naddresses: { lan: 192.0.2.110 }\ncreate: { disk: 1GiB }\n'
const disks = { 'local-zfs': { zfspool: 'rpool/data', content: ['images', 'rootdir'] } }

test('a container has an encrypted storage in a namespace, with the role DatastoreBackup', async () => {
  user = await createLabUser(null)
  const service = { version: 9, watch: false, storage: disks }
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': JSON.stringify(service), 'guests/wiki.yaml': wiki })
  nodes = await bootLab(user.lab, { preinstall: false })
  server = await startBackupServer(nodes, {
    places: ['main', 'main/lab'],
    accounts: {
      'pve@pbs': { password: 'unused', roles: { main: 'DatastoreBackup' } },
      [token]: { password: 'token-value', roles: { main: 'DatastoreBackup' } },
    },
  })
  await user.trust(nodes)
  await user.quorate('secrets keygen')

  const { address, fingerprint } = server
  const pbs = { server: address, fingerprint, datastore: 'main', namespace: 'lab', username: token, encrypted: true }
  const storage = { ...disks, safe: { pbs, content: ['backup'] } }
  const backups = { storage: 'safe', keep: { all: true } }
  user.commit({ 'services/proxmox.yaml': JSON.stringify({ ...service, storage, backups }) })
  const setSecret = `node ${join(repositoryRoot, 'scripts/launcher.js')} secrets set proxmox.storage.safe`
  user.shell(`echo token-value | ${setSecret}.password`)
  user.shell(`echo '${(await server.createKey()).text}' | ${setSecret}.key`)
  user.commit()
  await user.quorate('deploy --apply --adopt')
})

test('every archive is read back before the container is destroyed, and a revert restores it', async () => {
  // Proxmox VE calls the client by its path, so this records only quorate's calls.
  const record = 'echo "$3" >>/root/read-back; exec /usr/bin/proxmox-backup-client "$@"'
  await sh(`echo 'echo first >/root/note' | pct enter 110; echo 'pbs-change-detection-mode: metadata' >>/etc/vzdump.conf
    cd /usr/local/bin; printf '#!/bin/sh\\n%s\\n' '${record}' >proxmox-backup-client; chmod 755 proxmox-backup-client`)
  user.commit({ 'guests/wiki.yaml': `${wiki}destroy: wiki\n` })
  await user.quorate('deploy --apply')
  assert.is(await sh('ls /etc/pve/lxc; sort /root/read-back'), 'index.json\npct.conf.blob\nroot.pxar.didx')
  assert.match(await sh('cat /var/log/vzdump/lxc-110.log'), '--change-detection-mode legacy')

  user.shell('git revert --no-edit HEAD')
  await user.quorate('deploy --apply')
  assert.is(await sh('pct exec 110 -- cat /root/note'), 'first')
})

test('a snapshot in the qcow2 disk of a running VM is found, until it is deleted as advised', async () => {
  await sh(`pvesm add dir files --path /var/lib/files --content images
    qm create 120 --memory 64 --scsi0 files:1,format=qcow2; qm snapshot 120 friday
    qemu-img snapshot -c by-hand /var/lib/files/images/120/vm-120-disk-0.qcow2; qm start 120`)
  const volumes = listConfiguredVolumes(parseGuestConfig(await sh('cat /etc/pve/qemu-server/120.conf')).current)
  const storages = parsePveStorageCfg(await sh('cat /etc/pve/storage.cfg'))
  const commands = {
    async query(node: string, argv: readonly string[]) {
      const { exit, stdout, stderr } = await nodes.run(node, argv.map(quoteShellWord).join(' '))
      return { exit: exit ?? 255, stdout, stderr }
    },
  }
  const find = () => findDependentSnapshots(commands, 'pve1', volumes, storages, ['friday'])

  const found = await find()
  assert.equal(
    found.map(({ what }) => what),
    ['the qcow2 snapshot "by-hand" of files:120/vm-120-disk-0.qcow2'],
  )
  const [advice = ''] = /qemu-img snapshot -d [^"]+/.exec(found[0]!.next) ?? []
  await sh(`qm stop 120; ${advice.replace('SNAPSHOT', 'by-hand')}`)
  assert.equal(await find(), [])
})

test.after(async () => {
  server.stop()
  await nodes.twin.close()
})
test.run()
