/** Recovery of a lockstep step that a killed run left unfinished, and hosts whose timers are armed too far apart. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import type { HostFacts, ConfigGenerationState } from '../../../scripts/lib/hosts/state/facts.ts'
import { armLockstepRollbackTimers } from '../../../scripts/lib/engine/step/lockstep.ts'
import { recoverFromKilledDeployment } from '../../../scripts/lib/engine/after-failure/killed-run.ts'
import { wallClock } from '../../../scripts/lib/clock.ts'
import type { StepContext } from '../../../scripts/lib/engine/step/context.ts'
import { fakeSession, completeReply } from '../raw-calls.ts'

/** Returns the calls sent to each host when the hosts are found in these states. */
async function recoveryCalls(states: Readonly<Record<string, ConfigGenerationState>>): Promise<readonly string[]> {
  const calls: string[] = []
  const session = fakeSession((host, verb) => {
    calls.push(`${verb} ${host}`)
    return Promise.resolve({ records: completeReply(verb), refused: null })
  })
  const facts = Object.entries(states).map(([host, state]) => {
    return { host, generations: [{ name: 'g1', state, timerSeconds: 0 }] } as unknown as HostFacts
  })
  await recoverFromKilledDeployment({ session, clock: wallClock, report: () => {} }, facts)
  return calls
}

test('recovery confirms or rolls back a prepared lockstep host, according to the state of the leading host', async () => {
  assert.equal(await recoveryCalls({ n1: 'done', n2: 'prepared', n3: 'done' }), ['confirm n2'])
  assert.equal(await recoveryCalls({ n2: 'prepared', n1: 'confirmed' }), ['settle n1', 'confirm n2'])
  assert.equal(await recoveryCalls({ n2: 'prepared', n1: 'reverted' }), ['revert n2'])
  assert.equal(await recoveryCalls({ n3: 'prepared', n2: 'prepared', n1: 'armed' }), [
    'revert n1',
    'revert n3',
    'revert n2',
  ])
})

test('recovery is refused if every lockstep host is only prepared, so that none shows how the step ended', async () => {
  const error = await recoveryCalls({ n2: 'prepared', n3: 'prepared' }).catch((thrown: unknown) => thrown)
  assert.instance(error, FailureError)
  if (!(error instanceof FailureError)) return
  assert.is(error.exit, 4)
  assertFailure(error.failure, 'step-undecidable')
})

test('a lockstep step is refused if its rollback timers are armed further apart than the service tolerates', async () => {
  const apart = (seconds: number) => {
    let at = 0
    const arm = () => {
      at += seconds * 1000
      return Promise.resolve()
    }
    const tools = { clock: { now: () => at }, session: {} } as unknown as StepContext
    return armLockstepRollbackTimers(tools, { inCharge: 'n1', stop: {}, apartSeconds: 2 }, arm)
  }
  await apart(1.9)
  const error = await apart(2.1).catch((thrown: unknown) => thrown)
  assert.instance(error, FailureError)
})

test.run()
