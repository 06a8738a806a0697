/**
 * Tests the planner against a simulator that shares no code with it (simulator/). Rollouts for random labs and for
 * every small lab are run in every order that their waves allow, with every possible host failure.
 * A failure prints the seed of its lab. To run only that seed and print the lab:
 * QUORATE_SEED=1234 npm run -s test:unit -- rollout/simulator
 * QUORATE_EVERY_CASE=1 generates twenty times as many random labs, and tries every four-node lab instead of every
 * seventh. properties.test.ts finds all its injected bugs within the first thousand labs.
 */
import { env } from 'node:process'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import { randomCephCase } from './simulator/ceph-labs.ts'
import { planAndSimulate } from './simulator/plan-and-simulate.ts'
import { type PlannerCase, formatPlannerCase } from './simulator/lab-case.ts'
import { randomPlannerCase } from './simulator/random-lab.ts'
import { enumerateSmallCases } from './simulator/small-labs.ts'
import { sampleCases, isExhaustiveRun } from '../tools/cases.ts'

const cases = isExhaustiveRun ? 20_000 : 1_000

function report(what: string, lab: PlannerCase, faults: readonly string[]): string {
  return [what, ...faults.slice(0, 5), formatPlannerCase(lab)].join('\n')
}

test('rollouts of random labs are safe, and none is refused if a safe order exists', () => {
  const only = env['QUORATE_SEED']
  const seeds = only === undefined ? Array.from({ length: cases }, (_, seed) => seed) : [Number(only)]
  const seen = { rollout: 0, refused: 0 }
  let inTurn = 0
  for (const seed of seeds) {
    const lab = randomPlannerCase(seed)
    const { result, faults } = planAndSimulate(planRollout, lab)
    seen[result.kind] += 1
    if (result.kind === 'rollout' && result.rollout.waves.flat().some(({ lockstep }) => lockstep !== undefined))
      inTurn += 1
    if (faults.length > 0) throw new Error(report(`QUORATE_SEED=${seed}`, lab, faults))
    if (only !== undefined) process.stdout.write(`${formatPlannerCase(lab)}\n${JSON.stringify(result, null, 2)}\n`)
  }
  // The test would prove little if the planner refused all labs, or none.
  if (only === undefined) assert.ok(inTurn > cases / 20, `${inTurn} with hosts that change in turn`)
  if (only === undefined) assert.ok(Math.min(seen.rollout, seen.refused) > cases / 5, JSON.stringify(seen))
})

test('a step that changes several hosts and adds a member precedes the users of that member', () => {
  for (const seed of [5685, 8828]) assert.equal(planAndSimulate(planRollout, randomPlannerCase(seed)).faults, [])
})

test('no rollout takes a Ceph group below its minimum, and none is refused needlessly', () => {
  const seen = { rollout: 0, refused: 0 }
  for (let seed = 0; seed < cases / 25; seed += 1) {
    const lab = randomCephCase(seed)
    const { result, faults } = planAndSimulate(planRollout, lab)
    seen[result.kind] += 1
    if (faults.length > 0) throw new Error(report(`Ceph lab ${seed}`, lab, faults))
  }
  assert.ok(Math.min(seen.rollout, seen.refused) > cases / 200, JSON.stringify(seen))
})

for (const nodes of [1, 2, 3, 4]) {
  test(`rollouts of ${nodes}-node labs with corosync on a VPN are safe`, () => {
    let count = 0
    for (const lab of sampleCases([...enumerateSmallCases(nodes)], nodes < 4 ? 1 : 7)) {
      count += 1
      const { faults } = planAndSimulate(planRollout, lab)
      if (faults.length > 0) throw new Error(report(`lab ${count} of ${nodes} nodes`, lab, faults))
    }
    assert.ok(count > 0)
  })
}

test.run()
