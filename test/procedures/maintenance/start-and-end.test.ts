/** The start and the end of a node's maintenance, on a test double of the cluster. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { analyzeSecondFailures } from '../../../scripts/lib/analysis/second-failures.ts'
import type { MaintenanceAction } from '../../../scripts/lib/procedures/maintenance/run-maintenance.ts'
import { parseMaintenanceRecord } from '../../../scripts/lib/hosts/open-work/records.ts'
import { formatMaintenanceReport } from '../../../scripts/lib/review/text/maintenance-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import { assertFailure, assertRefused } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { createCephUpkeepHosts } from '../upkeep/ceph-hosts.ts'
import { createClusterDouble, maintenanceLab } from './cluster-double.ts'

type Cluster = ReturnType<typeof createClusterDouble>

const initialState = createClusterDouble().describe()
const inMaintenance = [
  'dns1 stopped on pve1',
  'dns2 running on pve2',
  'web running on pve3 started',
  'cache running on pve2',
  'idle stopped on pve1',
  'gpu stopped on pve1 ignored',
  'nas stopped on pve1',
  'app stopped on pve3',
  'shop stopped on pve3 ignored',
  'records: pve1, pve2, pve3',
  'holds: pve1 guests, pve1 keepalived.service',
  'routers: pve2, pve3',
  'haMaintenance: pve1',
]

async function expectState(cluster: Cluster, action: MaintenanceAction, state: readonly string[], note = '') {
  assert.is((await cluster.run(action)).failure, null, note)
  assert.equal(cluster.describe(), state, note)
}

test('start drains a node, which stays drained after a reboot, and end restores exactly the earlier state', async () => {
  const cluster = createClusterDouble()
  await expectState(cluster, 'start', inMaintenance)
  assert.equal(cluster.changes.slice(0, 3), ['pve1 record', 'pve2 record', 'pve3 record'])
  cluster.reboot('pve1')
  const count = cluster.changes.length
  await expectState(cluster, 'start', inMaintenance)
  cluster.setup.off.add('pve1')
  assert.is((await cluster.run('start')).state, 'active')
  assertFailure((await cluster.run('end')).failure, 'host-unreachable', ['pve1'])
  assert.is(cluster.changes.length, count)
  cluster.setup.off.clear()
  cluster.setup.failingReplication.add('app')
  await expectState(cluster, 'end', initialState)
  assert.is(cluster.setup.failingReplication.size, 0)
  assert.equal((await cluster.run('end')).operations, [])
})

test('an interrupted start or end stops only where that leaves no guest shut down, and the next run continues', async () => {
  for (const action of ['start', 'end'] as const) {
    const exits = new Set<number>()
    for (let changes = 0, isEarly = true; isEarly; changes += 3) {
      const cluster = createClusterDouble()
      if (action === 'end') await cluster.run('start')
      const before = cluster.changes.length
      const interruption = {
        get aborted() {
          return cluster.changes.length >= before + changes
        },
      } as AbortSignal
      const { exit, failure } = await cluster.run(action, { interruption })
      isEarly = interruption.aborted
      exits.add(exit)
      if (exit !== 0) assertFailure(failure, 'run-interrupted')
      const stopped = cluster.describe().filter((line) => line.includes(' stopped '))
      if (exit !== 0 && changes > 0) assert.equal(stopped, ['idle stopped on pve1'], `${action} after ${changes}`)
      await expectState(cluster, action, action === 'start' ? inMaintenance : initialState)
    }
    assert.equal([...exits], [4, 0], action)
  }
})

test('the dry run changes nothing, and says what will be down and what a second failure would cost', async () => {
  const cluster = createClusterDouble()
  const outcome = await cluster.run('start', { apply: false, holdAlertsHours: 72 })
  assert.equal([cluster.changes, outcome.down], [[], ['dns1', 'gpu', 'nas', 'app', 'shop']])
  const { lab, rendering } = maintenanceLab
  const secondFailures = analyzeSecondFailures(lab, rendering, renderers, 'pve1', outcome)
  const report = {
    format: 1,
    lab: lab.name,
    node: 'pve1',
    action: 'start',
    apply: false,
    ...outcome,
    secondFailures,
    withoutUps: [],
  } as const
  assertContract('maintenance', report)
  const text = formatMaintenanceReport(report)
  for (const part of [
    /cache +migrate to pve2/,
    'migrates web, shop',
    /^estimated time: about \d+ min, plus the migration of web, shop, cache$/m,
    /if pve2 fails meanwhile: outage of .*corosync/,
    '1970-01-04 00:00 UTC',
  ])
    assert.match(text, part)
  assert.not.match(text, /safe to power off|guest@nas/)
})

test('the analysis of a second failure counts the guests that will be on each node, but not those already down', async () => {
  const cluster = createClusterDouble()
  cluster.setup.replicated.push('nas')
  const { lab, rendering } = maintenanceLab
  const listLostGuests = async (apply: boolean) =>
    analyzeSecondFailures(lab, rendering, renderers, 'pve1', await cluster.run('start', { apply })).map(
      ({ node, outages }) => `${node}: ${outages.flatMap((group) => group.split('guest@')[1] ?? []).join(' ')}`,
    )
  assert.equal(await listLostGuests(false), ['pve2: app cache nas', 'pve3: app'])
  assert.equal(await listLostGuests(true), ['pve2: app cache nas shop', 'pve3: app shop web'])
  cluster.setup.off.add('pve1')
  assert.equal(await listLostGuests(false), ['pve2: app cache nas shop', 'pve3: app shop web'])
})

for (const [killed, next, state] of [
  ['start', 'start', inMaintenance],
  ['start', 'end', initialState],
  ['end', 'end', initialState],
  ['end', 'start', inMaintenance],
] as const)
  test(`${next} succeeds after ${killed} was killed at any point`, async () => {
    for (let writes = 0; ; writes += 1) {
      const cluster = createClusterDouble()
      if (killed === 'end') await cluster.run('start')
      if (!(await cluster.killAfter(writes, () => cluster.run(killed))))
        return assert.ok(writes > 15, `only ${writes} changes`)
      const note = `killed after ${cluster.changes.at(-1)} (${writes})`
      await expectState(cluster, next, state, note)
      await expectState(cluster, 'end', initialState, note)
    }
  })

test('a second maintenance is refused, also while the first node is off', async () => {
  const cluster = createClusterDouble()
  await cluster.run('start')
  assertFailure((await cluster.run('start', { node: 'pve2' })).failure, 'node-in-maintenance', ['pve1'])
  cluster.setup.off.add('pve1')
  assertFailure((await cluster.run('start', { node: 'pve2' })).failure, 'node-in-maintenance', ['pve1'])
})

async function expectRefusal(
  prepare: (cluster: Cluster) => Parameters<Cluster['run']>[1] | void,
  code: Parameters<typeof assertFailure>[1],
  data: string,
) {
  const cluster = createClusterDouble()
  assertFailure((await cluster.run('start', prepare(cluster) ?? {})).failure, code, [data])
  assert.equal(cluster.changes, [])
}

test('a start is refused while HA is disarmed or unknown, or an update is unfinished', async () => {
  for (const ha of ['disarmed', 'disarming', 'unknown'] as const)
    await expectRefusal(({ setup }) => void (setup.ha = ha), 'maintenance-blocked', ha)
  await expectRefusal(({ setup }) => void (setup.facts['pve3'] = { isUpkeepOpen: true }), 'maintenance-blocked', 'pve3')
})

test('a start is refused if a group cannot spare the node, or is unhealthy', async () => {
  await expectRefusal(() => ({ without: ['pve2'] }), 'group-below-minimum', 'corosync')
  await expectRefusal(({ byName }) => void (byName('dns2').status = 'stopped'), 'group-unhealthy', 'dns2')
})

test("a start is refused if it would stop quorate's runner or its route", async () => {
  for (const host of ['pve1', 'cache', 'app'])
    await expectRefusal(() => ({ deployerHosts: [host] }), 'maintenance-blocked', host)
  const { rendering } = maintenanceLab
  const guestOrder = rendering.guestOrder!.map((guest) =>
    guest.name === 'nas' ? { ...guest, role: 'router' as const } : guest,
  )
  const target = { ...rendering, guestOrder }
  await expectRefusal(() => ({ target }), 'maintenance-blocked', 'nas')
  assert.is(
    (await createClusterDouble().run('start', { target, acceptOutage: ['way@nas'], deployerHosts: ['dns2'] })).exit,
    0,
  )
})

test('an HA guest that fits on no other node blocks a start unless its outage is accepted; a non-HA guest is shut down', async () => {
  await expectRefusal(({ byName }) => void (byName('web').maxmem = 2 ** 35), 'maintenance-blocked', 'web')
  const cluster = createClusterDouble()
  cluster.byName('web').maxmem = 2 ** 35
  const { down } = await cluster.run('start', { acceptOutage: ['guest@web'] })
  assert.equal([down.includes('web'), cluster.describe()[2]], [true, 'web stopped on pve1 ignored'])
  await expectState(cluster, 'end', initialState)
  // web and shop use all the spare memory.
  cluster.setup.spareGiB = 1
  cluster.byName('web').maxmem = 2 ** 30
  assert.ok((await cluster.run('start', { apply: false })).down.includes('cache'))
})

test('the node is not reported as safe to power off while a guest keeps running', async () => {
  const cluster = createClusterDouble()
  cluster.setup.stubborn.add('dns1')
  const { failure, state } = await cluster.run('start')
  assertFailure(failure, 'guests-still-running', ['101'])
  assert.match(failure!.next, 'quorate maintenance start pve1 --apply')
  assert.equal(
    [state, parseMaintenanceRecord('pve2', cluster.state.records.get('pve2')!).state],
    ['starting', 'starting'],
  )
})

test('ending a maintenance starts nothing while HA is disarmed or the node is unhealthy', async () => {
  const cluster = createClusterDouble()
  await cluster.run('start')
  cluster.setup.ha = 'disarmed'
  assertFailure((await cluster.run('end')).failure, 'maintenance-blocked', ['disarmed'])
  Object.assign(cluster.setup, { ha: 'armed', busy: 'busy storage: the pool tank is resilvering' })
  assertFailure((await cluster.run('end')).failure, 'upkeep-timeout', ['resilvering'])
  assert.equal(cluster.describe(), inMaintenance)
  cluster.state.routers.delete('pve3')
  assertFailure((await cluster.run('end', { acceptOutage: ['pve1'] })).failure, 'group-unhealthy', ['keepalived'])
  assert.is(cluster.byName('nas').status, 'stopped')
  assert.is((await cluster.run('end', { acceptOutage: ['pve1', 'keepalived.services'] })).failure, null)
})

test('ending a maintenance keeps a router stopped, and HA maintenance mode on, if they were so before', async () => {
  const cluster = createClusterDouble()
  for (const name of ['web', 'gpu', 'shop']) cluster.byName(name).node = 'pve3'
  cluster.state.haMaintenance.add('pve1')
  cluster.state.routers.delete('pve1')
  const before = cluster.describe()
  assert.is((await cluster.run('start')).failure, null)
  assert.is((await cluster.run('end', { acceptOutage: ['keepalived.services'] })).failure, null)
  assert.equal(cluster.describe(), before)
})

test('no guest migrates to an older major version, either at the start or at the end', async () => {
  const newer = createClusterDouble()
  await newer.run('start', { releases: { pve1: 13, pve2: 12, pve3: 12 } })
  assert.equal(
    ['web', 'cache'].map((name) => [newer.byName(name).node, newer.byName(name).status].join()),
    ['pve1,stopped', 'pve1,stopped'],
  )
  const older = createClusterDouble()
  const releases = { pve1: 12, pve2: 13, pve3: 13 }
  await older.run('start', { releases })
  assertFailure((await older.run('end', { releases })).failure, 'maintenance-blocked', ['110'])
  await older.run('end', { releases: { ...releases, pve3: 12 } })
  assert.equal([older.byName('web').node, older.byName('cache').node], ['pve1', 'pve2'])
})

test('a maintenance record that only another node has is ignored, and end only removes it', async () => {
  const cluster = createClusterDouble()
  await cluster.run('start')
  const copy = cluster.state.records.get('pve3')!
  await cluster.run('end')
  cluster.state.records.set('pve3', copy)
  assert.is((await cluster.run('start', { node: 'pve2', apply: false })).failure, null)
  assert.equal(
    (await cluster.run('end')).operations.map(({ kind }) => kind),
    ['forget-maintenance'],
  )
  assert.equal(cluster.describe(), initialState)
})

test('a damaged maintenance record is an error', async () => {
  const cluster = createClusterDouble()
  await cluster.run('start')
  const text = cluster.state.records.get('pve1')!
  for (const damaged of ['', '{}', text.replace('keepalived', '../x'), text.replace('active', 'other')])
    await assertRefused(() => parseMaintenanceRecord('pve1', damaged), 'malformed-reply', [
      '/var/lib/quorate/maintenance',
    ])
})

test("noout is set on the node's OSDs once Ceph can spare them, and end removes only those flags", () =>
  useAndClose(Promise.resolve(createCephUpkeepHosts({})), async (hosts) => {
    const cluster = createClusterDouble()
    const own = cluster.request.commands
    const run = async (action: MaintenanceAction) =>
      await cluster.run(action, {
        ...(await hosts.detect()),
        commands: {
          ...own,
          run: (host, args) => (args[4] === 'change_noout' ? hosts.cephCommands : own).run(host, args),
        },
      })
    hosts.ceph.setNoout('osd.0')
    hosts.execute('pve2', ['systemctl', 'stop', 'ceph-osd@2.service'])
    assertFailure((await run('start')).failure, 'ceph-not-ready')
    assert.equal(cluster.changes, [])
    hosts.execute('pve2', ['systemctl', 'start', 'ceph-osd@2.service'])
    await hosts.clock.sleep(600_000)
    assert.is((await run('start')).failure, null)
    assert.equal(hosts.ceph.listNoout(), ['osd.0', 'osd.1'])
    assert.is((await run('end')).failure, null)
    assert.equal(hosts.ceph.listNoout(), ['osd.0'])
  }))

test.run()
