/** Prints the figures of docs/reference/figures.md. They need an idle machine, and QUORATE_DOWNTIME_MIB=100,5120. */
import * as assert from 'uvu/assert'
import { runDockerTwinProgram } from './docker-twin.ts'
import { twinTest } from './rehearse.ts'

twinTest('an application is updated by hand and by quorate, and the median downtimes are printed', async () => {
  assert.is(await runDockerTwinProgram('applications-downtime.ts', { hasLedger: true }), 'passed')
})

twinTest.run()
