/** The migration of one guest, on scripted nodes. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertRefused } from '../../tools/assert-refused.ts'
import { instantClock } from '../../deployment/labs/fake-cluster.ts'
import { migrateGuest } from '../../../scripts/lib/proxmox/migrate-guest.ts'

const lockError = "can't lock file '/var/lock/pve-manager/pve-migrate-110' - got timeout"

interface Attempt {
  /** The guest's node and HA state at each query after the command. The last one stays. */
  readonly states: readonly string[]
  /** The status of the task that the attempt leaves. */
  readonly task?: string
  readonly exit?: number
}

/** The guest has a failed migration in its task log from before. */
function createNodes(attempts: readonly Attempt[], { ha = 'started', replicating = 0, found = '' } = {}) {
  const [clock, calls] = [instantClock(2000), [] as string[]]
  let [task, states] = [{ upid: 'old', status: 'an old error' }, [found || `pve1 ${ha}`]]
  const reply = (path = '') => {
    if (path.endsWith('/replication')) return [{ id: '110-0', guest: 110, ...((replicating -= 1) >= 0 && { pid: 7 }) }]
    if (path.endsWith('/tasks')) return [task]
    if (path !== '/cluster/resources') return {}
    const [node, hastate] = (states.length > 1 ? states.shift() : states[0])?.split(' ') ?? []
    return [{ vmid: 110, type: 'lxc', node, hastate, status: 'running' }]
  }
  const commands = {
    query: (_node: string, args: readonly string[]) =>
      Promise.resolve({ exit: 0, stdout: JSON.stringify(reply(args[2])), stderr: '' }),
    run(_node: string, args: readonly string[]) {
      assert.ok(replicating < 0, 'the guest was migrated during its replication')
      const attempt = attempts[calls.push(args.join(' ')) - 1]!
      states = [...attempt.states]
      if (attempt.task !== undefined) task = { upid: `new ${calls.length}`, status: attempt.task }
      return Promise.resolve({ exit: attempt.exit ?? 0, stdout: attempt.task ?? '', stderr: '' })
    },
  }
  const guest = {
    vmid: 110,
    type: 'lxc',
    node: 'pve1',
    isRunning: true,
    memoryBytes: 0,
    ha,
    lock: '',
    tags: [],
  } as const
  return { clock, calls, migrate: () => migrateGuest({ commands, clock }, { guest, name: 'wiki', to: 'pve2' }) }
}

const arrives = { states: ['pve1 started', 'pve1 migrate', 'pve2 migrate', 'pve2 started'] }

test('a migration waits for a running replication and for HA, and ignores an earlier failed task', async () => {
  const { migrate, calls, clock } = createNodes([arrives], { replicating: 3 })
  await migrate()
  assert.equal([calls, clock.now()], [['pct migrate 110 pve2 --restart --bwlimit 10240'], 10_000])
})

test('if an HA migration fails, the run stops at once with the reason', async () => {
  const cases: readonly (readonly [Attempt, string, number])[] = [
    [{ states: ['pve1 migrate', 'pve1 started'], task: 'migration aborted' }, 'migration aborted', 2000],
    [{ states: ['pve1 started'], task: 'migration aborted' }, 'migration aborted', 0],
    [{ states: ['pve1 migrate', 'pve1 started'] }, 'HA has returned it to pve1', 2000],
    [{ states: ['pve1 migrate', 'pve2 error'] }, 'error state on pve2', 2000],
    [{ states: ['pve1 started'] }, 'HA has not started the migration', 120_000],
  ]
  for (const [attempt, reason, ms] of cases) {
    const { migrate, calls, clock } = createNodes([attempt])
    await assertRefused(migrate(), 'guest-migration-failed', ['wiki', reason])
    assert.equal([calls.length, clock.now()], [1, ms], reason)
  }
})

test("a migration that fails on a replication job's lock is retried once", async () => {
  const locked = { states: ['pve1 started'], task: lockError }
  await createNodes([locked, arrives]).migrate()
  await createNodes([{ ...locked, exit: 255 }, { states: ['pve2'] }], { ha: '' }).migrate()
  await assertRefused(createNodes([locked, locked]).migrate(), 'guest-migration-failed', ["can't lock file"])
})

test('a migration goes by where the guest is, and whether HA manages it, after the wait', async () => {
  const arrived = createNodes([], { found: 'pve2' })
  await arrived.migrate()
  const moved = createNodes([], { found: 'pve3' })
  await assertRefused(moved.migrate(), 'guest-migration-failed', ['no longer on pve1'])
  assert.equal([...arrived.calls, ...moved.calls], [])
  const joined = createNodes([{ states: ['pve1 started'], task: 'migration aborted' }], {
    ha: '',
    found: 'pve1 started',
  })
  await assertRefused(joined.migrate(), 'guest-migration-failed', ['migration aborted'])
})

test.run()
