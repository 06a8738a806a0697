import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import type { RehearsalFault } from '../../scripts/lib/rehearsal/fault.ts'
import { buildRehearsalReport, type RehearsalObservations } from '../../scripts/lib/rehearsal/build-report.ts'
import type { RehearsalRequest } from '../../scripts/lib/rehearsal/request.ts'
import type { RehearsalSamples } from '../../scripts/lib/rehearsal/sampling/host-sampler.ts'
import type { StateAfterFault } from '../../scripts/lib/rehearsal/attempts.ts'

const rendering = { lab: 'x', hosts: {} }
const topology = { nodes: [], guests: [], testClients: [], segments: [] }

/** Builds the report for one rollout that was hit by a unit fault, followed by a successful recovery run. */
function buildFaultReport(name: RehearsalFault['name'], exit: number, stateAfterFault: StateAfterFault) {
  const fault: RehearsalFault = { name, host: 'a', step: 1, phase: 'gated' }
  const failure =
    exit === 0
      ? null
      : ({
          code: 'group-unhealthy',
          what: 'x.service does not start',
          where: 'a',
          now: 'as before',
          next: 'look',
        } as const)
  const outcome = { exit, failure } as DeployOutcome
  const injectedFault = { fault, host: 'a', at: 0, unit: 'x.service' }
  const times = new Map<number, { from: number; to: number }>()
  const rolled = {
    outcome,
    recovery: { exit: 0 } as DeployOutcome,
    rollout: null,
    times,
    injectedFault,
    stateAfterFault,
    faultError: null,
  }
  const round = {
    result: { ...rolled, startedAt: 0, endedAt: 1000 },
    healthProblem: null,
    checkedAt: 1500,
    fileStates: { a: 'new' },
  }
  const seen = {
    attempts: [round],
    stopReason: null,
    powerLossTests: [],
    sampled: { series: [], agreementHistories: [] },
    groups: [],
    linkShapingErrors: new Map<string, string>(),
    cpuStarvation: null,
  }
  const seconds = { boot: 1, base: 1, rollout: 1, total: 3 }
  const request = {
    topology,
    before: rendering,
    after: rendering,
    omittedServices: [],
    base: null,
    commit: null,
    faults: [fault],
  }
  return buildRehearsalReport(request as unknown as RehearsalRequest, {
    ...seen,
    isFirstDeployment: false,
    seconds,
  } satisfies RehearsalObservations)
}

const alive = { before: 'active', after: 'active' }
const dead = { before: 'active', after: 'failed' }

test('a rejected configuration that is fully rolled back is not a violation, and the report gives the result', () => {
  const { violations, faults } = buildFaultReport('config-refused', 3, { fileStates: { a: 'old' }, unit: alive })
  assert.equal(violations, [])
  assert.is(faults[0]?.rollout, 'failed with exit code 3: x.service does not start')
})

test('the report mentions a unit that died without the rollout noticing', () => {
  const { violations, faults } = buildFaultReport('unit-dies', 0, { fileStates: { a: 'new' }, unit: dead })
  assert.equal(violations, [])
  assert.is(faults[0]?.rollout, 'succeeded without noticing that x.service on a is failed')
})

const against: readonly (readonly [
  what: string,
  name: RehearsalFault['name'],
  exit: number,
  stateAfterFault: StateAfterFault,
  why: string,
])[] = [
  [
    'claims a complete rollback but leaves new files',
    'unit-dies',
    3,
    { fileStates: { a: 'old', b: 'mixed: /etc/x new' }, unit: alive },
    'b was not completely rolled back: mixed: /etc/x new',
  ],
  [
    'leaves the unit dead after its rollback',
    'unit-dies',
    3,
    { fileStates: { a: 'old' }, unit: dead },
    'everything was rolled back, but x.service is failed',
  ],
  [
    'continues although the unit rejected its configuration',
    'config-refused',
    0,
    { fileStates: { a: 'new' }, unit: alive },
    'x.service rejected its configuration, but the rollout continued',
  ],
]
for (const [what, name, exit, left, why] of against) {
  test(`a violation is reported if a rollout ${what}`, () => {
    assert.equal(buildFaultReport(name, exit, left).violations, [`with ${name} on a at step 1, phase gated: ${why}`])
  })
}

test('a group below its minimum is a violation, unless the outage was accepted', () => {
  const member = { id: 'web@a', host: 'a', votes: 0, needs: [], provides: [], up: [] }
  const group = { id: 'web', kind: 'pool', minimum: 1, soakSeconds: 0, members: [member], agree: [] } as const
  const samples = Array.from({ length: 10 }, (_, nth) => ({ at: nth * 1000, isUp: nth < 3 || nth > 6 }))
  const rolled = {
    recovery: null,
    rollout: null,
    times: new Map(),
    injectedFault: null,
    stateAfterFault: null,
    faultError: null,
  }
  const outcome = { exit: 0, failure: null } as unknown as DeployOutcome
  const round = {
    result: { ...rolled, outcome, startedAt: 0, endedAt: 9000 },
    healthProblem: null,
    checkedAt: 9000,
    fileStates: { a: 'new' },
  }
  const violationsWith = (acceptOutage: readonly string[]) => {
    const request = { topology, before: rendering, after: rendering, omittedServices: [], faults: [], acceptOutage }
    return buildRehearsalReport(request as unknown as RehearsalRequest, {
      attempts: [round],
      stopReason: null,
      powerLossTests: [],
      sampled: {
        series: [{ id: 'web@a', kind: 'member', intervalMs: 1000, samples }],
        agreementHistories: [],
      } as unknown as RehearsalSamples,
      groups: [group],
      linkShapingErrors: new Map(),
      cpuStarvation: null,
      isFirstDeployment: false,
      seconds: { boot: 1, base: 1, rollout: 1, total: 3 },
    }).violations
  }
  assert.equal(violationsWith([]), ['web dropped to 0, below its minimum of 1'])
  assert.equal(violationsWith(['web']), [])
})

test.run()
