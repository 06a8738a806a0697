import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Clock } from '../../scripts/lib/clock.ts'
import type { DeployEvent, RolloutStepPhase } from '../../scripts/lib/hosts/event.ts'
import type { Rollout } from '../../scripts/lib/rollout/rollout.ts'
import { waitOutShortenedSoakPeriods } from '../../scripts/lib/rehearsal/attempts.ts'
import { createSoakShortener } from '../../scripts/lib/rehearsal/shorten-soaks.ts'

/** A fake clock that advances on each call to sleep. */
function wallClock(): Clock {
  let now = 1000
  const sleep = async (ms: number) => {
    await Promise.resolve()
    now += ms
  }
  return { now: () => now, sleep, after: () => () => {} }
}

const step = (id: number, part: string, host: string) => ({
  id,
  part,
  writes: [{ host, changes: [], acts: [{ unit: `${part}.service`, do: 'restart' }] }],
})
const steps = [
  step(1, 'vpn', 'a'),
  step(2, 'vpn', 'b'),
  step(3, 'dns', 'b'),
  step(4, 'vpn', 'c'),
  step(5, 'net', 'a'),
  step(6, 'net', 'b'),
]
const rollout = { waves: steps.map((each) => [each]) }

function createShortener(full: number) {
  const wall = wallClock()
  const soaks = createSoakShortener(wall, full)
  soaks.onEvent({ kind: 'planned', rollout, steps: 6 } as unknown as DeployEvent)
  const tell = (id: number, phase: RolloutStepPhase) =>
    soaks.onEvent({ kind: 'phase', step: id, steps: 6, hosts: [], phase, detail: '', isRollback: false })
  /** Returns how long a 12 s soak takes in wall-clock time and on the deployment's clock. */
  const soak = async (id: number): Promise<readonly [wall: number, deployment: number]> => {
    const [began, by] = [wall.now(), soaks.clock.now()]
    tell(id, 'gated')
    await soaks.clock.sleep(12_000)
    const took = [wall.now() - began, soaks.clock.now() - by] as const
    tell(id, 'probed')
    return took
  }
  return { wall, soaks, tell, soak }
}

test('after the first host, the same step soaks for an eighth of the time, but the deployer sees the full time', async () => {
  const { soaks, soak } = createShortener(Infinity)
  assert.equal(await soak(1), [12_000, 12_000])
  assert.equal(await soak(2), [1500, 12_000])
  assert.equal(await soak(3), [12_000, 12_000], 'another kind of step')
  assert.equal(await soak(4), [1500, 12_000])
  assert.equal(soaks.shortened(), [2, 4])
})

test('the last part of a rollout soaks in full on its last host, instead of its first', async () => {
  const { soaks, soak } = createShortener(Infinity)
  assert.equal(await soak(5), [1500, 12_000])
  assert.equal(await soak(6), [12_000, 12_000])
  assert.equal(soaks.shortened(), [5])
})

test('soaks are not shortened from the step with an injected fault onwards', async () => {
  const { soaks, soak } = createShortener(4)
  await soak(1)
  assert.equal(await soak(2), [1500, 12_000])
  assert.equal(await soak(4), [12_000, 12_000])
  assert.equal(soaks.shortened(), [2])
})

test('a soak is not shortened while another step runs, and neither is the wait for a daemon to start', async () => {
  const { soaks, tell, soak, wall } = createShortener(Infinity)
  await soak(1)
  tell(3, 'gated')
  assert.equal(await soak(2), [12_000, 12_000])
  tell(3, 'probed')
  tell(4, 'gated')
  const began = wall.now()
  await soaks.clock.sleep(1000)
  assert.is(wall.now() - began, 1000)
})

test("after a step fails, the clock returns to real time, which the hosts' rollback timers use", async () => {
  const { soaks, tell, wall } = createShortener(Infinity)
  tell(1, 'gated')
  tell(1, 'probed')
  tell(2, 'gated')
  await soaks.clock.sleep(12_000)
  assert.is(soaks.clock.now() - wall.now(), 10_500)
  soaks.onEvent({ kind: 'failed', step: 2, steps: 6, hosts: ['b'], why: '' })
  assert.is(soaks.clock.now(), wall.now())
  const began = wall.now()
  await soaks.clock.sleep(12_000)
  assert.is(wall.now() - began, 12_000)
})

test('a rehearsal waits out the full time of its last shortened step before it kills a node', async () => {
  const planned = { waves: [[{ ...step(1, 'vpn', 'a'), seconds: 18 }]] } as unknown as Rollout
  const times = new Map([[1, { from: 1000, to: 5000 }]])
  const wall = wallClock()
  await waitOutShortenedSoakPeriods([1], { collectProblems: () => Promise.resolve([]) }, planned, times, (at) =>
    wall.sleep(at - wall.now()),
  )
  assert.equal([times.get(1)?.to, wall.now()], [19_000, 19_000])
})

test.run()
