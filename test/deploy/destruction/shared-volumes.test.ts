/** Who else uses the volumes of a guest that is to be destroyed. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseGuestConfig } from '../../../renderers/shared/formats/parse-guest-config.ts'
import { findIndirectUses, findSharedVolumes } from '../../../scripts/lib/deploy/destruction/shared-volumes.ts'
import { listLentVolumes, parseGuestStorageUses } from '../../../scripts/lib/proxmox/storage-users.ts'

const storages = `zfspool: fast\n\tpool rpool/data\n
zfspool: bulk\n\tpool hdd\n\tmountpoint /srv/hdd\n
dir: files\n\tpath /var/lib/files/\n
dir: moved\n\tpath /moved\n\tcontent-dirs images=disks\n
nfs: share\n\tserver 192.0.2.5\n\texport /a\n\tpath /mnt/pve/share\n
btrfs: tree\n\tpath /tree\n
lvmthin: thin\n\tvgname my-vg\n\tthinpool data\n
rbd: ceph\n\tpool vms\n`

const guest = { name: 'notes', vmid: 210, config: parseGuestConfig('hostname: notes\n') }

function describeCluster(setting: string, moreStorages = '') {
  const files = {
    'storage.cfg': `${storages}\n${moreStorages}`,
    'mapping/directory.cfg': 'photos\n\tmap node=n1,path=/srv/hdd/subvol-210-disk-2/photos\n',
    'nodes/n1/lxc/210.conf': 'hostname: notes\nmp0: /rpool/data/subvol-210-disk-0/a,mp=/a\n',
    'nodes/n1/lxc/220.conf': `hostname: gallery\n${setting}\n`,
  }
  return parseGuestStorageUses(new Map(Object.entries(files)), 'n1')
}

const listReasons = (...args: Parameters<typeof describeCluster>) =>
  findSharedVolumes(guest, describeCluster(...args)).map(({ what }) => what)

const uses: readonly (readonly [setting: string, volume: string])[] = [
  ['mp0: fast:subvol-210-disk-1,mp=/a', 'fast:subvol-210-disk-1'],
  ['mp0: /rpool/data/subvol-210-disk-1,mp=/a', 'fast:subvol-210-disk-1'],
  ['mp0: /srv/hdd//subvol-210-disk-1/a/b/,mp=/a', 'bulk:subvol-210-disk-1'],
  ['lxc.mount.entry: /srv/hdd/subvol-210-disk-1/a\\040b a none bind 0 0', 'bulk:subvol-210-disk-1'],
  ['virtiofs0: photos,cache=auto', 'bulk:subvol-210-disk-2'],
  ['scsi1: /dev/zvol/rpool/data/vm-210-disk-2,size=1G', 'fast:vm-210-disk-2'],
  ['dev0: /dev/zvol/hdd/vm-210-disk-2-part1,mode=0660', 'bulk:vm-210-disk-2'],
  ['mp0: /var/lib/files/images/210/subvol-210-disk-0.subvol/a,mp=/a', 'files:210/subvol-210-disk-0.subvol'],
  ['args: -drive file=/moved/disks/210/vm-210-disk-0.raw,if=virtio', 'moved:210/vm-210-disk-0.raw'],
  ['scsi1: /mnt/pve/share/images/210/vm-210-disk-0.qcow2', 'share:210/vm-210-disk-0.qcow2'],
  ['scsi1: /tree/images/210/vm-210-disk-0/disk.raw', 'tree:210/vm-210-disk-0.raw'],
  ['scsi1: /dev/my-vg/vm-210-disk-0', 'thin:vm-210-disk-0'],
  ['mp0: /dev/mapper/my--vg-vm--210--disk--0,mp=/a', 'thin:vm-210-disk-0'],
  ['scsi1: /dev/rbd-pve/0a1b/vms/vm-210-disk-0', 'ceph:vm-210-disk-0'],
]

test('a volume is shared if another guest names it, or a path into it', () => {
  for (const [setting, volume] of uses) {
    assert.match(listReasons(setting).join(), `guest 220 (gallery) needs its volume ${volume}`, setting)
    assert.equal(
      listLentVolumes(describeCluster(setting).guests, 210).map((lent) => lent.volume),
      [volume],
    )
  }
})

test('a template is not destroyed while it has a linked clone', () => {
  for (const volume of [
    'fast:basevol-210-disk-0/subvol-220-disk-0',
    'files:210/base-210-disk-0.raw/220/vm-220-disk-0.qcow2',
  ])
    assert.equal(listReasons(`rootfs: ${volume}`), [`guest 220 (gallery) needs its volume ${volume}`])
})

test('a path in a snapshot or in a pending change counts too', () => {
  for (const section of ['[monday]', '[pve:pending]'])
    assert.is(listReasons(`\n${section}\nmp0: /srv/hdd/subvol-210-disk-1,mp=/a`).length, 1, section)
})

test('a path beside or above the volumes, or in a copy of one, does not count as using them', () => {
  const paths = ['/rpool/data', '/srv/hdd/subvol-2100-disk-0', '/hdd/subvol-210-disk-0', '/copy/subvol-210-disk-0']
  for (const path of [...paths, '/var/lib/files/images/21/a', '/mnt/pve/share/210/a'])
    assert.equal(listReasons(`mp0: ${path},mp=/a`), [], path)
})

test('a storage inside one of the volumes is a use of it', () => {
  for (const section of [
    'dir: inner\n\tpath /srv/hdd/subvol-210-disk-1/dump',
    'zfspool: inner\n\tpool hdd/subvol-210-disk-1/a',
  ])
    assert.equal(listReasons('', `${section}\n`), ['the storage "inner" is in its volume bulk:subvol-210-disk-1'])
})

test('the node follows a link, or a mount of the dataset, into a volume', async () => {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'quorate-paths-')))
  for (const folder of ['bin', 'mounted/a', 'plain', 'srv/hdd/subvol-210-disk-1/a'])
    mkdirSync(join(root, folder), { recursive: true })
  symlinkSync('srv/hdd/subvol-210-disk-1', join(root, 'link'))
  const findmntDouble =
    '#!/bin/sh\ncase $* in */mounted/*) echo hdd/subvol-210-disk-3 ;; *) echo rpool/ROOT/pve-1 ;; esac\n'
  writeFileSync(join(root, 'bin/findmnt'), findmntDouble, { mode: 0o755 })

  const query = (_node: string, [program = '', ...args]: readonly string[]) => {
    const env = { QUORATE_ROOT: root, PATH: `${root}/bin:${process.env['PATH']}` }
    const { status, stdout, stderr } = spawnSync(program, args, { env, encoding: 'utf8' })
    return Promise.resolve({ exit: status ?? 1, stdout, stderr })
  }
  const settings = ['/plain', '/link/a', '/missing', '/mounted/a'].map(
    (path, index) => `mp${index}: ${path},mp=/${index}`,
  )

  try {
    const found = await findIndirectUses({ query }, guest, describeCluster(settings.join('\n')), ['n1'])
    assert.equal(
      found.map(({ what }) => what.replace(/.* volume /, '')),
      ['bulk:subvol-210-disk-1 for /link/a', 'bulk:subvol-210-disk-3 for /mounted/a'],
    )
  } finally {
    rmSync(root, { recursive: true })
  }
})

test.run()
