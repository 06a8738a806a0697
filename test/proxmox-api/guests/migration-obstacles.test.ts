import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseGuestConfig } from '../../../renderers/shared/formats/parse-guest-config.ts'
import type { GuestSummary } from '../../../scripts/lib/proxmox/guests.ts'
import {
  findMigrationObstacles,
  type MigrationFacts,
} from '../../../scripts/lib/proxmox/guests/mobility/migration-obstacles.ts'

const guest: GuestSummary = {
  vmid: 110,
  type: 'lxc',
  node: 'pve1',
  isRunning: true,
  memoryBytes: 2 ** 30,
  ha: '',
  lock: '',
  tags: [],
}
const storage = (id: string, type: string) => ({
  id,
  type,
  content: [],
  isActive: true,
  isShared: type === 'rbd',
  freeBytes: 2 ** 34,
  totalBytes: 2 ** 35,
})
const target = {
  name: 'pve2',
  storages: [storage('tank', 'zfspool'), storage('thin', 'lvmthin'), storage('local', 'dir'), storage('ceph', 'rbd')],
  bridges: ['vmbr0'],
  spareMemoryBytes: 2 ** 31,
}
const job = {
  id: '110-0',
  vmid: 110,
  target: 'pve2',
  isDisabled: false,
  isBeingRemoved: false,
  isRunning: false,
  isFailing: false,
  hasReplica: true,
}
const withLines = (lines: string) => ({
  config: parseGuestConfig(`rootfs: tank:subvol-110-disk-0,size=8G\nnet0: name=eth0,bridge=vmbr0\n${lines}\n`),
})

function assertObstacles(cases: readonly (readonly [Partial<MigrationFacts>, RegExp])[]): void {
  for (const [more, expected] of cases) {
    const found = findMigrationObstacles({ guest, ...withLines(''), files: new Map(), jobs: [], target, ...more })
    assert.match(found.map(({ kind, what }) => `${kind}: ${what}`).join('; '), expected)
  }
}

test('each obstacle to a migration is found, without false positives', () => {
  const files = new Map([['ha/rules.cfg', 'node-affinity: near\n\tresources ct:110\n\tnodes pve1:2,pve2:1\n']])
  assertObstacles([
    [{}, /^$/],
    [{ guest: { ...guest, lock: 'backup' } }, /^lock: it is locked/],
    [{ guest: { ...guest, isRunning: false, hasUnknownStatus: true } }, /^status: .* pct status 110\)$/],
    [{ target: { ...target, spareMemoryBytes: Number.NaN } }, /^memory: pve2 does not have 1024 MiB/],
    [{ target: { ...target, bridges: [] } }, /^bridge: pve2 has no bridge vmbr0$/],
    [{ target: { ...target, storages: [] } }, /^storage: the storage tank is not active on pve2$/],
    [withLines('mp0: tank:subvol-111-disk-1,mp=/srv,size=1G'), /^device: .* belongs to guest 111$/],
    [withLines('mp0: ceph:vm-111-disk-1,mp=/srv,size=1G'), /^$/],
    [withLines('mp0: tank:subvol-110-disk-1,mp=/srv,size=9G'), /^space: .* does not have 17 GiB free$/],
    [{ ...withLines('mp0: tank:subvol-110-disk-1,mp=/srv,size=9G'), jobs: [job] }, /^$/],
    [withLines('mp0: /media,mp=/media\ndev0: /dev/dri/card0\nserial0: socket'), /^device: .*\(mp0, dev0\)$/],
    [withLines('hostpci0: mapping=gpu'), /^device: it has mapped devices \(hostpci0\)[^;]*$/],
    [{ ...withLines('hostpci0: mapping=gpu'), guest: { ...guest, isRunning: false } }, /^$/],
    [withLines('lxc.mount.entry: /dev/dri dev/dri none bind'), /\(lxc.mount.entry\)$/],
    [withLines('lxc.mount.entry: /dev/net/tun dev/net/tun none bind'), /^$/],
    [withLines('ide2: local:iso/a.iso,media=cdrom'), /^device: it has an ISO/],
    [{ processorDifference: 'pve2 lacks avx' }, /^processor: it has "cpu: host" and pve2 lacks avx/],
    [{ conflictingRules: ['dns'] }, /^anti-affinity: the rule "dns" keeps it apart/],
    [{ jobs: [{ ...job, hasReplica: false }] }, /^replication: .*110-0 is not healthy$/],
    [{ lacksBandwidthLimit: true }, /^bandwidth: HA would migrate it at full speed/],
    [{ guest: { ...guest, ha: 'started' }, files }, /^ha-rule: the HA rule "near"[^;]*$/],
  ])
})

test('a snapshot is an obstacle unless Proxmox VE can copy it, or it is on shared storage', () => {
  const vm = { ...guest, type: 'qemu' } as const
  const stoppedVm = { ...vm, isRunning: false }
  const snapshot = (line: string) => withLines(`\n[before-update]\n${line}`)
  const chains = new Map([['storage.cfg', 'dir: local\n\tsnapshot-as-volume-chain 1\n']])
  assertObstacles([
    [
      snapshot('rootfs: thin:vm-110-disk-0'),
      /^snapshot: Proxmox VE cannot migrate its snapshot "before-update" on thin$/,
    ],
    [snapshot('rootfs: tank:subvol-110-disk-0'), /^$/],
    [snapshot('rootfs: ceph:vm-110-disk-0'), /^$/],
    [withLines('\n[pve:pending]\nmp0: thin:vm-110-disk-1'), /^$/],
    [{ ...snapshot('scsi0: thin:vm-110-disk-0'), guest: stoppedVm }, /^snapshot: .* on thin$/],
    [{ ...snapshot('scsi0: local:110/vm-110-disk-0.qcow2'), guest: stoppedVm }, /^$/],
    [
      { ...snapshot('scsi0: local:110/vm-110-disk-0.qcow2'), guest: stoppedVm, files: chains },
      /^snapshot: .* on local$/,
    ],
    [{ ...snapshot('scsi0: tank:vm-110-disk-0'), guest: vm }, /^snapshot: .* only while it is shut down$/],
    [
      { ...snapshot('scsi0: tank:vm-110-disk-0\nide2: thin:vm-110-cloudinit,media=cdrom'), guest: vm, jobs: [job] },
      /^$/,
    ],
  ])
})

test.run()
