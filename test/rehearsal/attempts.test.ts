import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import type { RehearsalFault } from '../../scripts/lib/rehearsal/fault.ts'
import { rehearseRolloutOncePerFault } from '../../scripts/lib/rehearsal/attempts.ts'
import type { RehearsalContext } from '../../scripts/lib/rehearsal/rehearsal-context.ts'
import { stubRehearsalContext } from './stub-context.ts'

/** This fault never triggers, because the deployer reports no step. */
const fault = (step: number): RehearsalFault => ({ name: 'wan-cut', host: null, step, phase: 'armed' })
const before = { rendering: { hosts: {} } }
const after = { rendering: { hosts: {} } }

/**
 * Records what is deployed. `back` is the outcome of returning to the base, and `there` is the outcome of the change.
 */
function context(
  deployed: string[],
  back: Partial<DeployOutcome>,
  there: Partial<DeployOutcome> = { exit: 0 },
): RehearsalContext {
  const deploy = (side: unknown) => {
    deployed.push(side === before ? 'base' : 'change')
    return { outcome: Promise.resolve(side === before ? back : there) }
  }
  const twin = { names: [], machine: () => ({}) }
  return stubRehearsalContext({ twin, revisions: { before, after }, deploy })
}

test('each fault gets its own rollout, and the base is redeployed in between', async () => {
  const deployed: string[] = []
  const { attempts, stopReason } = await rehearseRolloutOncePerFault(
    context(deployed, { exit: 0 }),
    [fault(1), fault(2)],
    false,
    () => {},
  )
  assert.equal(deployed, ['change', 'base', 'change'])
  assert.is(attempts.length, 2)
  assert.is(stopReason, null)
})

test('the base is not redeployed after a fault that is set for after the rollout', async () => {
  const deployed: string[] = []
  // If the rollout failed, no fault is injected afterwards and the rehearsal does not wait for one.
  const unwell = context(deployed, { exit: 0 }, { exit: 4 })
  const { attempts } = await rehearseRolloutOncePerFault(unwell, [fault(0), fault(0), fault(1)], false, () => {})
  assert.equal(deployed, ['change', 'change', 'base', 'change'])
  assert.is(attempts.length, 3)
})

test('without a fault there is one rollout', async () => {
  const deployed: string[] = []
  await rehearseRolloutOncePerFault(context(deployed, { exit: 0 }), [], false, () => {})
  assert.equal(deployed, ['change'])
})

test('if redeploying the base fails, the untested faults are counted', async () => {
  const deployed: string[] = []
  const stuck = context(deployed, { exit: 4 })
  const { attempts, stopReason } = await rehearseRolloutOncePerFault(
    stuck,
    [fault(1), fault(2), fault(3)],
    false,
    () => {},
  )
  assert.equal(deployed, ['change', 'base'])
  assert.is(attempts.length, 1)
  assert.is(
    stopReason,
    '2 faults were not tested: redeploying the base revision failed: the deployment ended without a result',
  )
})

test.run()
