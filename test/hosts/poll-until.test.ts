import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { doublingPauses, pollUntil, type PolledCondition } from '../../scripts/lib/hosts/poll-until.ts'
import { listCurrentWaits } from '../../scripts/lib/waits.ts'
import { instantClock } from '../deployment/labs/fake-cluster.ts'

/** Returns the times of the polls. The result of a poll is its time. */
async function listPollTimes(condition: Partial<PolledCondition<number>>): Promise<readonly number[]> {
  const clock = instantClock(0)
  const times: number[] = []
  const poll = (): Promise<number> => {
    assert.ok(times.push(clock.now()) < 100, 'the polls end')
    return Promise.resolve(clock.now())
  }
  const defaults = { awaited: 'the test', poll, isDone: () => false, deadline: 2500, pauseMs: 1000 }
  assert.is(await pollUntil(clock, { ...defaults, ...condition }), times.at(-1))
  return times
}

test('a wait ends with the first poll that succeeds', async () => {
  assert.equal(await listPollTimes({ isDone: () => true }), [0])
  assert.equal(await listPollTimes({ isDone: (time) => time > 0 }), [0, 1000])
})

test('the last poll is at the deadline, and there is one even if the deadline has passed', async () => {
  assert.equal(await listPollTimes({}), [0, 1000, 2000, 2500])
  assert.equal(await listPollTimes({ deadline: -1 }), [0])
})

test('a result can move the deadline', async () => {
  assert.equal(await listPollTimes({ deadline: (time) => (time < 1000 ? 9000 : 1500) }), [0, 1000, 1500])
})

test('pauses double up to their maximum', async () => {
  assert.equal(await listPollTimes({ pauseMs: doublingPauses(200, 600) }), [0, 200, 600, 1200, 1800, 2400, 2500])
})

test('a wait appears in the list of current waits during every pause, and not after it ends', async () => {
  const listed: string[] = []
  // A deployer that an earlier test file has killed in this process waits for ever.
  const earlier = listCurrentWaits()
  const listNewWaits = () => listCurrentWaits().filter((wait) => !earlier.includes(wait))
  await listPollTimes({ beforePause: () => void listed.push(...listNewWaits()) })
  assert.equal(listed, Array(3).fill('the test'))
  assert.not.ok(listCurrentWaits().includes('the test'))
})

test.run()
