import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { rehearsalLeftovers, runTwinProgram, twinTest } from './rehearse.ts'
import { watchedServices, zerotier } from './watch-cases.ts'

twinTest(
  'a failure in a shortened watch or in a batch is caught and rolled back, and the next run succeeds',
  async () => {
    assert.is(await runTwinProgram('docs/examples/demo', 'watches.ts', watchedServices, [zerotier]), 'passed')
    assert.equal(rehearsalLeftovers(), [])
  },
)

test.run()
