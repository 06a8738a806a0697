/** The short scenario that .ci/run runs. */
import * as assert from 'uvu/assert'
import {
  appSays,
  assertAppSays,
  assertDeployed,
  assertFailed,
  assertSucceeded,
  deployFirstVersion,
  readOnlyIssue,
  readReview,
  suiteWithLab,
} from './harness/lab-suite.ts'

const test = suiteWithLab('a failed merge')

test('the first push deploys the lab', async ({ lab }) => {
  await deployFirstVersion(lab)
})

test('a reviewed merge whose probe fails is rolled back, and is reported in an issue and on its pull request', async ({
  lab,
}) => {
  const { deployed } = lab.readRefs()
  const pull = await lab.open(appSays('broken'))
  assertSucceeded(await lab.check(pull))
  assert.match(readReview(lab, pull).body, /^-first\n\+broken$/m)
  const run = await lab.merge(pull)
  assertFailed(run)
  assertAppSays(lab, 'first')
  assert.is(lab.readRefs()['deployed'], deployed)
  assert.match(readOnlyIssue(lab), 'the application works')
  assert.match(lab.listComments(pull)[1] ?? '', 'the application works')
  assert.is(lab.github.afterMerge.statuses.find(({ sha }) => sha === run.trigger.commit)?.state, 'failure')
})

test('the merge of a correction deploys, and closes the issue', async ({ lab }) => {
  assertDeployed(lab, await lab.merge(await lab.open(appSays('corrected'))), 'corrected')
})

test.run()
