/** Only a backup that suspends its guest has to pass the gate of a step. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { GuestSummary } from '../../../scripts/lib/proxmox/guests.ts'
import { isSuspendedByBackup } from '../../../scripts/lib/proxmox/guests/backup-suspends.ts'

const storages =
  'zfspool: tank\n\tpool tank\n\nlvmthin: thin\n\tvgname pve\n\ndir: local\n\tpath /var/lib/vz\n\nlvm: thick\n'

function isSuspended(config: string, more: Partial<GuestSummary> = {}): Promise<boolean> {
  const stdout = `\n==> nodes/pve1/lxc/110.conf\n${config}\n\n==> storage.cfg\n${storages}`
  const guest = { vmid: 110, type: 'lxc', node: 'pve1', isRunning: true, ...more } as GuestSummary
  return isSuspendedByBackup({ query: () => Promise.resolve({ exit: 0, stdout, stderr: '' }) }, guest)
}

test('a running container is suspended if a volume in its backup is on a storage without snapshots', async () => {
  for (const storage of ['local', 'thick', 'unknown']) {
    assert.ok(await isSuspended(`rootfs: ${storage}:vm-110-disk-0`), storage)
    assert.ok(
      await isSuspended(`rootfs: tank:subvol-110-disk-0\nmp0: ${storage}:vm-110-disk-1,mp=/a,backup=1`),
      storage,
    )
  }
  assert.ok(await isSuspended(''), 'a configuration that cannot be read')
})

test('a VM, a stopped container, and one with snapshots of everything in its backup are not suspended', async () => {
  assert.not(await isSuspended('scsi0: local:110/vm-110-disk-0.raw', { type: 'qemu' }))
  assert.not(await isSuspended('rootfs: local:110/vm-110-disk-0.raw', { isRunning: false }))
  assert.not(await isSuspended('rootfs: thin:vm-110-disk-0\nmp0: local:110/vm-110-disk-1.raw,mp=/a\nmp1: /srv,mp=/b'))
})

test.run()
