import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { collectChecks } from '../../scripts/lib/hosts/operations/checks.ts'
import { createOperationRunner } from '../../scripts/lib/hosts/operations/runner.ts'
import { buildDeploymentOutcome } from '../../scripts/lib/deploy/outcome.ts'
import { createApplicationProgress } from '../../scripts/lib/engine/held-applications.ts'
import type { RunProgress } from '../../scripts/lib/engine/run.ts'
import type { Rollout } from '../../scripts/lib/rollout/rollout.ts'
import { renderSmallLab } from '../deployment/labs/small-lab.ts'
import type { StepResult } from '../../scripts/lib/engine/step/step-result.ts'

/** The outcome reported for n1, given how the two steps that write to it ended. */
function hostAfter(ends: Readonly<Record<number, 'confirmed' | 'reverted'>>) {
  const step = (id: number) => ({ id, writes: [{ host: 'n1', changes: [{}] }] })
  const all = Object.entries(ends).map(([id, end]) => ({ id: Number(id), end }))
  const back = all.filter(({ end }) => end === 'reverted').map(({ id }) => [id, 'reverted'] as const)
  const progress: RunProgress = {
    facts: new Map([['n1', {}]]) as unknown as RunProgress['facts'],
    rollout: { digest: '0', waves: [[step(1)], [step(2)]] } as unknown as Rollout,
    stepResults: new Map(all.map(({ id }) => [id, { kind: 'confirmed' } as unknown as StepResult])),
    rollbackResults: new Map(back),
    recorded: new Set(),
    ...createApplicationProgress(),
    warnings: new Set(),
    installed: [],
    checks: collectChecks(),
    operations: createOperationRunner(),
  }
  const run = { target: renderSmallLab({ body: 'one' }), commit: null, apply: true, only: [], without: [], progress }
  return buildDeploymentOutcome(run, null).hosts['n1']
}

test("a host's outcome lists the steps that were not started", () => {
  assert.equal(hostAfter({ 1: 'confirmed', 2: 'confirmed' }), { outcome: 'applied', detail: 'steps 1, 2 confirmed' })
  assert.equal(hostAfter({ 1: 'confirmed' }), {
    outcome: 'applied',
    detail: 'step 1 confirmed, step 2 not started',
    notBegun: [2],
  })
  assert.equal(hostAfter({ 1: 'reverted' })?.notBegun, [2])
  assert.equal(hostAfter({})?.notBegun, [1, 2])
})

test.run()
