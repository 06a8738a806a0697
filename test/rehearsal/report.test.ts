import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Step } from '../../scripts/lib/rollout/rollout.ts'
import {
  clientServiceDependencyIds,
  findSplitBrains,
  measureInjectedFaultImpact,
  measureGroupAvailability,
  measureStepOutages,
  type StepWindow,
} from '../../scripts/lib/rehearsal/report.ts'
import type { SampleSeries } from '../../scripts/lib/rehearsal/sampling/series.ts'

const step = (id: number, interrupts: readonly string[], maxSeconds: number): Step => ({
  id,
  service: 'tinc',
  part: 'tinc.cluster',
  layer: 6,
  writes: [{ host: 'a', changes: [], acts: [] }],
  affects: ['a'],
  interrupts,
  maxSeconds,
  groups: [],
  gate: [],
  missing: [],
  whole: [],
  completes: [],
  ways: [],
  because: [],
})

/** A series that is healthy except between `from` and `to` seconds, sampled ten times a second for twenty seconds. */
function series(id: string, kind: SampleSeries['kind'], from: number, to: number): SampleSeries {
  const samples = Array.from({ length: 200 }, (_, index) => {
    const at = index * 100
    return { at, isUp: at < from * 1000 || at >= to * 1000 }
  })
  return { id, kind, intervalMs: 100, samples }
}

const during = (first: Step): StepWindow => ({ step: first, from: 4000, to: 12_000 })
const findViolations = (interrupts: readonly string[], maxSeconds: number, from: number, to: number) =>
  measureStepOutages(
    [during(step(1, interrupts, maxSeconds))],
    [series('net:cluster@a', 'attachment', from, to)],
    new Map(),
    0,
  ).violations

test('a declared interruption within its declared maximum is not a violation', () => {
  assert.equal(findViolations(['net:cluster@a'], 5, 5, 8), [])
})

test('an interruption that exceeds its declared maximum is reported with both durations', () => {
  assert.equal(findViolations(['net:cluster@a'], 1, 5, 8), [
    'net:cluster@a was down for 3.0 s during step 1 (tinc.cluster), longer than the declared maximum of 1 s',
  ])
})

test('an undeclared interruption is reported', () => {
  assert.equal(findViolations(['net:services@a'], 5, 5, 8), [
    'net:cluster@a was down for 3.0 s during step 1 (tinc.cluster), but no interruption was declared',
  ])
})

test('an outage is blamed on a step only if the service had responded before', () => {
  const missed = (from: number) =>
    measureStepOutages([during(step(1, [], 0))], [series('Prometheus', 'offer', from, 20)], new Map(), 0).violations
  assert.equal(missed(0), [])
  assert.is(missed(1).length, 1)
})

test("a group's service may be down only for as long as a step declares for one of its members", () => {
  const member = { id: 'keepalived@a', host: 'a', votes: 1, needs: [], provides: [], up: [] }
  const offers = [{ title: 'the router', network: 'services', kind: 'address', address: '10.0.1.1' }] as const
  const missed = (interrupts: readonly string[], maxSeconds: number) =>
    measureStepOutages(
      [during(step(1, interrupts, maxSeconds))],
      [series('the router', 'offer', 5, 8)],
      clientServiceDependencyIds([{ members: [member], offers }], [{ network: 'services', node: 'c' }]),
      0,
    ).violations
  assert.equal(missed(['keepalived@a'], 3), [])
  assert.equal(missed(['net:services@c'], 3), [], 'the test client itself is disconnected')
  assert.equal(missed(['keepalived@a'], 2), [
    'the router was down for 3.0 s during step 1 (tinc.cluster), longer than the declared maximum of 2 s',
  ])
  assert.equal(missed(['keepalived@b'], 3), [
    'the router was down for 3.0 s during step 1 (tinc.cluster), but no interruption was declared',
  ])
})

test('a gap of 0.8 s is treated as load on the machine, not as an interruption', () => {
  assert.equal(findViolations([], 0, 5, 5.8), [])
})

test('each step reports the measured outages next to the predicted ones', () => {
  const { steps } = measureStepOutages(
    [during(step(1, ['net:cluster@a'], 5))],
    [series('net:cluster@a', 'attachment', 5, 8)],
    new Map(),
    1000,
  )
  assert.equal(steps, [
    {
      id: 1,
      part: 'tinc.cluster',
      hosts: ['a'],
      from: 3,
      to: 11,
      predicted: { interrupts: ['net:cluster@a'], maxSeconds: 5 },
      measured: [{ id: 'net:cluster@a', seconds: 3 }],
    },
  ])
})

const members = ['a', 'b', 'c'].map((host) => ({
  id: `corosync@${host}`,
  host,
  votes: 1,
  needs: [],
  provides: [],
  up: [],
}))
const group = { id: 'corosync', kind: 'quorum', minimum: 2, members } as const

test("a group's availability is its lowest vote count at any one moment", () => {
  const all = [
    series('corosync@a', 'member', 5, 8),
    series('corosync@b', 'member', 7, 9),
    series('corosync@c', 'member', 12, 13),
  ]
  assert.equal(measureGroupAvailability([group], all, 0, 19_000), [
    { id: 'corosync', kind: 'quorum', all: 3, needs: 2, fewest: 1 },
  ])
  const apart = [
    series('corosync@a', 'member', 5, 6),
    series('corosync@b', 'member', 7, 9),
    series('corosync@c', 'member', 12, 13),
  ]
  assert.is(measureGroupAvailability([group], apart, 0, 19_000)[0]?.fewest, 2)
})

test('the impact of a fault counts long outages, and ignores short gaps that load may cause', () => {
  const killed = { name: 'node-killed', host: 'a', when: 'after the rollout', rollout: null, wholeAfterSeconds: 4 }
  const groups = [{ ...group, soakSeconds: 0, agree: [] }]
  const left = (of: readonly SampleSeries[]) =>
    measureInjectedFaultImpact({ ...killed, from: 4000, to: 19_000 }, groups, of, ['a']).fewest
  const a = series('corosync@a', 'member', 5, 15)
  assert.equal(left([a, series('corosync@b', 'member', 7, 7.5)]), [{ group: 'corosync', fewest: 1 }])
  assert.equal(left([a, series('corosync@b', 'member', 7, 9)]), [{ group: 'corosync', fewest: 0 }])
  // The killed host produces no samples. Any other host with a long gap in its samples may just be busy.
  const silent = (id: string, from: number, to: number) => {
    const all = series(id, 'member', 0, 0)
    return { ...all, samples: all.samples.filter(({ at }) => at < from * 1000 || at >= to * 1000) }
  }
  assert.equal(left([silent('corosync@a', 5, 15), silent('corosync@b', 6, 14)]), [{ group: 'corosync', fewest: 1 }])
})

test('two simultaneous VIP owners are reported as split brain, and a handover is not', () => {
  const said = (host: string, from: number, to: number) => ({
    group: 'keepalived',
    title: 'the owner of 10.0.1.1',
    across: 'one' as const,
    host,
    readings: Array.from({ length: 20 }, (_, index) => ({
      at: index * 1000,
      value: index >= from && index < to ? '10.0.1.1/24' : '',
    })),
  })
  assert.equal(findSplitBrains([said('a', 0, 8), said('b', 8, 20)], 0, 20_000), [])
  assert.equal(findSplitBrains([said('a', 0, 8), said('b', 5, 20)], 0, 20_000), [
    'the owner of 10.0.1.1: claimed by both a and b for 2.0 s',
  ])
  const off = (host: string, from: number, to: number) => {
    const { readings, ...rest } = said(host, 0, 20)
    return { ...rest, readings: readings.filter(({ at }) => at < from * 1000 || at >= to * 1000) }
  }
  assert.equal(findSplitBrains([off('a', 5, 15), said('b', 6, 14)], 0, 20_000), [], 'a was off meanwhile')
  assert.is(findSplitBrains([off('a', 5, 15), said('b', 6, 18)], 0, 20_000).length, 1)
})

test.run()
