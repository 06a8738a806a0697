/** `maintenance` and `upkeep` with VMs that are neither running nor stopped, and with disks on shared storage. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { toGuestState } from '../../../scripts/lib/proxmox/guests/other-guest-status.ts'
import { listClusterGuests } from '../../../scripts/lib/proxmox/guests.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { createClusterDouble, createFakeUpkeepHosts } from './cluster-double.ts'

function createCluster(name: string, status: string) {
  const cluster = createClusterDouble()
  Object.assign(cluster.byName(name), { type: 'qemu', status })
  return cluster
}

test('only "stopped" is stopped, and an unknown value spoils no other guest', async () => {
  const rows = ['running', 'stopped', 'paused', 'something-new', 'unknown', undefined].map((status, index) => ({
    vmid: 100 + index,
    type: 'qemu',
    node: 'n1',
    status,
  }))
  const stdout = JSON.stringify([...rows, { vmid: 200, type: 'openvz', node: 'n1' }])
  const guests = await listClusterGuests({ query: () => Promise.resolve({ exit: 0, stdout, stderr: '' }) }, 'n1')
  assert.equal(
    guests.map((guest) => Object.values(toGuestState(guest)).join(' ')),
    ['running', 'stopped', 'running paused', 'running something-new', 'unknown', 'unknown'],
  )
})

test('a paused or sleeping VM is resumed before its shutdown, and runs again afterwards', async () => {
  for (const status of ['paused', 'suspended', 'prelaunch'])
    for (const [name, vmid] of [
      ['idle', 112],
      ['app', 130],
    ] as const) {
      const [maintained, updated] = [createCluster(name, status), createCluster(name, status)]
      const { failure, down } = await maintained.run('start')
      assert.equal([failure, down.includes(name), maintained.byName(name).status], [null, true, 'stopped'])
      assert.equal([(await maintained.run('end')).failure, (await updated.update()).failure], [null, null])
      for (const { changes, byName } of [maintained, updated])
        assert.equal([changes.join().includes(`qm resume ${vmid}`), byName(name).status], [true, 'running'])
    }
  const { operations } = await createCluster('idle', 'paused').run('start', { apply: false })
  assert.match(operations.find(({ kind }) => kind === 'shut-down-guests')!.title, /idle.*; quorate resumes idle first$/)
})

test('a paused VM that can migrate does so, and stays paused', async () => {
  const cluster = createCluster('cache', 'paused')
  assert.is((await cluster.run('start')).failure, null)
  assert.ok(cluster.describe().includes('cache paused on pve2'))
  assert.is((await cluster.run('end')).failure, null)
  assert.ok(cluster.describe().includes('cache paused on pve1'))
})

test('a VM in any other state keeps its node from going down, and no other node', async () => {
  for (const status of ['io-error', 'guest-panicked', 'something-new']) {
    const cluster = createCluster('cache', status)
    for (const { failure } of [await cluster.run('start'), await cluster.update()])
      assertFailure(failure, 'guests-still-running', [`VM 111 on pve1 (${status})`])
    assert.not.match(cluster.changes.join(), /ha-manager|stopall|migrate|restart|record/)
    const { operations, alertsHeldUntil } = await cluster.run('start', { apply: false })
    assert.equal([operations, alertsHeldUntil], [[], null])
    cluster.setup.needsReboot = 'pve2'
    assert.is((await cluster.update()).failure, null)
    assertFailure((await createCluster('app', status).run('start')).failure, 'dependant-not-stopped', [status])
  }
})

test('a halted VM does not hold up an update that needs no reboot', async () => {
  const { guests, hosts, run } = createFakeUpkeepHosts({ curl: '2' })
  Object.assign(
    guests.find(({ vmid }) => vmid === 111)!,
    { type: 'qemu', status: 'io-error' },
  )
  assert.equal([(await run()).failure, hosts['pve1']!.has['curl']], [null, '2'])
})

test('a VM that halts while the packages are installed prevents the reboot', async () => {
  const cluster = createCluster('cache', 'running')
  const reportProgress = () => void (cluster.byName('cache').status = 'io-error')
  assertFailure((await cluster.update({ reportProgress })).failure, 'guests-still-running', ['io-error'])
  assert.not.match(cluster.changes.join(), /stopall|restart/)
})

test('a guest migrates if all its disks are on a shared storage that stays available', async () => {
  const findNode = async (
    config: string,
    prepare: (cluster: ReturnType<typeof createCluster>) => unknown = () => {},
  ) => {
    const cluster = createCluster('idle', 'running')
    cluster.setup.files['storage.cfg'] = 'nfs: outside\n\tserver 192.0.2.5\n\nnfs: share\n\tserver 10.0.1.70\n'
    cluster.setup.files['nodes/pve1/qemu-server/112.conf'] = config
    prepare(cluster)
    assert.is((await cluster.run('start', { target: await cluster.readLiveTarget() })).failure, null)
    return cluster.describe().find((line) => line.startsWith('idle'))
  }
  const [outside, onNas] = ['scsi0: outside:112/vm-112-disk-0.raw\n', 'scsi0: share:112/vm-112-disk-0.raw\n']
  assert.is(await findNode(`${outside}ide2: local:112/vm-112-cloudinit.qcow2,media=cdrom\n`), 'idle running on pve2')
  assert.is(await findNode(`${outside}scsi1: local:112/vm-112-disk-1.raw\n`), 'idle stopped on pve1')
  assert.is(await findNode(onNas), 'idle stopped on pve1')
  assert.is(await findNode(onNas, ({ setup }) => setup.replicated.push('nas')), 'idle running on pve2')
})

test('upkeep stops a guest on another node whose disk was moved to the share', async () => {
  const cluster = createClusterDouble()
  cluster.setup.files['nodes/pve2/lxc/102.conf'] = 'rootfs: share:102/vm-102-disk-0.raw\n'
  assert.is((await cluster.update({ acceptOutage: ['dnsmasq'] })).failure, null)
  assert.match(cluster.changes.join(), /stopall --force-stop 0 --vms 102,.*pve1 restart,.*pct start 102/)
})

test('a run state that the list still has from a backup or a migration does not count', async () => {
  // vzdump starts a stopped VM, and keeps it in "prelaunch".
  const [maintained, updated] = [createCluster('idle', 'stopped'), createCluster('idle', 'stopped')]
  for (const { setup } of [maintained, updated]) setup.listedAs = { idle: 'prelaunch' }
  const outcomes = [await maintained.run('start'), await maintained.run('end'), await updated.update()]
  assert.equal(
    outcomes.map(({ failure }) => failure),
    [null, null, null],
  )
  assert.equal([maintained.byName('idle').status, updated.byName('idle').status], ['stopped', 'stopped'])
  const arrived = createCluster('idle', 'running')
  arrived.setup.listedAs = { idle: 'inmigrate' }
  assert.is((await arrived.run('start')).failure, null)
})

test('a guest with a replica stays on its node if a guest there uses its local volume', async () => {
  const findNode = async (userNode: string) => {
    const cluster = createClusterDouble()
    cluster.setup.files[`nodes/${userNode}/lxc/900.conf`] = 'mp0: local:subvol-111-disk-1,mp=/data\n'
    assert.is((await cluster.run('start')).failure, null)
    return cluster.describe().find((line) => line.startsWith('cache'))
  }
  assert.equal([await findNode('pve1'), await findNode('pve2')], ['cache stopped on pve1', 'cache running on pve2'])
})

test('the advice after a failed update keeps --only', async () => {
  const { update } = createClusterDouble()
  const { failure } = await update({ checkGroupHealth: () => Promise.resolve('dns2 is down') })
  assert.match(failure!.next, '"quorate upkeep --only pve1 --apply"')
})

test.run()
