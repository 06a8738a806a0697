/** Which volumes a backup has, and the room that its restore needs. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseGuestConfig } from '../../../renderers/shared/formats/parse-guest-config.ts'
import { checkRestoreStorages } from '../../../scripts/lib/deploy/restore/restore-volumes.ts'
import { findRestoreTestNeed, listDisks, listRestoreNeeds } from '../../../scripts/lib/proxmox/restore-command.ts'
import { assertRefused } from '../../tools/assert-refused.ts'

const GiB = 2 ** 30
const parse = (...lines: readonly string[]) => parseGuestConfig(lines.join('\n')).current
const listIncluded = (...lines: readonly string[]) =>
  listDisks(parse(...lines)).flatMap(({ key, isInBackup }) => (isInBackup ? [key] : []))

const root = 'rootfs: fast:subvol-200-disk-0,size=4G'
const archive = 'mp0: bulk:subvol-200-disk-0,mp=/archive,size=2T'

test('a backup of a container has its root disk, and only the volumes that ask for it', () => {
  const mount = (option: string) => `mp1: fast:subvol-200-disk-1,mp=/srv,size=1G${option}`
  for (const value of ['1', 'on', 'yes', 'true', 'Yes'])
    assert.equal(listIncluded(root, mount(`,backup=${value}`)), ['rootfs', 'mp1'], value)
  for (const line of [
    ...['', ',backup=0', ',backup=no', ',backup=OFF'].map(mount),
    'mp1: /srv/media,mp=/media,backup=1',
    'mp1: /dev/sdb1,mp=/media,backup=1,size=9G',
    'unused0: fast:subvol-200-disk-1',
    `[before]\n${mount(',backup=1')}`,
    `[pve:pending]\n${mount(',backup=1')}`,
  ])
    assert.equal(listIncluded(root, line), ['rootfs'], line)
})

test('a backup of a VM has every disk that does not opt out, and its EFI disk only with UEFI', () => {
  const disk = 'scsi0: fast:vm-200-disk-0,size=4G'
  const efi = 'efidisk0: fast:vm-200-disk-1,size=528K'
  const others = ['sata0: /dev/disk/by-id/ata-1,size=9G', 'tpmstate0: fast:vm-200-disk-2,size=4M']
  assert.equal(listIncluded('bios: ovmf', efi, disk, ...others), ['efidisk0', 'scsi0', 'sata0', 'tpmstate0'])
  for (const line of [
    ...['0', 'no', 'off', 'False'].map((value) => `virtio1: bulk:vm-200-disk-0,backup=${value},size=1T`),
    efi,
    'ide2: local:iso/debian.iso,media=cdrom,size=700M',
    'ide0: fast:vm-200-cloudinit,media=cdrom,size=4M',
    '[PENDING]\nscsi1: fast:vm-200-disk-3,size=1G',
  ])
    assert.equal(listIncluded(disk, line), ['scsi0'], line)
})

test('a restore test needs the size of the disks in the backup, on the storage of the first one', () => {
  const data = 'mp1: bulk:subvol-200-disk-1,mp=/srv,backup=1,size=3G'
  assert.equal(findRestoreTestNeed(parse(archive, data, root)), { storage: 'fast', neededBytes: 7 * GiB })
  const vm = parse('sata0: bulk:vm-200-disk-0,backup=no,size=2T', 'scsi0: fast:vm-200-disk-0,size=4G')
  assert.equal(findRestoreTestNeed(vm), { storage: 'fast', neededBytes: 4 * GiB })
})

test('a size may have any unit of Proxmox VE, and only a disk in the backup needs one', () => {
  const findBytes = (...lines: readonly string[]) => findRestoreTestNeed(parse(...lines)).neededBytes
  for (const size of ['0.5T', '512G', '512GiB', '524288M', '536870912K', '549755813888'])
    assert.is(findBytes(`rootfs: fast:subvol-200-disk-0,size=${size}`), 512 * GiB, size)
  assert.is(findBytes(root, 'mp0: bulk:subvol-200-disk-0,mp=/a'), 4 * GiB)
  assert.is(findBytes(root, 'mp0: bulk:subvol-200-disk-0,mp=/a,backup=1,size=0T'), 4 * GiB)
  assert.equal(findBytes(root, 'mp0: bulk:subvol-200-disk-0,mp=/a,backup=1'), Number.NaN)
})

test("a restore creates a container's excluded volumes empty, but not those of a VM or of another guest", () => {
  const container = parse(archive, 'mp1: bulk:subvol-300-disk-0,mp=/lent,size=1T', root)
  assert.equal(listRestoreNeeds(container, 200, undefined), [
    { storage: 'bulk', neededBytes: 2048 * GiB, getsData: false },
    { storage: 'fast', neededBytes: 4 * GiB, getsData: true },
  ])
  assert.equal(listRestoreNeeds(container, 200, 'new'), [{ storage: 'new', neededBytes: 2052 * GiB, getsData: true }])
  const vm = parse('sata0: /dev/sdb,size=9G', 'scsi0: fast:vm-200-disk-0,size=4G', 'scsi1: bulk:vm-200-disk-0,backup=0')
  assert.equal(listRestoreNeeds(vm, 200, undefined), [{ storage: 'fast', neededBytes: 13 * GiB, getsData: true }])
})

test('the free space of a storage that gets only empty volumes is no room for the backup', async () => {
  const storages = Object.entries({ fast: 2, bulk: 4000 }).map(([storage, free]) => ({
    storage,
    content: 'rootdir',
    avail: free * GiB,
  }))
  const commands = { query: () => Promise.resolve({ exit: 0, stdout: JSON.stringify(storages), stderr: '' }) }
  const check = (mount: string) =>
    checkRestoreStorages(
      { commands } as never,
      { name: 'files', node: 'pve1', tool: 'pct', vmid: 200 } as never,
      { id: 'nas:backup/ct/200/1', sizeBytes: 3 * GiB, config: parse(mount, root) } as never,
    )
  await assertRefused(check(archive), 'restore-no-capacity', ['3.0 GiB', '2.0 GiB'])
  assert.is((await check(`${archive},backup=1`)).length, 2)
})

test.run()
