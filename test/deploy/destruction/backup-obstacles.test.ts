/** What would make a final backup fail after the shutdown. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { container, vm, withBackupNode } from './backup-node.ts'

const largeVm = (size: string) => vm.replace('1G', size)
const onServer = { backupStorage: 'vault' }
const minutes = (count: number) => ({ stopAt: count * 60_000 })

test('a backup that would outlast a command or the run is refused, unless the limit is or will be high enough', () =>
  withBackupNode(async (node) => {
    assert.is(await node.findObstacles(largeVm('400G')), '')
    assert.match(
      await node.findObstacles(largeVm('500G')),
      '853 minutes for 500.0 GiB at 10 MiB/s, but a command may take 720',
    )
    assert.match(await node.findObstacles(largeVm('400G'), {}, minutes(285)), "the run's time limit leaves 285")
    assert.is(await node.findObstacles(largeVm('400G'), { finalBackup: 'safe:backup/made' }, minutes(1)), '')

    const { hosts } = renderGuestLab({ 'services/proxmox.yaml': 'version: 9\ndatacenter: { bandwidth: 100 }\n' })
    assert.is(await node.findObstacles(largeVm('500G'), {}, { target: { hosts: { host: hosts['pve1'] } } }), '')
    node.write('etc/pve/datacenter.cfg', 'bwlimit: default=102400\n')
    assert.is(await node.findObstacles(largeVm('500G'), {}, minutes(285)), '')
  }))

test('a backup on a server also needs the time to read it back, which is a command of its own', () =>
  withBackupNode(async (node) => {
    assert.is(await node.findObstacles(largeVm('100G'), {}, minutes(285)), '')
    assert.match(
      await node.findObstacles(largeVm('100G'), onServer, minutes(285)),
      'reading it back would need 340 minutes',
    )
    assert.is(await node.findObstacles(largeVm('400G'), onServer), '')
  }))

test("a container's duration depends on its files, and not on the size of its disk", () =>
  withBackupNode(async (node) => {
    const config = container.replace('1G', '2T')
    node.write('etc/pve/datacenter.cfg', 'bwlimit: default=1\n')
    assert.is(await node.findObstacles(config, {}, minutes(1)), '')
    node.sh('head -c 300000 /dev/urandom >"$(pvesm path fast:vm-130-disk-0)/data"')
    assert.match(await node.findObstacles(config, {}, minutes(1)), 'would need 4 minutes')
    assert.match(await node.findObstacles(config, onServer, minutes(1)), 'reading it back would need 4 minutes')
  }))

test('a guest that has as many protected backups as its storage allows is refused', () =>
  withBackupNode(async (node) => {
    node.createGuest(vm)
    node.sh(String.raw`printf '\tmax-protected-backups 1\n' >>etc/pve/storage.cfg; vzdump 130 --storage safe`)
    assert.is(await node.findObstacles(vm), '')
    node.sh('cp -r run/backups run/protected')
    assert.match(await node.findObstacles(vm), '"safe" allows 1 protected backup')
  }))

test('a VM is refused if it lacks a file, a disk or a bridge that it needs to start', () =>
  withBackupNode(async (node) => {
    const settings = [
      'ide2: local:iso/a.iso,media=cdrom',
      'hookscript: local:snippets/a.sh',
      'cicustom: user=local:snippets/b.yaml',
      'scsi1: /dev/disk/by-id/ata-a,backup=0',
      'net0: virtio=BC:24:11:00:00:01,bridge=vmbr7',
    ]
    const config = `${vm}ide0: none,media=cdrom\n${settings.join('\n')}\n`
    node.write('bin/ip', '#!/bin/sh\n[ -e "sys/class/net/$4" ]\n', 0o755)
    const keys = (await node.findObstacles(config)).match(/(?<=qm set 130 --delete )\w+/g)
    assert.equal(keys, ['ide2', 'hookscript', 'cicustom', 'scsi1', 'net0'])

    for (const file of ['template/iso/a.iso', 'snippets/a.sh', 'snippets/b.yaml']) node.write(`var/lib/vz/${file}`, '')
    for (const file of ['dev/disk/by-id/ata-a', 'sys/class/net/vmbr7']) node.write(file, '')
    assert.is(await node.findObstacles(config), '')
  }))

test('a VM is refused if its start would take a PCI device from the node or from a running VM', () =>
  withBackupNode(async (node) => {
    node.sh(`mkdir -p proc/self sys/class/net; touch proc/self/mountinfo; cd sys
      for slot in 1 2; do
        device=bus/pci/devices/0000:0$slot:00.0
        mkdir -p $device; echo 0x020000 >$device/class; ln -s groups/$slot $device/iommu_group
      done
      nic=bus/pci/devices/0000:01:00.0/net/eno1
      mkdir -p $nic/device; echo 0x1003 >$nic/flags; ln -s ../../$nic class/net/eno1`)
    assert.match(await node.findObstacles(`${vm}hostpci0: 01:00\n`), /would lose the NIC eno1.*--delete hostpci0/)

    const config = `${vm}hostpci1: 0000:02:00.0,pcie=1\n`
    node.write('etc/pve/nodes/host/qemu-server/131.conf', 'hostpci0: 02:00\n')
    assert.is(await node.findObstacles(config), '')
    node.write('run/guests/131', '')
    assert.match(await node.findObstacles(config), 'VM 131 is using the PCI device 0000:02:00.0')
  }))

test.run()
