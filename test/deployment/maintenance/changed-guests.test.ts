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

test.run()
