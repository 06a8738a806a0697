import { setImmediate } from 'node:timers/promises'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { createStepLimit } from '../../scripts/lib/engine/waves.ts'

test('steps start in order; up to 16 are active, and up to 64 including those that are only monitored', async () => {
  const limit = createStepLimit()
  const started: { index: number; soaks(): void; fail(error: Error): void }[] = []
  const results = Array.from({ length: 100 }, (_, index) =>
    limit((soaks) => new Promise((_end, fail) => started.push({ index, soaks, fail }))).catch(() => 'failed'),
  )
  await setImmediate()
  assert.is(started.length, 16)
  started[0]!.fail(new Error('lost'))
  assert.is(await results[0], 'failed')
  await setImmediate()
  assert.is(started.length, 17)
  for (const { soaks } of started) {
    soaks()
    await setImmediate()
  }
  assert.equal(
    started.map(({ index }) => index),
    [...Array(65).keys()],
  )
})

test.run()
