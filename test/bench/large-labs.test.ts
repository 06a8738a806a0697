/** Labs with thousands of one thing: every verb that goes through all of it has twice as much to do for twice as many, which is counted, never timed. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runCountingProgram } from './apart.ts'
import type { ScalingCounts } from './counted-labs.ts'

/** How much more the second thousand may be to do than the first: 1 is linear, 3 is every pair. */
const most = 1.2

test('twice as many guests, files, entries, secrets and mistakes are twice as much to do', () => {
  const all = Object.entries(runCountingProgram('./counted-labs.ts') as Readonly<Record<string, ScalingCounts>>)
  assert.ok(all.length > 0)
  for (const [what, { few, verbs }] of all) {
    for (const [verb, [none, some, twice]] of Object.entries(verbs)) {
      // Where they are hardly anything to do, the count varies by more than that; far less than there are pairs.
      const first = Math.max(some - none, few ** 2 / 8)
      const found = `${verb}: ${none} without ${what}, ${some} with ${few}, ${twice} with twice as many`
      assert.ok((twice - some) / first <= most, found)
    }
  }
})

test.run()
