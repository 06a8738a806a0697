import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { requireHealthyAvailabilityGroups, UnhealthyGroupError } from '../../scripts/lib/engine/step/quorum-gate.ts'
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
    { gateHealthChecks: gate, lost: new Set() },
  ).then(
    () => null,
    (error: unknown) => {
      if (!(error instanceof UnhealthyGroupError)) throw error
      return error.failure.what
    },
  )
  return { why, seconds: clock.now() / 1000 }
}

const refused = /^it is not safe to start: corosync@a: expected "it is in a ring", but /

test('the gate does not wait for a healthy group', async () => {
  assert.equal(await gated(['1.a'], 20), { why: null, seconds: 0 })
})

test('the gate refuses at once if a member that may not pause is down, even next to one that may', async () => {
  for (const pauses of [[0], [20, 0]]) {
    const { why, seconds } = await gated(['-', '1.a'], ...pauses)
    assert.match(why ?? '', refused)
    assert.is(seconds, 0)
  }
})

test('the gate waits for a member that may pause until it is back', async () => {
  assert.equal(await gated(['-', '-', '1.a'], 20), { why: null, seconds: 2 })
})

test('the gate refuses once a member has been down for longer than its allowed pause', async () => {
  const { why, seconds } = await gated(['-'], 20)
  assert.match(why ?? '', refused)
  assert.is(seconds, 20)
})

test('the gate refuses at once if a host becomes unreachable or replies with garbage during the wait', async () => {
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
