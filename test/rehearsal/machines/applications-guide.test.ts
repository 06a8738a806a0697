import * as assert from 'uvu/assert'
import { runDockerTwinProgram } from './docker-twin.ts'
import { twinTest } from './rehearse.ts'

twinTest("the guide to applications holds with Debian's Docker", async () => {
  assert.is(await runDockerTwinProgram('applications-guide.ts'), 'passed')
})

twinTest.run()
