import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { markBusyForProgram, createSimulatedClock } from '../../scripts/lib/simulator/clock.ts'

const wall = (ms: number) => new Promise((resolve) => void setTimeout(resolve, ms))

test('sleep() advances the simulated time by at least the requested duration', async () => {
  const clock = createSimulatedClock(100)
  const before = clock.now()
  await clock.sleep(5000)
  const passed = clock.now() - before
  assert.ok(passed >= 5000, String(passed))
})

test('while the clock is marked busy, it runs in real time and timers do not fire early', async () => {
  const clock = createSimulatedClock(100)
  let fired = false
  clock.after(5000, () => (fired = true))
  const before = clock.now()
  const first = clock.markBusy()
  const second = clock.markBusy()
  await wall(100)
  first()
  first()
  await wall(100)
  assert.ok(clock.now() - before < 4000, 'releasing one busy mark twice does not release the other')
  assert.is(fired, false)
  second()
  await clock.sleep(5000)
  assert.is(fired, true)
})

test('a stall of this process is not sped up, so it does not trigger later timers', async () => {
  const clock = createSimulatedClock(100_000)
  let fired = false
  const callOff = clock.after(3_600_000, () => (fired = true))
  const [before, slept] = [clock.now(), clock.sleep(1000)]
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100)
  await slept
  assert.equal([fired, clock.now() < before + 3_600_000], [false, true])
  callOff()
})

test('a cancelled timer does not fire', async () => {
  const clock = createSimulatedClock(100)
  let fired = false
  clock.after(100, () => (fired = true))()
  await clock.sleep(1000)
  assert.is(fired, false)
})

test('a waiting program does not keep the clock busy, and a stale wait marker is ignored', async () => {
  const sim = mkdtempSync(join(tmpdir(), 'quorate-waits-'))
  let works = 0
  const clock = {
    ...createSimulatedClock(1),
    markBusy() {
      works += 1
      return () => void (works -= 1)
    },
  }
  const until = async (is: () => boolean) => {
    while (!is()) await wall(10)
  }
  try {
    const over = markBusyForProgram(clock, sim)
    assert.is(works, 1)
    writeFileSync(join(sim, 'waits'), `${process.pid}\n`)
    await until(() => works === 0)
    // No process can have this PID.
    writeFileSync(join(sim, 'waits'), '4194305\n')
    await until(() => works === 1)
    over()
    assert.is(works, 0)
  } finally {
    rmSync(sim, { recursive: true })
  }
})

test('a pace that is not a positive finite number is refused', () => {
  for (const pace of [0, -1, NaN, Infinity]) assert.throws(() => createSimulatedClock(pace), RangeError)
})

test.run()
