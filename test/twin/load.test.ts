import { test } from 'uvu'
import * as assert from 'uvu/assert'
import {
  addCpuOverloadCaveatToFindings,
  longestCorosyncSchedulingStall,
  startCpuLoadMonitor,
} from '../../scripts/lib/twin/sampling/cpu-load.ts'
import type { RehearsalMachine } from '../../scripts/lib/twin/machines/machine.ts'

// The log line of corosync 3.1.9.
const skip = (ms: string) =>
  `Corosync main process was not scheduled (@1766543210123) for ${ms} ms (threshold is 2920.0000 ms). Consider token timeout increase.\n`

const twin = (said: Readonly<Record<string, string>>) => ({
  machine: (host: string) =>
    ({
      on: true,
      exec: () => Promise.resolve({ exit: 0, stdout: said[host] ?? '', stderr: '' }),
    }) as unknown as RehearsalMachine,
})

test('the longest time without a processor is found in what corosync wrote', () => {
  assert.is(longestCorosyncSchedulingStall('a new membership was formed\n'), null)
  assert.equal(longestCorosyncSchedulingStall(`${skip('3021.1234')}x\n${skip('4200.5')}`), {
    ms: 4200.5,
    threshold: 2920,
  })
})

test('where corosync missed its turn, that is said with the node and both times', async () => {
  const load = startCpuLoadMonitor()
  assert.is(
    await load.describeStarvation(twin({ a: skip('3000'), b: skip('4200') }), ['a', 'b']),
    'corosync on b got no CPU time for 4.2 s, and its token timeout allows 2.9 s',
  )
  load.stop()
})

test('a process that is kept from running notices by itself', async () => {
  const load = startCpuLoadMonitor()
  await new Promise((done) => setTimeout(done, 100))
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1300)
  await new Promise((done) => setTimeout(done, 100))
  assert.match((await load.describeStarvation(twin({}), ['a'])) ?? '', /^programs waited up to \d+\.\d s for CPU time$/)
  load.stop()
})

test('on a busy machine nothing passes, and nothing is blamed on the change', () => {
  assert.equal(addCpuOverloadCaveatToFindings([], 'x'), [])
  assert.equal(addCpuOverloadCaveatToFindings(['corosync fell to 1'], null), ['corosync fell to 1'])
  const [first, second] = addCpuOverloadCaveatToFindings(
    ['corosync fell to 1'],
    'programs waited up to 3.0 s for CPU time',
  )
  assert.match(first ?? '', /^the result is inconclusive .*: programs waited/)
  assert.is(second, 'possibly caused by the overload: corosync fell to 1')
})

test.run()
