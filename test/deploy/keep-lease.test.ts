import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../scripts/lib/failure.ts'
import type { Clock } from '../../scripts/lib/clock.ts'
import { keepLeaseAlive } from '../../scripts/lib/hosts/lease/lease.ts'
import { completeReply, fakeSession } from '../deployment/raw-calls.ts'

const holder = { owner: 'somebody', run: 'by hand', token: 't', seconds: 60 }

/** A manually advanced clock, and fake hosts that record the requests they receive. */
function bench() {
  let now = 0
  let waiting: { readonly at: number; readonly act: () => void }[] = []
  const asked: string[] = []
  let answer = () =>
    Promise.resolve({ records: completeReply('lease'), refused: null as { code: string; text: string } | null })
  const clock: Clock = {
    now: () => now,
    sleep: () => Promise.resolve(),
    after(ms, act) {
      const one = { at: now + ms, act }
      waiting.push(one)
      return () => (waiting = waiting.filter((each) => each !== one))
    },
  }
  const session = fakeSession((host: string, verb: string, [word]: readonly string[]) => {
    asked.push(`${now / 1000} ${host} ${verb} ${word}`)
    return answer()
  })
  return {
    asked,
    clock,
    session,
    waiting: () => waiting.length,
    refuse: () => (answer = () => Promise.resolve({ records: [], refused: { code: 'fenced', text: 'another run' } })),
    /** Delays further responses until the returned function is called. */
    slow() {
      const fast = answer
      const { promise: later, resolve: done } = Promise.withResolvers<void>()
      answer = () => later.then(fast)
      return done
    },
    away: () =>
      (answer = () =>
        Promise.reject(
          new FailureError({ code: 'host-unreachable', what: 'away', where: 'n1', now: '-', next: '-' }, 4),
        )),
    /** Advances the clock one second at a time and runs the timers that are due. */
    async pass(seconds: number) {
      for (let second = 0; second < seconds; second += 1) {
        now += 1000
        const due = waiting.filter(({ at }) => at <= now)
        waiting = waiting.filter(({ at }) => at > now)
        for (const { act } of due) act()
        await new Promise((resolve) => setImmediate(resolve))
      }
    },
  }
}

async function exitOf(promise: Promise<unknown>): Promise<number> {
  return promise.then(
    () => 0,
    (error: unknown) => (error as FailureError).exit,
  )
}

test('the lease is renewed after each third of its duration', async () => {
  const { asked, clock, session, pass } = bench()
  keepLeaseAlive(session, clock, ['n1', 'n2'], 3, holder)
  await pass(61)
  assert.equal(
    asked,
    ['20', '40', '60'].flatMap((at) => [`${at} n1 lease renew`, `${at} n2 lease renew`]),
  )
})

test('the lease on 300 nodes is renewed 32 at a time, and once for all steps that begin together', async () => {
  const { asked, clock, session, pass, slow } = bench()
  const nodes = Array.from({ length: 300 }, (_, index) => `n${index}`)
  const kept = keepLeaseAlive(session, { ...clock, after: () => () => {} }, nodes, 300, holder)
  await pass(21)
  const answered = slow()
  const steps = Promise.all([kept.keep(), kept.keep()])
  await pass(1)
  assert.is(asked.length, 32)
  answered()
  await steps
  await pass(1)
  assert.is(asked.length, 300)
})

test('the lease is no longer renewed after its release', async () => {
  const { asked, clock, session, pass, waiting } = bench()
  const kept = keepLeaseAlive(session, clock, ['n1'], 1, holder)
  await pass(25)
  await kept.release()
  await pass(100)
  assert.equal(asked, ['20 n1 lease renew', '25 n1 lease drop'])
  assert.is(waiting(), 0)
})

test('a renewal in progress finishes before the lease is released', async () => {
  const { asked, clock, session, pass, slow } = bench()
  const kept = keepLeaseAlive(session, clock, ['n1'], 1, holder)
  const answered = slow()
  await pass(21)
  const released = kept.release()
  await pass(1)
  assert.equal(asked, ['20 n1 lease renew'])
  answered()
  await released
  assert.equal(asked, ['20 n1 lease renew', '22 n1 lease drop'])
})

test('a run that never reaches its next step eventually stops renewing the lease', async () => {
  const { asked, clock, session, pass, waiting } = bench()
  keepLeaseAlive(session, clock, ['n1'], 1, holder)
  await pass(2000)
  assert.is(asked.length, 46)
  assert.is(waiting(), 0)
})

test('the lease lasts through a call that was announced as long, even if other steps start meanwhile', async () => {
  const { asked, clock, session, pass, waiting } = bench()
  const kept = keepLeaseAlive(session, clock, ['n1'], 1, holder)
  await kept.keep(3000)
  await kept.keep()
  await pass(5000)
  assert.equal([asked.at(-1), waiting()], ['3920 n1 lease renew', 0])
})

test('if another run has taken the lease, the next step is refused with exit 5', async () => {
  const { clock, session, pass, refuse } = bench()
  const kept = keepLeaseAlive(session, clock, ['n1'], 1, holder)
  assert.is(await exitOf(kept.keep()), 0)
  refuse()
  await pass(21)
  assert.is(await exitOf(kept.keep()), 5)
})

test('a lease that another run has taken stays lost when the nodes stop answering', async () => {
  const { clock, session, pass, refuse, away } = bench()
  const kept = keepLeaseAlive(session, clock, ['n1'], 1, holder)
  refuse()
  await pass(21)
  away()
  assert.is(await exitOf(kept.keep()), 5)
})

test('a slow node does not delay a step once the other nodes have renewed the lease', async () => {
  const { clock, pass } = bench()
  const answer = { records: completeReply('lease'), refused: null }
  const session = fakeSession((host: string) => (host === 'n3' ? new Promise(() => {}) : Promise.resolve(answer)))
  const kept = keepLeaseAlive(session, clock, ['n1', 'n2', 'n3'], 3, holder)
  for (const seconds of [15, 21, 59]) {
    await pass(seconds)
    const late = new Promise((resolve) => setTimeout(resolve, 200, 'it waits'))
    assert.is(await Promise.race([exitOf(kept.keep()), late]), 0)
  }
})

test('if too few nodes renew the lease, the next step is refused with exit 4', async () => {
  const { clock, session, pass, away } = bench()
  const kept = keepLeaseAlive(session, clock, ['n1', 'n2'], 2, holder)
  away()
  await pass(45)
  assert.is(await exitOf(kept.keep()), 4)
})

test.run()
