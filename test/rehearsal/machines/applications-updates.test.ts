import * as assert from 'uvu/assert'
import { runDockerTwinProgram } from './docker-twin.ts'
import { twinTest } from './rehearse.ts'

twinTest('an update that migrates its PostgreSQL database and then fails is rolled back with its data', async () => {
  assert.is(await runDockerTwinProgram('applications-updates.ts', { hasLedger: true }), 'passed')
})

twinTest.run()
