/** Snapshots that were made outside Proxmox VE, on each type of storage. backup-gaps.test.ts has those of a ZFS pool. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { findSystemProgram } from '../../tools/system-path.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { withBackupNode, type BackupNode } from './backup-node.ts'

const vmWith = (volume: string) => `name: notes\nscsi0: ${volume},size=1G\n`
const addStorage = (node: BackupNode, ...lines: string[]) =>
  node.write('etc/pve/storage.cfg', `${node.read('etc/pve/storage.cfg')}\n${lines.join('\n\t')}\n`)
const listLacking = async (node: BackupNode, config: string) =>
  /would lack (.*?): /.exec(await node.findObstacles(config))?.[1]?.split(', ')

async function refuseAndDeleteQcow2Snapshot(node: BackupNode): Promise<void> {
  const volume = 'fast:130/vm-130-disk-0.qcow2'
  const config = vmWith(volume)
  const file = node.sh(`pvesm path ${volume}`)
  node.sh(`qemu-img create -q -f qcow2 ${file} 1M`)
  assert.is(await node.findObstacles(config), '')

  node.sh(`qemu-img snapshot -c 'old "one"' ${file}; qemu-img snapshot -c friday ${file}`)
  assert.equal(await listLacking(node, `${config}[friday]\n`), [
    'the snapshot "friday"',
    String.raw`the qcow2 snapshot "old \"one\"" of ${volume}`,
  ])

  const [advice = ''] = /qemu-img snapshot -d [^"]+/.exec(await node.findObstacles(config)) ?? []
  for (const name of [`'old "one"'`, 'friday']) node.sh(advice.replace('SNAPSHOT', name))
  assert.is(await node.findObstacles(config), '')
}

test('a snapshot inside a qcow2 disk is refused until it is deleted as advised', () =>
  withBackupNode(refuseAndDeleteQcow2Snapshot))

const qemuImg = findSystemProgram('qemu-img')
testUnlessSkipped(qemuImg === null ? 'qemu-img not installed' : null, test)(
  'the real qemu-img behaves as its test double, saves a snapshot as advised, and refuses a damaged image',
  () =>
    withBackupNode(async (node) => {
      node.sh(`mkdir -p bin; ln -s ${qemuImg} bin/qemu-img`)
      await refuseAndDeleteQcow2Snapshot(node)

      const volume = 'fast:130/vm-130-disk-0.qcow2'
      node.sh(`qemu-img snapshot -c daily "$(pvesm path ${volume})"`)
      const [advice = ''] = /qemu-img convert [^"]+/.exec(await node.findObstacles(vmWith(volume))) ?? []
      node.sh(`${advice.replace('SNAPSHOT', 'daily').replace(/FILE$/, 'saved')}; qemu-img check saved`)

      node.sh(`echo text >"$(pvesm path ${volume})"`)
      assert.match(await node.findObstacles(vmWith(volume)), /not known whether its final backup would be complete/)
    }),
)

test("RBD snapshots are refused, and are listed with the storage's own connection", () =>
  withBackupNode(async (node) => {
    addStorage(node, 'rbd: own', 'pool vms')
    addStorage(node, 'rbd: far', 'pool vms', 'namespace lab', 'monhost 192.0.2.1:6789 2001:db8::1', 'username pve')
    for (const file of ['ceph.conf', 'priv/ceph/far.keyring']) node.write(`etc/pve/${file}`, '')
    node.write('run/sim/rbd', 'vms/vm-130-disk-0@vzdump\nvms/lab/vm-130-disk-0@daily\nvms/vm-130-disk-1@weekly\n')
    assert.is(await node.findObstacles(vmWith('own:vm-130-disk-0')), '')

    const own = await node.findObstacles(vmWith('own:base-900-disk-0/vm-130-disk-1'))
    assert.match(own, /RBD snapshot own:\S+@weekly.*"rbd -p vms -c \/etc\/pve\/ceph.conf --auth_supported none /)
    const far = await node.findObstacles(vmWith('far:vm-130-disk-0'))
    const login = '--auth_supported cephx -n client.pve --keyring /etc/pve/priv/ceph/far.keyring'
    assert.match(far, 'would lack the RBD snapshot far:vm-130-disk-0@daily:')
    assert.match(far, `"rbd -p vms --namespace lab -m '192.0.2.1:6789,[2001:db8::1]' ${login} snap rm vm-130-disk-0@`)
  }))

test('LVM snapshots are refused, except the thin ones that outlive their origin', () =>
  withBackupNode(async (node) => {
    addStorage(node, 'lvmthin: thin', 'vgname pve', 'thinpool data')
    addStorage(node, 'lvm: thick', 'vgname pve')
    const rows = [
      'vm-130-disk-0:owi-a-tz--::data',
      'independent:Vwi---tz-k:vm-130-disk-0:data',
      'snap_vm-130-disk-0_vzdump:Vri---tz-k:vm-130-disk-0:data',
      'snap_vm-130-disk-0_daily:Vri---tz-k::data',
      'classic:swi-a-s---:vm-130-disk-0:data',
      'vm-130-disk-1:ori-------::',
      'before:swi-a-s---:vm-130-disk-1:',
      'external:Vwi-a-tz--:vm-130-disk-1:data',
      'other:swi-a-s---:vm-131-disk-0:',
    ]
    node.write('run/sim/lvm/pve', `${rows.join('\n')}\n`)
    const named = (...names: string[]) => names.map((name) => `the LVM snapshot pve/${name}`)
    assert.equal(await listLacking(node, vmWith('thin:vm-130-disk-0')), named('snap_vm-130-disk-0_daily', 'classic'))
    assert.equal(await listLacking(node, vmWith('thick:vm-130-disk-1')), named('before', 'external'))
  }))

test('a Btrfs snapshot is refused if it is named after the volume and lies beside it', () =>
  withBackupNode(async (node) => {
    addStorage(node, 'btrfs: tree', 'path /tree')
    node.write('bin/pvesm', '#!/bin/sh\necho "$PWD/tree/130/vm-130-disk-0/disk.raw"\n', 0o755)
    const config = vmWith('tree:130/vm-130-disk-0.raw')
    node.sh('mkdir -p tree/130; cd tree/130; mkdir vm-130-disk-0 vm-130-disk-0.kept vm-130-disk-01@daily')
    assert.is(await node.findObstacles(config), '')

    node.sh('mkdir tree/130/vm-130-disk-0@daily')
    assert.match(await node.findObstacles(config), /would lack the Btrfs snapshot \S+\/130\/vm-130-disk-0@daily:/)
  }))

test('the snapshots of ZFS over iSCSI are listed on its server', () =>
  withBackupNode(async (node) => {
    addStorage(node, 'zfs: san', 'pool vms', 'portal 192.0.2.9')
    node.write('bin/ssh', '#!/bin/sh\necho "$4 $5" >login; shift 5; exec "$@"\n', 0o755)
    node.write('run/sim/zfs', 'vms/vm-130-disk-0@daily\n')
    assert.match(await node.findObstacles(vmWith('san:vm-130-disk-0')), 'vms/vm-130-disk-0@daily: on 192.0.2.9,')
    assert.is(node.read('login'), '/etc/pve/priv/zfs/192.0.2.9_id_rsa root@192.0.2.9\n')
  }))

test.run()
