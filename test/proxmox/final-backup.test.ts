/** A final backup is complete, and is on its disk before the container's first disk is deleted. */
import * as assert from 'uvu/assert'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('the final backup')
let nodes: ProxmoxNodes
let user: LabUser
let checksums: string

const proxmox = `version: 9
storage:
  local-zfs: { zfspool: rpool/data, content: [images, rootdir] }
  files: { dir: /var/lib/files, content: [rootdir] }
  second: { dir: /mnt/second, mountpoint: true, content: [backup] }
backups: { storage: second }
datacenter: { bandwidth: 500 }
`
const notes = (keys: object = {}) =>
  JSON.stringify({
    type: 'lxc',
    vmid: 110,
    node: 'pve1',
    addresses: { lan: '192.0.2.110' },
    create: { disk: '1GiB', storage: 'files', mounts: { '/srv': { disk: '1GiB', storage: 'local-zfs' } } },
    backup: 'daily',
    ...keys,
  })

const sh = (script: string) => nodes.sh('pve1', script)
const root = '/var/lib/lxc/110/rootfs'
const readChecksums = () => sh('pct exec 110 -- sha256sum /root/data /srv/data /root/covered')
const python = (code: string) => `python3 -c 'import os; ${code}'`

async function assertRefused(...named: readonly string[]): Promise<string> {
  const { output } = await user.quorate('deploy --apply', 4)
  const text = output.replaceAll(/\s+/g, ' ')
  for (const each of named) assert.match(text, each, text)
  return text
}

test('a container has a disk image and a dataset, and its backup storage is at the limit of its retention', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': proxmox, 'guests/notes.yaml': notes() })
  nodes = await bootLab(user.lab, { preinstall: false })
  await user.trust(nodes)
  // With this interval, only a sync commits the journal, however slow the deployment is.
  await sh(`truncate -s 2G /var/second.img; mkfs.ext4 -q -m 0 /var/second.img
    mkdir /mnt/second; mount -o loop,commit=3600 /var/second.img /mnt/second`)
  user.commit()
  await user.deploy('--adopt')

  await sh('pvesm set second --prune-backups keep-last=1; vzdump 110 --storage second --compress zstd --bwlimit 0')
  const { exit, stdout } = await nodes.run('pve1', 'vzdump 110 --storage second --remove 0 2>&1')
  assert.ok(exit !== 0 && stdout.includes('max backup limit of 1'), stdout)
})

test('what the backup would lack is refused, whether the container is stopped or running', async () => {
  await sh(`pct stop 110; pct mount 110; cd ${root}; umount srv
    mkdir -p srv/skeleton opt/lost+found; echo covered >srv/covered; echo found >opt/lost+found/file
    echo share >opt/share; echo label >opt/label; chown -R 100000:100000 srv opt
    ${python('os.setxattr("opt/share", "security.NTACL", b"x"); os.setxattr("opt/label", "user.mine", b"x")')}
    install -m 600 /dev/null opt/foreign
    cd /; pct unmount 110; zfs snapshot rpool/data/subvol-110-disk-0@by-hand`)
  user.commit({ 'guests/notes.yaml': notes({ destroy: 'notes' }) })

  const gaps = ['/srv/covered', '/opt/lost+found/file', 'security.NTACL', '/opt/foreign', 'subvol-110-disk-0@by-hand']
  await assertRefused(...gaps)
  await sh('pct start 110')
  const text = await assertRefused(...gaps)
  assert.is(
    await sh('pct status 110; losetup --associated /var/lib/files/images/110/*.raw | wc -l'),
    'status: running\n1',
  )

  const [uncover] = /umount -R [^"]+/.exec(text) ?? []
  await sh(`pct stop 110; pct mount 110; ${uncover}; cd ${root}; mv srv/covered root/; rm opt/lost+found/file
    chown 100000:100000 opt/foreign; ${python('os.removexattr("opt/share", "security.NTACL")')}
    cd /; pct unmount 110; zfs destroy rpool/data/subvol-110-disk-0@by-hand; pct start 110`)
})

test('a full storage is named, and the container runs again', async () => {
  await sh(`pct exec 110 -- sh -c 'for folder in /root /srv; do head -c 8M /dev/urandom >$folder/data; done'
    free=$(df --output=avail -k /mnt/second | tail -n 1); fallocate -l "$((free - 4096))K" /mnt/second/filler`)
  checksums = await readChecksums()
  await assertRefused('the storage "second" is full', 'notes was not destroyed, and is running')
  await sh('rm /mnt/second/filler; sync -f /mnt/second')
})

test('a copy of the backup disk from the moment of the deletion restores the container with its data', async () => {
  // The image has only what the file system has written to its device, as after a power cut.
  const copyFirst = '[ "$1" != destroy ] || cp --sparse=always /var/second.img /var/copy.img; exec /usr/sbin/pct "$@"'
  await sh(`printf '#!/bin/sh\\n%s\\n' '${copyFirst}' >/usr/local/sbin/pct; chmod 755 /usr/local/sbin/pct`)
  await user.deploy()
  assert.is(await sh('ls /etc/pve/lxc; ls /rpool/data; find /var/lib/files -name "*.raw"'), '')

  await sh('rm /usr/local/sbin/pct; umount /mnt/second; rm /var/second.img; mount -o loop /var/copy.img /mnt/second')
  assert.is(await sh('cd /mnt/second/dump; ls *.zst | wc -l; ls *.protected | wc -l'), '2\n1')
  user.shell('git revert --no-edit HEAD')
  await user.deploy()
  assert.is(await readChecksums(), checksums)
})

test.after(() => nodes.twin.close())
test.run()
