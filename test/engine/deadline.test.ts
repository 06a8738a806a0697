import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Probe } from '../../renderers/renderer.ts'
import { computeStepRollbackDeadline } from '../../scripts/lib/engine/step/deadline.ts'
import type { HealthCheckSpec } from '../../scripts/lib/hosts/groups/group-health.ts'
import { buildHostHealthCheckSpec } from '../../scripts/lib/hosts/groups/host-health.ts'
import type { Step } from '../../scripts/lib/rollout/rollout.ts'

const probe = (withinSeconds: number): Probe => ({ title: 'well', run: ['true'], exit: [0], withinSeconds })

const view = (id: string, host: string, withinSeconds: number, soakSeconds: number): HealthCheckSpec => {
  const members = [{ id: `${id}@${host}`, host, votes: 1, needs: [], provides: [], up: [probe(withinSeconds)] }]
  return { group: { id, kind: 'quorum', minimum: 1, soakSeconds, members, agree: [] }, members }
}

const step = (more: Partial<Step> = {}): Step => ({
  id: 1,
  service: 'vpn',
  part: 'vpn',
  layer: 6,
  writes: [{ host: 'a', changes: [], acts: [] }],
  affects: ['a'],
  interrupts: ['votes@a'],
  maxSeconds: 5,
  groups: [{ group: 'votes', kind: 'quorum', before: 3, during: 2, needs: 2, margin: 0 }],
  gate: ['votes'],
  missing: [],
  whole: ['votes'],
  completes: [],
  ways: [],
  because: [],
  ...more,
})

const healthChecks = [view('votes', 'a', 60, 15), view('names', 'b', 90, 2)]

test("the rollback deadline is the units' time plus the longest applicable wait, the soak and a 15 s reserve", () => {
  const options = {
    healthChecks: [buildHostHealthCheckSpec('a', [probe(10), probe(2)]), ...healthChecks],
    watchdogHosts: [],
    pace: 1,
  }
  assert.equal(computeStepRollbackDeadline(step(), options), {
    kind: 'armed',
    seconds: 5 + 60 + 15 + 15,
    soakSeconds: 15,
  })
  const apart = step({ interrupts: [], writes: [{ host: 'c', changes: [], acts: [] }], maxSeconds: 0, groups: [] })
  const own = buildHostHealthCheckSpec('c', [probe(10), probe(2)])
  assert.equal(computeStepRollbackDeadline(apart, { ...options, healthChecks: [own, ...healthChecks] }), {
    kind: 'armed',
    seconds: 10 + 15 + 15,
    soakSeconds: 15,
  })
  const completing = step({ completes: ['names'] })
  assert.equal(computeStepRollbackDeadline(completing, options), {
    kind: 'armed',
    seconds: 5 + 90 + 15 + 15,
    soakSeconds: 15,
  })
})

test('while HA is armed, a step that interrupts a quorum gets a deadline of 24 s', () => {
  const options = { healthChecks, watchdogHosts: ['a'], pace: 1 }
  assert.equal(computeStepRollbackDeadline(step(), options), { kind: 'armed', seconds: 24, soakSeconds: 15 })
  assert.equal(computeStepRollbackDeadline(step({ maxSeconds: 6 }), options), {
    kind: 'armed',
    seconds: 24,
    soakSeconds: 15,
  })
})

test('while HA is armed, a membership change gets the 24 s deadline too, although it interrupts no member', () => {
  const groups = [{ group: 'votes', kind: 'quorum', before: 3, during: 3, needs: 2, margin: 1 }] as const
  const membership = step({ layer: 8, interrupts: [], maxSeconds: 0, groups })
  const options = { healthChecks, watchdogHosts: ['a'], pace: 1 }
  assert.equal(computeStepRollbackDeadline(membership, options), { kind: 'armed', seconds: 24, soakSeconds: 15 })
  const slow = [view('votes', 'a', 60, 22)]
  assert.is(computeStepRollbackDeadline(membership, { ...options, healthChecks: slow }).kind, 'refused')
})

test('a step that needs more than 24 s is refused, with the figures, only while HA is armed', () => {
  const options = { healthChecks, watchdogHosts: ['a', 'b'], pace: 1 }
  const refused = computeStepRollbackDeadline(step({ maxSeconds: 30 }), options)
  assert.is(refused.kind, 'refused')
  const why = refused.kind === 'refused' ? refused.why : ''
  assert.match(why, 'HA is armed on a, b')
  assert.match(why, 'within 24 s, but this step needs 48 s (units 30 s, soak 15 s, confirmation 3 s)')
  assert.is(computeStepRollbackDeadline(step({ maxSeconds: 30 }), { ...options, watchdogHosts: [] }).kind, 'armed')
})

test('a step that interrupts no quorum keeps its normal deadline while HA is armed', () => {
  const options = { healthChecks, watchdogHosts: ['a'], pace: 1 }
  const pool = step({ groups: [{ group: 'votes', kind: 'pool', before: 3, during: 2, needs: 2, margin: 0 }] })
  assert.equal(computeStepRollbackDeadline(pool, options), { kind: 'armed', seconds: 95, soakSeconds: 15 })
  const steady = step({ groups: [{ group: 'votes', kind: 'quorum', before: 3, during: 3, needs: 2, margin: 0 }] })
  assert.equal(computeStepRollbackDeadline(steady, options), { kind: 'armed', seconds: 95, soakSeconds: 15 })
})

test.run()
