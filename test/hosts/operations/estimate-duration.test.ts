import { mock } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { estimateRunDuration, type TimedOperation } from '../../../scripts/lib/hosts/operations/durations.ts'
import { createOperationRunner } from '../../../scripts/lib/hosts/operations/runner.ts'
import type { Step } from '../../../scripts/lib/rollout/rollout.ts'

function operation(subject: string, seconds: number, more: Partial<TimedOperation> = {}): TimedOperation {
  return { kind: 'x', subject, when: 'before-rollout', duration: { seconds }, ...more }
}

/** The time that the real runner takes if each operation takes as long as it says. */
async function timeRunner(operations: readonly TimedOperation[]): Promise<number> {
  mock.timers.enable({ apis: ['setTimeout'] })
  try {
    const runnable = operations.map((each) => {
      const run = () => new Promise<void>((resolve) => void setTimeout(resolve, each.duration.seconds * 1000))
      return { ...each, title: '', done: '', hosts: [], run }
    })
    const finished = createOperationRunner().run(runnable, true)
    for (let seconds = 0; ; seconds += 1) {
      if (await Promise.race([finished, setImmediate(false)])) return seconds
      mock.timers.tick(1000)
    }
  } finally {
    mock.timers.reset()
  }
}

test('the estimated duration equals the time that the runner takes', () => {
  const shape = fc.record({
    seconds: fc.integer({ min: 1, max: 4 }),
    kind: fc.constantFrom('x', 'y'),
    queue: fc.constantFrom(undefined, 'a', 'b'),
  })
  return fc.assert(
    fc.property(fc.array(shape, { maxLength: 7 }), async (shapes) => {
      const operations = shapes.map(({ seconds, kind, queue }, index) =>
        operation(String(index), seconds, { kind, ...(queue !== undefined && { queue }) }),
      )
      assert.is(estimateRunDuration(operations).seconds, await timeRunner(operations))
    }),
  )
})

test('an operation delays only the steps that need it, and only once', () => {
  const waves = [[1, 2], [3]].map((ids) => ids.map((id) => ({ id, seconds: id === 2 ? 20 : 3 }) as Step))
  const time = (...operations: TimedOperation[]) => estimateRunDuration(operations, { waves }).seconds
  assert.is(time(), 23)
  assert.is(time(operation('a', 10, { when: 'before-step', steps: [1, 3] })), 23)
  assert.is(time(operation('a', 10, { when: 'before-step', steps: [2, 3] })), 33)
  assert.is(time(operation('a', 30, { when: 'after-step', steps: [1] })), 36)
  assert.is(
    time(operation('a', 1, { when: 'first' }), operation('b', 2), operation('c', 4, { when: 'after-rollout' })),
    30,
  )
  assert.is(time(operation('a', 5), operation('b', 5, { needs: ['x:a'] })), 33)
})

test.run()
