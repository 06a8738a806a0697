/** A volume belongs to the guest whose VMID it has, and `import` takes no other for a guest's disk. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { findVolumeOwner } from '../../renderers/shared/formats/parse-guest-config.ts'
import { guestConfigPath, importNodeWithGuests } from './guest-configs.ts'

test('the owner of a volume is the one that Proxmox VE finds, on every kind of storage', () => {
  const owners = {
    'dir:101/vm-101-disk-0.qcow2': 101,
    'dir:101/subvol-101-disk-0.subvol': 101,
    'dir:101/photos.raw': 101,
    'dir:101/vm-202-disk-0.raw': 101,
    'dir:900/base-900-disk-0.raw': 900,
    'dir:900/base-900-disk-0.raw/101/vm-101-disk-0.qcow2': 101,
    'zfs:subvol-101-data': 101,
    'zfs:basevol-900-disk-0': 900,
    'zfs:basevol-900-disk-0/subvol-101-disk-0': 101,
    'rbd:base-900-disk-0/vm-101-disk-0': 101,
    'vm-202-lvm:vm-101-disk-0.qcow2': 101,
    'thin:vm-1011-disk-101-0': 1011,
    'thin:vm-101-cloudinit': 101,
    'san:0.0.1.scsi-360014051': undefined,
    'san:lun3': undefined,
    'dir:iso/vm-101-tools.iso': undefined,
    '/dev/pve/vm-101-disk-0': undefined,
    none: undefined,
  }
  assert.equal(Object.fromEntries(Object.keys(owners).map((source) => [source, findVolumeOwner({ source })])), owners)
})

function importCreate(type: 'lxc' | 'vm', lines: readonly string[]) {
  const head =
    type === 'lxc'
      ? 'hostname: app\nnet0: name=eth0,bridge=vmbr0,ip=10.0.1.50/24\nostype: debian\n'
      : 'name: app\nnet0: virtio=BC:24:11:00:00:01,bridge=vmbr0\n'
  const { sources, remarks } = importNodeWithGuests({ [guestConfigPath(type, 150)]: `${head}${lines.join('\n')}\n` })
  const { create } = parse(sources.find(({ path }) => path === 'guests/app.yaml')?.text ?? '') as {
    create: Record<string, unknown>
  }
  return { create, report: remarks.map(({ message }) => message).join('\n') }
}

test("a container's mount point on another guest's volume is reported with its owner, and a linked clone is imported", () => {
  const { create, report } = importCreate('lxc', [
    'rootfs: tank:basevol-900-disk-0/subvol-150-disk-0,size=4G',
    'mp0: tank:subvol-15-disk-1,mp=/shared,size=70G',
    'mp1: tank:subvol-150-disk-1,mp=/own,backup=1,size=9G',
  ])
  assert.equal([create['disk'], Object.keys(create['mounts'] as object)], ['4GiB', ['/own']])
  assert.match(report, 'mp0 (tank:subvol-15-disk-1 belongs to guest 15')
})

test("no disk or TPM state of another VM becomes a VM's own, not even as its first disk", () => {
  const { create, report } = importCreate('vm', [
    'scsi0: local:160/vm-160-disk-0.raw,size=70G',
    'scsi1: local:900/base-900-disk-0.raw/150/vm-150-disk-0.qcow2,size=4G',
    'scsi2: ceph:vm-160-disk-1,size=70G',
    'tpmstate0: ceph:vm-160-disk-2,size=4M,version=v2.0',
  ])
  assert.equal(
    [create['bootDisk'], create['disk'], create['disks'], create['tpm']],
    ['scsi1', '4GiB', undefined, undefined],
  )
  assert.is(report.match(/belongs to guest 160/g)?.length, 3)
})

test.run()
