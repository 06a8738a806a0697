/** Changes, removes and restores every setting of several labs on simulated hosts, with many settings per commit. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { batchSettingCases } from './batch.ts'
import { buildSettingCase } from './setting-cases.ts'
import { deploySettingBatches, deployedLabNames, deployedSettings } from './deployment.ts'

for (const lab of deployedLabNames) {
  test(`every setting of the lab "${lab}" can be changed, removed and set again`, async () => {
    const known = deployedSettings(lab)
    const { deployments, wrong } = await deploySettingBatches(batchSettingCases(known.map(buildSettingCase)))
    process.stdout.write(`${lab}: ${known.length} settings in ${deployments} deployments\n`)
    assert.equal(wrong, [])
    assert.ok(deployments > 0)
  })
}

test.run()
