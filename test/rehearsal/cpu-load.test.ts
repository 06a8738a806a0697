import { test } from 'uvu'
import * as assert from 'uvu/assert'
import {
  addOverloadCaveat,
  longestCorosyncStall,
  startCpuLoadMonitor,
} from '../../scripts/lib/rehearsal/sampling/cpu-load.ts'
import type { RehearsalMachine } from '../../scripts/lib/rehearsal/machines/machine.ts'

// The log line of corosync 3.1.9.
const skip = (ms: string) =>
  `Corosync main process was not scheduled (@1766543210123) for ${ms} ms (threshold is 2920.0000 ms). Consider token timeout increase.\n`

const twin = (said: Readonly<Record<string, string>>) => ({
  machine: (host: string) =>
    ({
      isOn: true,
      exec: () => Promise.resolve({ exit: 0, stdout: said[host] ?? '', stderr: '' }),
    }) as unknown as RehearsalMachine,
})

test("the longest scheduling stall is read from corosync's log", () => {
  assert.is(longestCorosyncStall('a new membership was formed\n'), null)
  assert.equal(longestCorosyncStall(`${skip('3021.1234')}x\n${skip('4200.5')}`), {
    ms: 4200.5,
    threshold: 2920,
  })
})

test('a corosync stall is reported with the node, its duration and the token timeout', async () => {
  const load = startCpuLoadMonitor()
  assert.is(
    await load.describeStarvation(twin({ a: skip('3000'), b: skip('4200') }), ['a', 'b']),
    'corosync on b got no CPU time for 4.2 s, and its token timeout allows 2.9 s',
  )
  load.stop()
})

test('the load monitor detects a stall of its own process', async () => {
  const load = startCpuLoadMonitor()
  await new Promise((done) => setTimeout(done, 100))
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1300)
  await new Promise((done) => setTimeout(done, 100))
  assert.match((await load.describeStarvation(twin({}), ['a'])) ?? '', /^programs waited up to \d+\.\d s for CPU time$/)
  load.stop()
})

test('on an overloaded machine, violations are marked as inconclusive', () => {
  assert.equal(addOverloadCaveat([], 'x'), [])
  assert.equal(addOverloadCaveat(['corosync fell to 1'], null), ['corosync fell to 1'])
  const [first, second] = addOverloadCaveat(['corosync fell to 1'], 'programs waited up to 3.0 s for CPU time')
  assert.match(first ?? '', /^the result is inconclusive .*: programs waited/)
  assert.is(second, 'possibly caused by the overload: corosync fell to 1')
})

test.run()
