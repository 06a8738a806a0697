/** Devices that must not be passed through, in a made-up sysfs tree. zpool and pvs are test doubles. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { GuestPassthrough } from '../../../renderers/renderer.ts'
import type { HostCommandRunner } from '../../../scripts/lib/hosts/command-runner.ts'
import {
  queryNodeDevices,
  findPassthroughProblems,
  findNodeDiskProblems,
} from '../../../scripts/lib/proxmox/guests/passthrough/node-devices.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { startTestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { createTempFolder } from '../../tools/folders.ts'

function createSysfsWriter(root: string) {
  const prepare = (path: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    return join(root, path)
  }
  const write = (path: string, text: string) => writeFileSync(prepare(path), `${text}\n`, { mode: 0o755 })
  const link = (path: string, target: string) => symlinkSync(join(root, target), prepare(path))
  const device = (list: string, path: string, files: Readonly<Record<string, string>>) => {
    for (const [name, text] of Object.entries(files)) write(`${path}/${name}`, text)
    link(`sys/${list}/${basename(path)}`, path)
    return path
  }
  let disks = 0
  write('proc/self/mountinfo', '')
  return {
    write,
    link,
    pci(address: string, group: number | null, type = '0x020000', parent = 'sys/devices/pci0000:00') {
      const path = device('bus/pci/devices', `${parent}/0000:${address}`, { class: type })
      if (group !== null) link(`${path}/iommu_group`, `sys/kernel/iommu_groups/${group}`)
      return path
    },
    usb: (parent: string, port: string, idProduct: string) =>
      device('bus/usb/devices', `${parent}/usb1/${port}`, { idVendor: '1234', idProduct }),
    nic(parent: string, name: string, flags = '0x1002') {
      link(`${parent}/net/${name}/device`, parent)
      return device('class/net', `${parent}/net/${name}`, { flags })
    },
    disk: (parent: string, name: string) => device('class/block', `${parent}/${name}`, { dev: `8:${(disks += 1)}` }),
  }
}

function writeNode(root: string): void {
  const { write, link, pci, usb, nic, disk } = createSysfsWriter(root)
  link(`${nic(pci('01:00.0', 1), 'eno1')}/master`, 'sys/devices/virtual/net/vmbr0')
  pci('01:00.1', 1)
  link(`${nic(pci('02:00.0', 2), 'eno2')}/upper_eno2.20`, 'sys/devices/virtual/net/eno2.20')
  nic(pci('03:00.0', 3), 'eno3', '0x1003')
  nic(pci('04:00.0', 4), 'unused')
  disk(disk(pci('05:00.0', 5), 'sda'), 'sda1')
  disk(pci('06:00.0', 6), 'sdb')
  write(`${disk(pci('07:00.0', 7), 'sdc')}/holders/md0`, '')
  disk(disk(pci('08:00.0', 8), 'sdd'), 'sdd3')
  disk(pci('09:00.0', 9), 'sde')
  disk(pci('0a:00.0', 10), 'sdf')
  const subsystem = 'sys/devices/virtual/nvme-subsystem/nvme-subsys0'
  write(`${pci('0b:00.0', 11)}/nvme/nvme0/dev`, '')
  link(`${subsystem}/nvme0`, 'sys/devices/pci0000:00/0000:0b:00.0/nvme/nvme0')
  disk(subsystem, 'nvme0n1')
  const controller = pci('0c:00.0', 12)
  nic(usb(controller, '1-1', '0001'), 'enx0', '0x1003')
  disk(usb(controller, '1-2', '0002'), 'sdg')
  usb(controller, '1-3', '0003')
  const bridge = pci('00:1c.0', 13, '0x060400')
  pci('0d:00.0', 13, '0x030000', bridge)
  nic(pci('0e:00.0', 14, '0x020000', bridge), 'eno4', '0x1003')
  pci('0f:00.0', null)
  const mounts = ['sda1', 'nvme0n1', 'sdg'].map((name) => `20 1 0:30 / /${name} rw - btrfs /dev/${name} rw`)
  write('proc/self/mountinfo', mounts.join('\n'))
  write('proc/swaps', 'Filename Type\n/dev/sdb partition')
  link('dev/disk/by-id/ata-one-part3', 'dev/sdd3')
  disk('sys/devices/other', 'sdh')
  disk(disk('sys/devices/other', 'sdi'), 'sdi1')
  for (const letter of 'abcdefhi')
    for (const bus of ['ata', 'wwn']) link(`dev/disk/by-id/${bus}-${letter}`, `dev/sd${letter}`)
  write('var/lib/ceph/osd/ceph-0/type', 'bluestore')
  symlinkSync('/dev/sdh', join(root, 'var/lib/ceph/osd/ceph-0/block'))
  write('etc/hostname', 'pve1')
  write('etc/pve/nodes/pve1/qemu-server/500.conf', 'scsi1: /dev/disk/by-id/wwn-e,size=1G')
  write('etc/pve/nodes/pve1/lxc/501.conf', 'mp0: /dev/sdi1,mp=/data')
  write('etc/pve/nodes/pve2/qemu-server/502.conf', 'scsi1: /dev/sdf')
  write('sys/module/zfs/version', '')
  write('bin/zpool', String.raw`#!/bin/sh${'\n'}printf '\trpool ONLINE\n\t  /dev/disk/by-id/ata-one-part3 ONLINE\n'`)
  write('bin/pvs', String.raw`#!/bin/sh${'\n'}printf '  /dev/sde data\n  /dev/sdf\n'`)
  write(
    'etc/pve/mapping/pci.cfg',
    'gpu\n\tmap id=1:1,node=pve1,path=0000:0d:00.0\n\tmap id=1:1,node=pve2,path=0000:01:00.0\n\nnic\n\tmap id=1:1,node=pve1,path=0000:04:00.0;0000:01:00.1\n',
  )
  write('etc/pve/mapping/usb.cfg', 'stick\n\tmap id=1234:0002,node=pve1\n')
}

function queryDevices() {
  const root = createTempFolder()
  writeNode(root)
  const env = { QUORATE_ROOT: root, PATH: `${root}/bin:/usr/bin:/bin` }
  const query: HostCommandRunner['query'] = (_node, [program = '', ...args]) => {
    const { status, stdout, stderr } = spawnSync(program, args, { env, encoding: 'utf8' })
    return Promise.resolve({ exit: status ?? 1, stdout, stderr })
  }
  return queryNodeDevices({ query, run: query }, 'pve1')
}

test('a whole disk is refused if the node uses any part of it, or another guest has it', async () => {
  const devices = await queryDevices()
  const guest = (vmid: number, name: string) => ({
    vmid,
    nodes: [],
    pci: [],
    usb: [],
    disks: { scsi1: `/dev/disk/by-id/${name}` },
  })
  const find = (...guests: GuestPassthrough[]) =>
    findNodeDiskProblems(guests[0]!, guests, devices)
      .map(({ what }) => what)
      .join()
  const expected = {
    a: /sda1 is mounted/,
    b: /swap/,
    c: /md0/,
    d: /ZFS/,
    e: /guest 500/,
    f: /^$/,
    h: /Ceph/,
    i: /guest 501/,
    z: /no physical disk/,
  }
  for (const [letter, pattern] of Object.entries(expected)) assert.match(find(guest(110, `ata-${letter}`)), pattern)
  assert.is(find(guest(500, 'ata-e')), '', "the volume group is the VM's own")
  assert.match(find(guest(110, 'ata-f'), guest(111, 'wwn-f')), 'guest 111')
})

test('a device is refused if and only if the node would lose a NIC or disk, or cannot pass it through', async () => {
  const devices = await queryDevices()
  const at = (address: string) => ({ pci: [{ address }] })
  const cases: readonly (readonly [Partial<GuestPassthrough>, RegExp])[] = [
    [at('01:00.1'), /group 1, .* NIC eno1 .* a port of vmbr0$/],
    [at('0000:02:00'), /eno2 .* the parent of eno2.20$/],
    [at('03:00.0'), /eno3 .* up$/],
    [at('04:00.0'), /^$/],
    [at('05:00.0'), /sda1 .* mounted$/],
    [at('06:00.0'), /sdb .* swap$/],
    [at('07:00.0'), /sdc .* part of md0$/],
    [at('08:00.0'), /sdd3 .* ZFS pool$/],
    [at('09:00.0'), /sde .* LVM volume group$/],
    [at('0a:00.0'), /^$/],
    [at('0b:00.0'), /nvme0n1 .* mounted$/],
    [at('0c:00.0'), /enx0 .* sdg /],
    [at('0d:00.0'), /^$/],
    [at('0f:00.0'), /^the IOMMU is off/],
    [at('10:00.0'), /^there is no PCI device/],
    [{ pci: [{ address: '01:00.1', mdev: 'half' }] }, /^$/],
    [{ pci: [{ mapping: 'gpu' }] }, /^$/],
    [{ pci: [{ mapping: 'nic' }] }, /NIC eno1/],
    [{ pci: [{ mapping: 'none' }] }, /has no device on this node$/],
    [{ usb: [{ id: '1234:0001' }] }, /NIC enx0/],
    [{ usb: [{ port: '1-2' }] }, /disk sdg/],
    [{ usb: [{ mapping: 'stick' }] }, /disk sdg/],
    [{ usb: [{ port: '1-3' }, { id: 'dead:beef' }] }, /^$/],
  ]
  for (const [wanted, expected] of cases) {
    const problems = findPassthroughProblems({ pci: [], usb: [], ...wanted }, devices, true)
    assert.match(problems.map(({ what }) => what).join('; '), expected, JSON.stringify([wanted, problems]))
  }
})

test('a deployment is refused before its first step if a new VM would take the NIC of its node', () => {
  const target = renderGuestLab({
    'guests/wiki.yaml':
      'type: vm\nvmid: 110\nnode: pve1\naddresses: { public: 192.0.2.110 }\ncreate: { image: "local:import/a.qcow2", pci: [{ address: "01:00.1" }] }\n',
  })
  return useAndClose(
    startTestBench(target, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }),
    async (bench) => {
      const { pci, nic } = createSysfsWriter(bench.lab.folder('pve1'))
      nic(pci('01:00.0', 1), 'uplink', '0x1003')
      pci('01:00.1', 1)
      const { failure, steps } = await bench.deploy(target)
      assertFailure(failure, 'passthrough-unsafe', ['wiki', 'pve1', 'uplink'])
      assert.equal(steps, [])
    },
  )
})

test.run()
