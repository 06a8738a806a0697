import * as assert from 'uvu/assert'
import type { PullRequest } from './harness/github-lab.ts'
import { appSays, assertAppSays, assertDeployed, deployFirstVersion, suiteWithLab } from './harness/lab-suite.ts'
import { ownRunnerLabel } from './harness/run-act.ts'

const test = suiteWithLab('manual runs')
/** The pull request that the next test continues with. */
let pull: PullRequest

test('a manual run from another branch is refused, and opens no issue', async ({ lab }) => {
  await deployFirstVersion(lab)
  const before = lab.readRefs()
  pull = await lab.open(appSays('second'))
  const run = await lab.dispatch('deploy', {}, pull.branch)
  assert.equal(run.jobs, { deploy: 'failure' }, run.log)
  assert.match(run.log, /::error::.*only from main.*"at"/)
  assertAppSays(lab, 'first')
  assert.equal([lab.readRefs(), lab.listOpenIssues()], [before, []])
})

test('a branch is deployed with "at", and after its squash merge the next change deploys', async ({ lab }) => {
  const head = lab.clone.git('rev-parse', pull.branch).trim()
  assertDeployed(lab, await lab.dispatch('deploy', { at: pull.branch }), 'second', head)
  assertDeployed(lab, await lab.merge(pull, 'squash'), 'second')
  assertDeployed(lab, await lab.push(appSays('third')), 'third')
})

test("a rollback on the lab's own runner works while no job can start on GitHub's runners", async ({ lab }) => {
  Object.assign(lab.variables, { QUORATE_RUNNER: ownRunnerLabel, QUORATE_CELLS: '2' })
  lab.hasMinutes = false
  const run = await lab.dispatch('deploy', { at: 'HEAD^' })
  assert.equal(run.jobs, { deploy: 'success', record: 'failure', announce: 'failure' }, run.log)
  assert.match(run.summary, /^### ✅ /)
  assertAppSays(lab, 'second')
})

test('the next merge deploys, although the refs have missed that rollback', async ({ lab }) => {
  lab.hasMinutes = true
  assertDeployed(lab, await lab.push({ 'README.md': 'Another text.\n' }), 'third')
})

test.run()
