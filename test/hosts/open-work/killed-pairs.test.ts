/**
 * Kills a command, runs another, and then follows the list of open work. No guest may run on a node that is called safe to
 * power off or that reboots, and the list must lead back to where the guests were. QUORATE_EVERY_CASE=1 tries all pairs.
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { sampleCases } from '../../tools/cases.ts'
import { createWatchedCluster, type WatchedCluster } from './watched-cluster.ts'

/** nas runs on pve1. Its clients are shop on pve1, and app on pve3. */
const servers = {
  'that cannot migrate': () => {},
  'with a replica': ({ setup }: WatchedCluster) => void setup.replicated.push('nas'),
  'that migrates live': ({ setup, byName }: WatchedCluster) => {
    setup.replicated.push('nas')
    byName('nas').type = 'qemu'
  },
  'under HA': ({ setup, byName }: WatchedCluster) => {
    byName('nas').hastate = 'started'
    setup.files['ha/resources.cfg'] = 'ct: 120\n'
  },
}
type Server = keyof typeof servers
/** A command, and the number of writes after which it is killed. */
type Run = readonly [line: string, writes?: number]

const [start, end] = ['maintenance start pve1', 'maintenance end pve1']
const firstCommands = [start, end, 'maintenance start pve3', 'upkeep pve1', 'upkeep pve3', 'upkeep nas', 'deploy nas']
const secondCommands = [...firstCommands, 'maintenance end pve3', 'deploy', 'restore idle', 'restore-test dns1']

/** Returns the cluster, and how the last of the runs went. */
async function play(server: Server, runs: readonly Run[]) {
  const cluster = createWatchedCluster()
  servers[server](cluster)
  if (runs[0]?.[0] === end) await cluster.execute(start)
  const last = { result: '', writes: 0 }
  for (const [line, writes = Infinity] of runs) {
    const before = cluster.changes.length
    last.result = 'killed'
    await cluster.killAfter(writes, async () => (last.result = (await cluster.execute(line))?.code ?? 'done'))
    last.writes = cluster.changes.length - before
  }
  return { cluster, ...last }
}

/** Every way to kill `line` after `earlier`. The last one lets it finish. */
async function listKills(server: Server, line: string, earlier: readonly Run[] = []): Promise<readonly Run[]> {
  const { writes } = await play(server, [...earlier, [line]])
  return Array.from({ length: writes }, (_, index) => [line, index + 1])
}

/** Returns the result of the last run, and the kinds of work that were open after it. */
async function checkRuns(server: Server, ...runs: readonly Run[]): Promise<string> {
  try {
    const { cluster, result } = await play(server, runs)
    const open = cluster.listWork().map(({ kind }) => kind)
    const safe = cluster.findNodeCalledSafe() === undefined ? [] : ['safe']
    // A restore needs two commands.
    for (let left = open.length + 1; left > 0 && cluster.listWork().length > 0; left -= 1) {
      const { command } = cluster.listWork()[0]!
      const failure = await cluster.execute(command)
      assert.is(failure, null, `"${command}" failed: ${failure?.what}`)
    }
    const { cluster: expected } = await play(server, [])
    if (runs.some(([line]) => line === 'restore idle')) expected.byName('idle').status = 'running'
    // A drain does not record a guest that a deployment has stopped, so HA chooses its node.
    if (runs.some(([line]) => line === 'deploy nas')) expected.byName('shop').node = cluster.byName('shop').node
    const changed = cluster.describe().filter((line) => !expected.describe().includes(line))
    const problems = [...cluster.violations, ...cluster.listWork().map(({ what }) => what), ...changed]
    assert.equal(problems, [], problems.join('; '))
    return [result, ...safe, ...open].join(' ')
  } catch (error) {
    throw new Error(`nas ${server}, ${JSON.stringify(runs)}: ${(error as Error).message}`, { cause: error })
  }
}

for (const [index, server] of (Object.keys(servers) as Server[]).entries())
  test(`any command may follow a killed one, with a storage server ${server}`, async () => {
    const pairs: (readonly Run[])[] = []
    for (const first of firstCommands) {
      const kills = await listKills(server, first)
      assert.ok(kills.length > 5, `${first} has made only ${kills.length} writes`)
      pairs.push(...kills.flatMap((killed) => secondCommands.map((second) => [killed, [second] as const])))
    }
    const results: string[] = []
    for (const pair of sampleCases(pairs, 149, index * 37)) results.push(await checkRuns(server, ...pair))
    for (const pattern of [/^done/, /^(?!done)/, / maintenance/, / update/])
      assert.ok(
        results.some((result) => pattern.test(result)),
        `no pair has ended with ${pattern}`,
      )
  })

test('nothing starts a guest on a node that is safe to power off, or takes down a second node', async () => {
  const check = (second: string) => checkRuns('that cannot migrate', [start], [second])
  assert.is(await check('restore idle'), 'node-in-maintenance safe maintenance recovery')
  for (const second of ['restore-test dns1', 'upkeep pve1', 'maintenance start pve3'])
    assert.is(await check(second), 'node-in-maintenance safe maintenance', second)
  assert.is(
    await checkRuns('that migrates live', ['deploy nas', 4], [start], ['deploy']),
    'done safe maintenance stopped-guests',
  )
})

test('an update that was killed just before its reboot admits a restore, and drains the node again', async () => {
  const server = 'that cannot migrate'
  const writes = (await play(server, [['upkeep pve1']])).cluster.changes.indexOf('pve1 restart')
  const check = (second: string) => checkRuns(server, ['upkeep pve1', writes], [second])
  assert.is(await check('restore idle'), 'done update recovery')
  assert.is(await check('restore-test dns1'), 'step-pending update')
  assert.is(await check(start), 'maintenance-blocked update')
})

test('the guests that a killed deployment has left do not start on a node that is safe to power off', async () => {
  assert.is(
    await checkRuns('that migrates live', ['deploy nas', 4], [start], [start]),
    'done safe maintenance stopped-guests',
  )
})

for (const second of [start, 'upkeep pve1'])
  test(`the guests that a killed deployment has left do not hold up "${second}" once it has stopped their server`, async () => {
    const server = 'that cannot migrate'
    const pairs: (readonly Run[])[] = []
    // While app is off, upkeep is refused before its first write, so it cannot be killed.
    for (const first of sampleCases(await listKills(server, 'deploy nas'), 9))
      for (const killed of await listKills(server, second, [first])) pairs.push([first, killed])
    for (const pair of sampleCases(pairs, 4)) await checkRuns(server, ...pair)
  })

test.run()
