import * as assert from 'uvu/assert'
import { runDockerTwinProgram } from './docker-twin.ts'
import { twinTest } from './rehearse.ts'

twinTest('projects with several containers keep their data, and change only where they must', async () => {
  assert.is(await runDockerTwinProgram('applications-projects.ts'), 'passed')
})

twinTest.run()
