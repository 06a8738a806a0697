import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployEvent } from '../../scripts/lib/hosts/event.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import type { RehearsalFault } from '../../scripts/lib/rehearsal/fault.ts'
import { rollOutOnRehearsalHosts } from '../../scripts/lib/rehearsal/attempts.ts'
import type { RehearsalContext } from '../../scripts/lib/rehearsal/rehearsal-context.ts'
import { stubRehearsalContext } from './stub-context.ts'

const phase: DeployEvent = {
  kind: 'phase',
  step: 1,
  steps: 1,
  hosts: ['a'],
  phase: 'armed',
  detail: '',
  isRollback: false,
}
const went = { exit: 0 } as DeployOutcome
const cut: RehearsalFault = { name: 'wan-cut', host: null, step: 1, phase: 'armed' }

/** A twin that fails either to cut its links or to restore them. */
function context(cannot: 'down' | 'up'): RehearsalContext {
  const twin = {
    names: [],
    setUplinks: (_: string, how: string) =>
      how === cannot ? Promise.reject(new Error('ip: no such device')) : Promise.resolve(),
  }
  const deploy: RehearsalContext['deploy'] = (_, __, report) => {
    report(phase)
    return { outcome: Promise.resolve(went), kill: () => {}, freeze: () => {}, thaw: () => {} }
  }
  const revisions = { before: { rendering: { hosts: {} } }, after: { rendering: { hosts: {} } } }
  return stubRehearsalContext({ twin, revisions, nodes: ['a'], deploy })
}

for (const [cannot, what, verb] of [
  ['down', 'injected', 'injected'],
  ['up', 'fixed', 'fixed'],
] as const) {
  test(`a fault that cannot be ${what} is reported, and the rehearsal continues`, async () => {
    const { faultError, recovery } = await rollOutOnRehearsalHosts(context(cannot), cut, false, () => {})
    assert.is(faultError, `wan-cut on a at step 1, phase armed could not be ${verb}: ip: no such device`)
    assert.is(recovery, went)
  })
}

test('the deployer is paused until a unit fault has been installed', async () => {
  const said: string[] = []
  const machine = {
    root: '/nonexistent',
    exec: (words: readonly string[]) => {
      said.push(words.slice(0, 2).join(' '))
      return Promise.resolve({ exit: 0, stdout: 'active', stderr: '' })
    },
  }
  const acts = [{ unit: 'x.service', do: 'restart' }]
  const rollout = { waves: [[{ id: 1, writes: [{ host: 'a', acts }] }]] }
  const deploy = (_: unknown, __: unknown, report: (event: DeployEvent) => void) => {
    setImmediate(() => report({ kind: 'planned', rollout, steps: 1 } as unknown as DeployEvent))
    setImmediate(() => report({ ...phase, phase: 'gated' }))
    const outcome = new Promise((resolve) => void setTimeout(() => resolve(went), 20))
    return { outcome, kill: () => {}, freeze: () => said.push('freeze'), thaw: () => said.push('thaw') }
  }
  const stage = {
    ...context('down'),
    twin: { names: [], machine: () => machine },
    deploy,
  } as unknown as RehearsalContext
  const dies: RehearsalFault = { name: 'unit-dies', host: null, step: 1, phase: 'gated' }
  const { faultError, injectedFault, stateAfterFault } = await rollOutOnRehearsalHosts(stage, dies, false, () => {})
  assert.is(faultError, null)
  assert.is(injectedFault?.unit, 'x.service')
  assert.equal(stateAfterFault?.unit, { before: 'active', after: 'active' })
  assert.is(said[0], 'freeze')
  assert.is(said.indexOf('thaw') - 1, said.indexOf('systemctl daemon-reload'))
})

test('a unit fault is reported as not injected if the step restarts no unit', async () => {
  const stage = context('down')
  const { faultError } = await rollOutOnRehearsalHosts(stage, { ...cut, name: 'config-refused' }, false, () => {})
  assert.is(
    faultError,
    'config-refused on a at step 1, phase armed could not be injected: step 1 does not restart any unit on a',
  )
})

test.run()
