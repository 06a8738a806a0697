/** upkeep on nodes that run Ceph, with the `ceph` test double. The lab has no services/ceph.yaml. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertContract } from '../../contracts/contract.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { sampleCases } from '../../tools/cases.ts'
import { useAndClose } from '../../tools/closing.ts'
import { createCephUpkeepHosts } from './ceph-hosts.ts'
import { SimulatedKillError } from '../../deployment/labs/memory-cluster.ts'

type CephHosts = ReturnType<typeof createCephUpkeepHosts>
const withHosts = (archive: Record<string, string>, act: (hosts: CephHosts) => Promise<void>, members?: string[]) =>
  useAndClose(Promise.resolve(createCephUpkeepHosts(archive, members)), act)

/** The in-memory hosts have version 1 of every package. */
const minorUpdate = { 'ceph-osd': '1.1' }
const kernel = { 'linux-image-2': '2' }
const flags = { pve1: '[osd.0 osd.1]', pve2: '[osd.2 osd.3]', pve3: '[osd.4 osd.5]' }
const restarts = ['mon', 'mgr', 'osd', 'mds'].flatMap((type) =>
  Object.entries(flags).map(([node, set]) => `${node} ${type} ${type === 'osd' ? set : '[]'}`),
)
const reboots = Object.entries(flags)
  .map(([node, set]) => `${node} reboot ${set}`)
  .toReversed()

test("daemons restart in Ceph's order without a reboot, also if an earlier run installed the packages", () =>
  withHosts(minorUpdate, async ({ run, ceph, interruptions }) => {
    const partial = await run({ only: ['pve1'] })
    assert.equal(interruptions, ['pve1 mon []'])
    assert.match(partial.hosts.at(-1)!.notes.join(), /not yet restarted.*mgr\.pve1, osd\.0/)
    const outcome = await run()
    assertContract('upkeep', outcome)
    assert.equal([outcome.failure, interruptions, ceph.listNoout()], [null, restarts, []])
    assert.equal(
      outcome.hosts.slice(2).map(({ state, notes }) => [state, ...notes].join()),
      ['updated', 'updated', 'updated'],
    )
  }))

test('a node reboots only after the previous one has recovered, and progress is shown', () =>
  withHosts(kernel, async ({ run, ceph, interruptions, hooks, clock, progress }) => {
    const times: number[] = []
    hooks.afterInterruption = () => {
      ceph.setRecoverySeconds(times.push(clock.now()) === 1 ? 150 : 0)
    }
    assert.equal([(await run()).failure, interruptions, ceph.listNoout()], [null, reboots, []])
    assert.ok(times[1]! - times[0]! >= 150_000)
    assert.ok(new Set(progress.filter((line) => /^pve2 waiting for Ceph.*objects degraded/.test(line))).size > 1)
  }))

test('no node is updated while an OSD is down, Ceph does not answer or a check is not accepted', () =>
  withHosts(kernel, async ({ run, ceph, done }) => {
    ceph.breakDaemon('osd.0')
    assert.match((await run({ apply: false })).hosts[2]!.notes.join(), /cannot start.*osd\.4, osd\.5/)
    assertFailure((await run()).failure, 'ceph-not-ready', ['pve3', 'OSD_DOWN'])
    ceph.repairDaemon('osd.0')
    ceph.hang()
    assertFailure((await run()).failure, 'ceph-not-ready', ['timed out'])
    ceph.stopHanging()
    ceph.addCheck('OSD_NEARFULL')
    assertFailure((await run()).failure, 'ceph-not-ready', ['OSD_NEARFULL'])
    assert.equal([done, ceph.listNoout()], [[], []])
    assert.is((await run({ only: ['pve3'] }, ['OSD_NEARFULL'])).hosts[2]?.state, 'updated')
  }))

test('noout stays on an OSD that does not come back, and manually set flags are never removed', () =>
  withHosts(kernel, async ({ run, ceph, hooks, interruptions }) => {
    const manual = ['cluster', 'osd.5', 'pve3']
    for (const name of manual) ceph.setNoout(name)
    hooks.afterInterruption = () => ceph.breakDaemon('osd.4')
    assertFailure((await run()).failure, 'ceph-not-recovered', ['osd.4', 'noout stays'])
    assert.equal([ceph.listNoout(), interruptions.length], [['cluster', 'osd.4', 'osd.5', 'pve3'], 1])
    ceph.repairDaemon('osd.4')
    assert.equal([(await run({ only: ['pve3'] })).failure, ceph.listNoout(), interruptions.length], [null, manual, 1])
  }))

test('a new major release is refused before anything is installed, except on a client', () =>
  withHosts(
    { 'ceph-common': '20.2.0' },
    async ({ run, done }) => {
      assertFailure((await run()).failure, 'upkeep-blocked', ['pve2', 'new major release of Ceph'])
      assert.equal(done, [])
      assert.equal([(await run({ only: ['pve3'] })).failure, done], [null, ['pve3 install all']])
    },
    ['pve1', 'pve2'],
  ))

test('Ceph daemons are not restarted into a manually installed major release', () =>
  withHosts({}, async ({ run, ceph, interruptions }) => {
    ceph.installVersion('pve2', '20.2.0')
    assertFailure((await run()).failure, 'upkeep-blocked', ['20.2.0 is installed but 19.2.3 is running'])
    assert.equal(interruptions, [])
  }))

test('after a run that was killed at any command, the next run keeps the order and leaves no noout', async () => {
  const archive = { ...minorUpdate, ...kernel }
  const afterKill = (writes: number) => async (hosts: CephHosts) => {
    const { run, setup, ceph, interruptions, root } = hosts
    setup.writesLeft = writes
    assert.instance(await run().catch((error: unknown) => error), SimulatedKillError)
    setup.writesLeft = Infinity
    assert.equal([(await run()).failure, ceph.listNoout()], [null, []], `after ${writes}`)
    assert.equal(interruptions.slice(0, restarts.length), restarts, `after ${writes}`)
    assert.equal(interruptions.slice(restarts.length).toSorted(), reboots.toSorted(), `after ${writes}`)
    assert.not(Object.keys(flags).some((node) => existsSync(join(root(node), 'var/lib/quorate/upkeep/noout'))))
  }
  /** For each command of a complete run, whether a flag is set before it. */
  const isFlagged: boolean[] = []
  await withHosts(archive, async ({ run, setup, ceph, interruptions }) => {
    Object.defineProperty(setup, 'writesLeft', {
      get: () => 1,
      set() {
        isFlagged.push(ceph.listNoout().length > 0)
      },
    })
    assert.equal([(await run()).failure, interruptions], [null, [...restarts, ...reboots]])
  })
  const all = [...isFlagged.keys()].toSorted((a, b) => Number(isFlagged[b]) - Number(isFlagged[a]))
  const sample = sampleCases(all, all.length, 13)
  assert.ok(
    sample.some((writes) => isFlagged[writes]),
    'a run is killed while a flag is set',
  )
  for (const writes of sample) await withHosts(archive, afterKill(writes))
})

test.run()
