import * as assert from 'uvu/assert'
import {
  appSays,
  assertAppSays,
  assertDeployed,
  assertFailed,
  assertSucceeded,
  customItems,
  deployFirstVersion,
  readOnlyIssue,
  readReview,
  rejectBroken,
  suiteWithLab,
} from './harness/lab-suite.ts'

const test = suiteWithLab('merges with a step that fails')

const findRevertBranch = (issue: string) => /quorate\/revert-\w+/.exec(issue)?.[0] ?? 'no revert branch'

test('a failed probe is in the log, and once in the issue, which offers a revert branch', async ({ lab }) => {
  await deployFirstVersion(lab)
  const run = await lab.merge(await lab.open(appSays('broken')))
  assertFailed(run)
  assertAppSays(lab, 'first')
  assert.match(run.log, /^deploy: .*the application works/m)
  const issue = readOnlyIssue(lab)
  assert.is(issue.split('the application works').length - 1, 1, issue)
  assert.is(findRevertBranch(issue), `quorate/revert-${run.trigger.commit.slice(0, 12)}`)
})

test('a pull request that would repeat the failed step has no ✅, and its merge is held', async ({ lab }) => {
  const pull = await lab.open({ 'README.md': 'Another text.\n' })
  await lab.check(pull)
  assert.match(readReview(lab, pull).headline, /^⚠️ .*held/)
  const run = await lab.merge(pull)
  assertFailed(run)
  assert.match(run.summary, /^### ✋ /)
  assert.not.match(run.log, 'files installed')
  assert.match(readOnlyIssue(lab), 'the application works')
})

test('the merge of the revert branch closes the issue, and leaves no branch behind', async ({ lab }) => {
  const pull = lab.openFrom(findRevertBranch(readOnlyIssue(lab)))
  assertSucceeded(await lab.check(pull))
  assert.match(readReview(lab, pull).headline, 'Reverts 1 undeployed commit')
  assert.not.match(readReview(lab, pull).body, /also get|Also deploys|held/)
  assertDeployed(lab, await lab.merge(pull), 'first')
  assert.equal(Object.keys(lab.readRefs()), ['deployed'])
})

test('a failed command of a new item is rolled back, and a correction deploys and deletes the revert branch', async ({
  lab,
}) => {
  const path = '/etc/stack.conf'
  const stack = { files: [path], onChange: [{ run: rejectBroken(path) }] }
  assertFailed(await lab.push({ ...customItems({ stack }), [`lab/files/all${path}`]: 'broken\n' }))
  assert.equal(lab.readOnHosts(path), [null, null])
  assert.match(readOnlyIssue(lab), 'quorate/revert-')
  assert.not.match(readOnlyIssue(lab), /reboot/i)
  assertDeployed(lab, await lab.push({ [`lab/files/all${path}`]: 'corrected\n' }), 'first')
  assert.equal(lab.readOnHosts(path), ['corrected\n', 'corrected\n'])
  assert.equal(Object.keys(lab.readRefs()), ['deployed'])
})

test.run()
