import * as assert from 'uvu/assert'
import { runDockerTwinProgram } from './docker-twin.ts'
import { twinTest } from './rehearse.ts'

twinTest('an item of custom.yaml installs, updates, rolls back and removes a Compose project', async () => {
  assert.is(await runDockerTwinProgram('compose.ts'), 'passed')
})

twinTest.run()
