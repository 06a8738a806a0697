/** Which members the report of a passed safety check names as exceptions. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { StepJob } from '../../scripts/lib/engine/step/job.ts'
import { describeGateHealth } from '../../scripts/lib/engine/step/report-phase.ts'

function describeGate(group: { minimum: number; up: unknown[] }, lost: string[] = []) {
  const members = ['n1', 'n2'].map((host) => ({ id: `web@${host}`, host, up: group.up }))
  const gateHealthChecks = [{ group: { minimum: group.minimum, members } }]
  const job = { step: { missing: ['web@n2'] }, gateHealthChecks, lost: new Set(lost) }
  return describeGateHealth(job as unknown as StepJob, [])
}

test('a host without files is no exception in a group that only needs its hosts to answer', () => {
  assert.is(describeGate({ minimum: 0, up: [] }), 'healthy')
})

test('a missing member is named if its host is lost, or if its group has probes or a minimum', () => {
  const named = 'healthy except for web@n2'
  assert.is(describeGate({ minimum: 0, up: [] }, ['n2']), named)
  assert.is(describeGate({ minimum: 0, up: [{ run: ['true'] }] }), named)
  assert.is(describeGate({ minimum: 1, up: [] }), named)
})

test.run()
