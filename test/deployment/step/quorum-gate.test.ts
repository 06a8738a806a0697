import { test } from 'uvu'
import * as assert from 'uvu/assert'
import {
  requireHealthyAvailabilityGroups,
  UnhealthyAvailabilityGroupError,
} from '../../../scripts/lib/deployment/step/quorum-gate.ts'
import { fakeRingMember } from './ring-member.ts'

/**
 * Returns why the gate blocks the step (or null) and the seconds it took to decide. `pauses` gives, for each group, how
 * long its member may be out of the ring.
 */
async function gated(rings: readonly string[], ...pauses: readonly number[]) {
  const { session, clock } = fakeRingMember(rings)
  const gate = pauses.map((each) => fakeRingMember(rings, { pauses: each }).view)
  const why = await requireHealthyAvailabilityGroups(
    { session, clock, report: () => {} },
    { gateViews: gate, lost: new Set() },
  ).then(
    () => null,
    (error: unknown) => {
      if (!(error instanceof UnhealthyAvailabilityGroupError)) throw error
      return error.failure.what
    },
  )
  return { why, seconds: clock.now() / 1000 }
}

const refused = /^it is not safe to start: corosync@a: it is in a ring/

test('a healthy group is not waited for', async () => {
  assert.equal(await gated(['1.a'], 20), { why: null, seconds: 0 })
})

test('what may not pause is refused at once, also beside something that may', async () => {
  for (const pauses of [[0], [20, 0]]) {
    const { why, seconds } = await gated(['-', '1.a'], ...pauses)
    assert.match(why ?? '', refused)
    assert.is(seconds, 0)
  }
})

test('what may pause is waited for until it is back', async () => {
  assert.equal(await gated(['-', '-', '1.a'], 20), { why: null, seconds: 2 })
})

test('what stays away for longer than it may is refused then', async () => {
  const { why, seconds } = await gated(['-'], 20)
  assert.match(why ?? '', refused)
  assert.is(seconds, 20)
})

test('a host that goes, or answers garbage, while it is waited for is refused at once', async () => {
  for (const [answer, words] of [
    ['gone', 'a is gone'],
    ['garbage', 'exit in the "ran" record is "x"'],
  ] as const) {
    const { why, seconds } = await gated(['-', answer, '1.a'], 20)
    assert.match(why ?? '', words)
    assert.is(seconds, 1)
  }
})

test.run()
