/**
 * Changes, removes and restores a sample of one lab's settings on simulated hosts. every-deployed.test.ts covers all
 * settings. Another seed selects another sample: QUORATE_SEED=7 npm run -s test:unit -- settings/deployed
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { seededDice } from '../rollout/simulator/dice.ts'
import { batchSettingCases } from './batch.ts'
import { buildSettingCase } from './setting-cases.ts'
import { deploySettingBatches, deployedLabNames, deployedSettings } from './deployment.ts'

const count = 10

test('a sample of settings can be changed together, removed and set again on simulated hosts', async () => {
  const seed = Number(process.env['QUORATE_SEED'] ?? 1)
  const dice = seededDice(seed)
  const lab = dice.pick(deployedLabNames)
  const known = deployedSettings(lab)
  const some = new Set(Array.from({ length: count }, () => dice.pick(known)))
  const batches = batchSettingCases([...some].map(buildSettingCase))
  const { deployments, wrong } = await deploySettingBatches(batches.slice(0, 1))
  const keys = batches[0]?.keys.join(', ')
  process.stdout.write(`QUORATE_SEED=${seed}: ${deployments} deployments of the lab "${lab}" with ${keys}\n`)
  assert.equal(wrong, [])
  assert.ok(deployments > 0, 'the sample has a setting that changes a host')
})

test.run()
