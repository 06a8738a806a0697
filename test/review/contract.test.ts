import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { breachOf } from '../../scripts/lib/review/contract.ts'
import { endings } from './endings.ts'

const refusal = { group: null, service: 'web', part: 'web', host: 'n1', why: 'it would fall', waysOut: [] }
const refused = { format: 1, kind: 'refused', refusals: [refusal] }

test('what a newer quorate says besides is passed over, and all that the contract names is held against it', () => {
  assert.is(breachOf('rollout', refused), null)
  assert.is(breachOf('rollout', { ...refused, refusals: [{ ...refusal, later: 1 }], later: [{ any: 'thing' }] }), null)
  assert.type(breachOf('rollout', { ...refused, refusals: 'none' }), 'string')
  assert.type(breachOf('rollout', { ...refused, kind: 'later' }), 'string')
})

test('a failure without a code, as older releases write it, is accepted', () => {
  const outcomes = Object.values(endings).flatMap(({ outcome }) => (outcome?.failure == null ? [] : [outcome]))
  assert.ok(outcomes.length > 0)
  for (const outcome of outcomes) {
    const older: unknown = JSON.parse(JSON.stringify({ ...outcome, failure: { ...outcome.failure, code: undefined } }))
    assert.is(breachOf('outcome', older), null)
  }
})

test.run()
