/** `maintenance` and `upkeep` with a storage server. The test double throws if nas stops or moves under its clients. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertFailure } from '../../tools/assert-refused.ts'
import { createClusterDouble, maintenanceLab, managedTarget } from './cluster-double.ts'

type Cluster = ReturnType<typeof createClusterDouble>

const setUps = {
  'that cannot migrate': () => {},
  'with a replica': ({ setup }: Cluster) => void setup.replicated.push('nas'),
  'under HA': ({ setup, byName }: Cluster) => {
    byName('nas').hastate = 'started'
    setup.files['ha/resources.cfg'] = 'ct: 120\n'
    setup.files['ha/rules.cfg'] = 'node-affinity: near\n\tnodes pve1:3,pve2:1,pve3:2\n\tresources ct:120\n'
  },
  'that needs a reboot itself': ({ setup }: Cluster) => void (setup.needsReboot = 'nas'),
}

function createCluster(server: keyof typeof setUps): Cluster {
  const cluster = createClusterDouble()
  setUps[server](cluster)
  return cluster
}

const describeChain = (cluster: Cluster) => cluster.describe().filter((line) => /^(?:nas|app|shop) /.test(line))
const clients = ['app running on pve3', 'shop running on pve3 started']

for (const [server, line] of [
  ['with a replica', 'nas running on pve2'],
  ['under HA', 'nas running on pve3 started'],
] as const)
  test(`the clients of a storage container ${server} are down only while it migrates, also after a killed run`, async () => {
    const initialState = createCluster(server).describe()
    for (const killed of ['start', 'end'] as const)
      for (const next of ['start', 'end'] as const)
        for (let writes = 0, isKilled = true; isKilled; writes += 1) {
          const cluster = createCluster(server)
          if (killed === 'end') await cluster.run('start')
          isKilled = await cluster.killAfter(writes, () => cluster.run(killed))
          const note = `${next} after ${killed} was killed after ${cluster.changes.at(-1)} (${writes})`
          if (next === 'start') {
            const { failure, down } = await cluster.run('start')
            assert.equal([failure, down, describeChain(cluster)], [null, ['dns1', 'gpu'], [line, ...clients]], note)
          }
          assert.equal([(await cluster.run('end')).failure, cluster.describe()], [null, initialState], note)
        }
  })

test('dry runs name the clients that stop for a storage container; a storage VM migrates without stopping them', async () => {
  const findTitle = async (cluster: Cluster, action: 'start' | 'end') =>
    (await cluster.run(action, { apply: false })).operations.find(({ subject }) => subject === 'nas')!.title
  const cluster = createCluster('with a replica')
  assert.match(await findTitle(cluster, 'start'), /^migrate to pve2.* shut down meanwhile: app, shop$/)
  const { hosts } = await cluster.update({ apply: false })
  assert.match(hosts.find(({ host }) => host === 'pve1')!.notes.join(), 'shut down meanwhile: app, shop')
  assert.equal(cluster.changes, [])
  await cluster.run('start')
  assert.match(await findTitle(cluster, 'end'), /^migrate back.* shut down meanwhile: app, shop$/)

  const withVm = createCluster('with a replica')
  withVm.byName('nas').type = 'qemu'
  assert.is(await findTitle(withVm, 'start'), 'migrate to pve2')
  assert.is((await withVm.run('start')).failure, null)
  assert.not.match(withVm.changes.join(), /--vms 13/)
})

test('the clients of a storage server start again if its migration fails', async () => {
  const cluster = createCluster('with a replica')
  cluster.setup.stuck.add('nas')
  assert.match((await cluster.run('start')).failure!.what, 'migration aborted')
  assert.equal(describeChain(cluster), ['nas running on pve1', ...clients])
})

test('a storage server is not migrated if quorate runs on one of its clients', async () => {
  const cluster = createCluster('with a replica')
  assertFailure((await cluster.run('start', { deployerHosts: ['app'] })).failure, 'maintenance-blocked', ['app'])
  await cluster.run('start')
  assertFailure((await cluster.run('end', { deployerHosts: ['app'] })).failure, 'maintenance-blocked', ['app'])
  assert.is((await cluster.run('end', { deployerHosts: ['pve1'] })).failure, null)
})

test('the maintenance of a node without Proxmox VE stops the clients of its storage', async () => {
  const cluster = createClusterDouble()
  const { hosts } = maintenanceLab.lab
  const lab = { ...maintenanceLab.lab, hosts: { ...hosts, pve1: { ...hosts['pve1']!, platform: 'debian' as const } } }
  assert.is((await cluster.run('start', { lab })).failure, null)
  assert.equal(describeChain(cluster).slice(1), ['app stopped on pve3', 'shop stopped on pve1 ignored'])
  assert.is((await cluster.run('end', { lab })).failure, null)
  assert.equal(cluster.describe(), createClusterDouble().describe())
})

for (const server of Object.keys(setUps) as (keyof typeof setUps)[])
  test(`upkeep stops the clients of a storage server ${server}, and a second run finishes after a kill`, async () => {
    const initialState = createCluster(server).describe()
    for (let writes = 0, isKilled = true; isKilled; writes += 1) {
      const cluster = createCluster(server)
      isKilled = await cluster.killAfter(writes, () => cluster.update())
      const note = `killed after ${cluster.changes.at(-1)} (${writes})`
      assert.equal([(await cluster.update()).failure, cluster.describe()], [null, initialState], note)
      assert.ok(cluster.changes.includes(`${cluster.setup.needsReboot} restart`), note)
    }
  })

test('upkeep postpones a reboot that would stop quorate itself, or a client with "restart: false"', async () => {
  const guests = { ...managedTarget.guests, app: { ...managedTarget.guests!['app']!, keepsRunning: true as const } }
  for (const [server, more, reason] of [
    ['that cannot migrate', { deployerHosts: ['app'] }, 'app would lose a storage'],
    ['that needs a reboot itself', { deployerHosts: ['app'] }, 'app would lose a storage'],
    ['that needs a reboot itself', { target: { ...managedTarget, guests } }, 'app needs its storage'],
  ] as const) {
    const cluster = createCluster(server)
    const { hosts } = await cluster.update(more)
    assert.match(hosts.find(({ host }) => host === cluster.setup.needsReboot)!.notes.join(), reason)
    assert.not.match(cluster.changes.join(), /restart|stopall/)
  }
})

test.run()
