import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { analyzeFailureScenarios } from '../../scripts/lib/analysis/analyze-failures.ts'
import { addFailurePredictions } from '../../scripts/lib/review/predictions.ts'
import { collectAvailabilityGroups } from '../../scripts/lib/rollout/groups.ts'
import type { MeasuredFault } from '../../scripts/lib/rehearsal/report.ts'
import { renderVariant } from '../analysis/variant.ts'
import { assertContract } from '../contracts/contract.ts'
import { passedRehearsal } from './rehearsal-reports.ts'

const { lab, rendering } = await renderVariant()
const deaths = analyzeFailureScenarios(lab, rendering, renderers, ['node'])
const killed: MeasuredFault = {
  name: 'node-killed',
  host: 'pve1',
  when: 'after the rollout',
  rollout: null,
  away: [],
  wholeAfterSeconds: 9,
  fewest: [
    { group: 'corosync', fewest: 2 },
    { group: 'dnsmasq', fewest: 1 },
  ],
}
const addPredictions = (fault: MeasuredFault, isStrict = true) =>
  addFailurePredictions({ ...passedRehearsal, faults: [fault] }, deaths, collectAvailabilityGroups(rendering), isStrict)

test('the report lists the predicted group sizes next to the measured ones', () => {
  const report = addPredictions(killed)
  assertContract('rehearsal', report)
  assert.equal(report.faults[0]?.predicted, [
    { group: 'corosync', left: 2 },
    { group: 'dnsmasq', left: 1 },
  ])
  assert.ok(report.well)
})

test('a measurement that differs from the prediction fails the rehearsal only in strict mode', () => {
  const other = { ...killed, fewest: [{ group: 'corosync', fewest: 1 }] }
  assert.ok(addPredictions(other, false).well)
  const { well, violations } = addPredictions(other)
  assert.not.ok(well)
  assert.equal(violations, ['while pve1 was down, corosync dropped to 1, but "quorate failures" predicts 2'])
})

test('a fault during a rollout gets no prediction, because the step takes members down too', () => {
  assert.is(addPredictions({ ...killed, rollout: 'succeeded' }).faults[0]?.predicted, undefined)
})

test.run()
