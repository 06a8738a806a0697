import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { rehearsalLeftovers, runTwinProgram, twinTest } from './rehearse.ts'

twinTest("the quorum survives an item's script that restarts or stops corosync without declaring it", async () => {
  assert.is(await runTwinProgram('docs/examples/demo', 'own-commands.ts'), 'passed')
  assert.equal(rehearsalLeftovers(), [])
})

test.run()
