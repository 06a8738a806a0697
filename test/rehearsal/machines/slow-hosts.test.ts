import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { slowLabEdits, slowLabFolder } from '../../deployment/slow/slow-lab.ts'
import type { SlowRuns } from './inside/slow.ts'
import { rehearsalLeftovers, runTwinProgram, twinTest } from './rehearse.ts'

twinTest('a slow action gets its maxSeconds, also in rollbacks, and a slow host gets its timeoutFactor', async () => {
  const runs = JSON.parse(await runTwinProgram(slowLabFolder, 'slow.ts', slowLabEdits)) as SlowRuns
  const results = Object.entries(runs).map(([name, { exit, timers, finished, rollbacks }]) => [
    name,
    exit,
    timers,
    finished,
    rollbacks,
  ])
  assert.equal(
    results,
    [
      ['withoutMaxSeconds', 3, ['15 s'], '0', 'deployer'],
      ['withMaxSeconds', 0, ['85 s'], '64', ''],
      ['rolledBackByDeployer', 3, ['85 s'], '0 64', 'deployer'],
      ['duringRollbackByTimer', 0, [], '1 64', 'timer'],
      ['slowArming', 3, [], '', ''],
      // The arming that timed out has finished on its own, and its timer has ended the step without running an action.
      ['slowLogin', 4, [], '', 'timer'],
      ['withFactor', 0, ['60 s'], '14', ''],
    ],
    JSON.stringify(runs),
  )
  assert.match(runs.withoutMaxSeconds.what, /too slow.*maxSeconds of rebuild/)
  assert.match(runs.slowArming.what, /n1 is too slow.*timeoutFactor/)
  assert.match(runs.slowLogin.what, /login is too slow.*timeoutFactor/)
  assert.equal(rehearsalLeftovers(), [])
})

test.run()
