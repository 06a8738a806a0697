import * as assert from 'uvu/assert'
import { ensurePackagesOfCommit } from '../../release/versions.ts'
import { runDockerTwinProgram } from './docker-twin.ts'
import { twinTest } from './rehearse.ts'

twinTest("the changelog's steps from 0.3.0 keep a Compose project running, with its port and its data", async () => {
  ensurePackagesOfCommit('cebd34c1')
  assert.is(await runDockerTwinProgram('upgrade-steps.ts'), 'passed')
})

twinTest.run()
