/**
 * In labs with thousands of items of one kind, every command that processes them all must scale linearly. The work is
 * counted, never timed.
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runCountingProgram } from './work-counter.ts'
import type { ScalingCounts } from './counted-labs.ts'

/** The maximum cost of the second thousand items relative to the first. 1 is linear, 3 is quadratic. */
const most = 1.2

test('the work grows linearly with the number of guests, files, entries, secrets and errors', () => {
  const all = Object.entries(runCountingProgram('./counted-labs.ts') as Readonly<Record<string, ScalingCounts>>)
  assert.ok(all.length > 0)
  for (const [what, { few, verbs }] of all) {
    assert.ok(
      Object.values(verbs).some(([none, some]) => some - none > few),
      `the counter misses the work for ${what}`,
    )
    for (const [verb, [none, some, twice]] of Object.entries(verbs)) {
      // If the items cost almost nothing, noise in the count exceeds the limit. The baseline therefore has a floor,
      // which is far below the number of pairs.
      const first = Math.max(some - none, few ** 2 / 8)
      const found = `${verb}: ${none} without ${what}, ${some} with ${few}, ${twice} with twice as many`
      assert.ok((twice - some) / first <= most, found)
    }
  }
})

test.run()
