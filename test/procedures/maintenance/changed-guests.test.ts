/** `maintenance` and `upkeep` when an administrator changes guests or HA between two runs, or during one. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertFailure } from '../../tools/assert-refused.ts'
import { createClusterDouble } from './cluster-double.ts'

type Cluster = ReturnType<typeof createClusterDouble>
type Change = Partial<ReturnType<Cluster['byName']>> | 'destroyed'

function changeGuest({ guests, byName }: Cluster, name: string, change: Change): void {
  if (change === 'destroyed') guests.splice(guests.indexOf(byName(name)), 1)
  else Object.assign(byName(name), change)
}

const describeGuest = (cluster: Cluster, name: string) => cluster.describe().find((line) => line.startsWith(`${name} `))

/** The cluster's commands, with `act` called once, after the first change that contains `text`. */
function actAfter({ request: { commands } }: Cluster, text: string, act: () => void) {
  let hasActed = false
  const run: typeof commands.run = async (host, args) => {
    const result = await commands.run(host, args)
    if (!hasActed && args.join(' ').includes(text)) {
      hasActed = true
      act()
    }
    return result
  }
  return { commands: { ...commands, run } }
}

for (const [name, what, change, expected] of [
  ['gpu', 'has left HA', { hastate: '' }, 'gpu running on pve1'],
  ['gpu', 'is kept stopped by HA', { hastate: 'stopped' }, 'gpu stopped on pve1 stopped'],
  ['gpu', 'was destroyed', 'destroyed', undefined],
  ['gpu', 'was moved, and cannot return', { node: 'pve2' }, 'gpu running on pve2 started'],
  ['dns1', 'was moved', { node: 'pve3' }, 'dns1 running on pve1'],
  ['web', 'has left HA', { hastate: '' }, 'web running on pve1'],
  ['web', 'has left HA and was shut down', { hastate: '', status: 'stopped' }, 'web stopped on pve1'],
  ['cache', 'has joined HA', { hastate: 'started' }, 'cache running on pve1 started'],
  ['cache', 'was destroyed', 'destroyed', undefined],
  ['shop', 'has left HA', { hastate: '' }, 'shop running on pve1'],
  ['shop', 'is kept stopped by HA', { hastate: 'stopped' }, 'shop stopped on pve1 stopped'],
] as const)
  test(`a maintenance ends although ${name} ${what}`, async () => {
    const cluster = createClusterDouble()
    await cluster.run('start')
    changeGuest(cluster, name, change)
    cluster.setup.replicated = []
    const { failure } = await cluster.run('end')
    assert.equal([failure, describeGuest(cluster, name), cluster.state.records.size], [null, expected, 0])
  })

test('any other error of ha-manager keeps the maintenance open', async () => {
  const cluster = createClusterDouble()
  await cluster.run('start')
  const { commands } = cluster.request
  const run: typeof commands.run = (host, args) =>
    args[2] === 'ct:113' ? Promise.resolve({ exit: 255, stdout: 'no quorum!', stderr: '' }) : commands.run(host, args)
  const { failure, state } = await cluster.run('end', { commands: { ...commands, run } })
  assert.match(`${state}: ${failure?.what}`, /^ending: .*no quorum/)
})

test('a drain passes over a guest that was destroyed or moved after the plan', async () => {
  for (const change of ['destroyed', { node: 'pve3' }] as const) {
    const cluster = createClusterDouble()
    const act = () => {
      changeGuest(cluster, 'cache', change)
      cluster.setup.replicated = change === 'destroyed' ? [] : ['cache']
    }
    const { failure, down } = await cluster.run('start', actAfter(cluster, 'enable pve1', act))
    assert.equal(
      [failure, down.includes('cache'), cluster.changes.join().includes('migrate 111')],
      [null, false, false],
    )
  }
})

test('a guest that joins HA during a drain is not shut down, which HA would make permanent', async () => {
  const cluster = createClusterDouble()
  const join = () => changeGuest(cluster, 'dns1', { hastate: 'started' })
  assertFailure((await cluster.run('start', actAfter(cluster, '--vms 130', join))).failure, 'guests-still-running', [
    '101',
  ])
  assert.equal([(await cluster.run('start')).failure, (await cluster.run('end')).failure], [null, null])
  assert.is(describeGuest(cluster, 'dns1'), 'dns1 running on pve1 started')
})

test('the end of a maintenance goes by the state that HA has once the node has booted', async () => {
  const cluster = createClusterDouble()
  await cluster.run('start')
  const endWhile = (before: 'armed' | 'disarmed', after: 'armed' | 'disarmed') => {
    cluster.setup.ha = before
    return cluster.run(
      'end',
      actAfter(cluster, 'mkdir -p quorate-upkeep', () => (cluster.setup.ha = after)),
    )
  }
  assertFailure((await endWhile('armed', 'disarmed')).failure, 'maintenance-blocked', ['disarmed'])
  assert.is((await endWhile('disarmed', 'armed')).failure, null)
})

test('a maintenance does not start if HA was disarmed during its checks', async () => {
  const cluster = createClusterDouble()
  const reportProgress = () => void (cluster.setup.ha = 'disarmed')
  assertFailure((await cluster.run('start', { reportProgress })).failure, 'maintenance-blocked', ['disarmed'])
  assert.equal(cluster.changes, [])
})

/** The double throws if a node reboots under a guest. A reboot does not start idle. */
for (const [name, what, change, expected] of [
  ['idle', 'was started', { status: 'running' }, 'idle running on pve1'],
  ['idle', 'was started by HA', { status: 'running', hastate: 'started' }, 'idle running on pve1 started'],
  ['web', 'has left HA and was migrated to it', { node: 'pve1', hastate: '' }, 'web running on pve1'],
] as const) {
  test(`a resumed update drains the node again if ${name} ${what}`, async () => {
    const cluster = createClusterDouble()
    cluster.setup.stuck.add('cache')
    assert.ok((await cluster.update()).failure)
    cluster.setup.stuck.clear()
    changeGuest(cluster, name, change)
    assert.equal([(await cluster.update()).failure, describeGuest(cluster, name)], [null, expected])
    assert.equal([cluster.changes.includes('pve1 restart'), cluster.state.haMaintenance.size], [true, 0])
  })

  test(`an update drains the node again if ${name} ${what} just before the reboot`, async () => {
    for (const moment of ['enable pve1', '"kernel"']) {
      const cluster = createClusterDouble()
      const { failure } = await cluster.update(actAfter(cluster, moment, () => changeGuest(cluster, name, change)))
      assert.equal(
        [failure, describeGuest(cluster, name), cluster.changes.includes('pve1 restart')],
        [null, expected, true],
        moment,
      )
    }
  })
}

test("a node leaves HA's maintenance mode although its last HA guest has left HA", async () => {
  const cluster = createClusterDouble()
  for (const name of ['gpu', 'shop']) changeGuest(cluster, name, { hastate: '' })
  const leave = () => changeGuest(cluster, 'web', { node: 'pve1', hastate: '' })
  assert.is((await cluster.update(actAfter(cluster, 'enable pve1', leave))).failure, null)
  assert.equal([describeGuest(cluster, 'web'), cluster.state.haMaintenance.size], ['web running on pve1', 0])
})

test('a node is not rebooted while a guest keeps starting, even if the cluster lists it as stopped', async () => {
  const cluster = createClusterDouble()
  const { commands } = cluster.request
  const query: typeof commands.query = (host, args) =>
    args.join(' ') === 'pct status 112'
      ? Promise.resolve({ exit: 0, stdout: 'status: running', stderr: '' })
      : commands.query(host, args)
  const { failure } = await cluster.update({ commands: { ...commands, query } })
  assertFailure(failure, 'guests-still-running', ['keep starting: 112'])
  assert.not.match(cluster.changes.join(), 'pve1 restart')
})

test('a node is not called safe to power off if a guest starts during the last checks', async () => {
  const cluster = createClusterDouble()
  const checkGroupHealth: Cluster['request']['checkGroupHealth'] = (groups) => {
    // Only the last check of the node itself comes after the handover of its router.
    if (groups[0]?.id === 'pve1' && !cluster.state.routers.has('pve1'))
      changeGuest(cluster, 'idle', { status: 'running' })
    return Promise.resolve(null)
  }
  const { failure, state } = await cluster.run('start', { checkGroupHealth })
  assertFailure(failure, 'guests-still-running', ['112'])
  assert.is(state, 'starting')
})

test('a VM that halts after the guests were listed prevents the reboot', async () => {
  const cluster = createClusterDouble()
  const halt = () => changeGuest(cluster, 'cache', { type: 'qemu', status: 'io-error' })
  assertFailure((await cluster.update(actAfter(cluster, 'isCleared', halt))).failure, 'guests-still-running', [
    'io-error',
  ])
  assert.not.match(cluster.changes.join(), /stopall|restart/)
})

test('a guest that joins HA before it is shut down for its storage runs again afterwards', async () => {
  const cluster = createClusterDouble()
  const join = () => changeGuest(cluster, 'app', { hastate: 'started' })
  assertFailure((await cluster.run('start', actAfter(cluster, '--vms 131', join))).failure, 'dependant-not-stopped')
  assert.equal([(await cluster.run('start')).failure, (await cluster.run('end')).failure], [null, null])
  assert.is(describeGuest(cluster, 'app'), 'app running on pve3 started')
})

test('a resumed update stops the dependants of a storage server that has stopped meanwhile', async () => {
  const cluster = createClusterDouble()
  cluster.setup.stuck.add('cache')
  assert.ok((await cluster.update()).failure)
  cluster.setup.stuck.clear()
  changeGuest(cluster, 'nas', { status: 'stopped' })
  assert.equal([(await cluster.update()).failure, describeGuest(cluster, 'app')], [null, 'app running on pve3'])
})

test.run()
