import * as assert from 'uvu/assert'
import type { GithubLab, PullRequest } from './harness/github-lab.ts'
import {
  appPath,
  appSays,
  assertDeployed,
  assertFailed,
  assertSucceeded,
  customItems,
  readReview,
  suiteWithLab,
} from './harness/lab-suite.ts'

const test = suiteWithLab('pull requests')
/** The pull request that the next test continues with. */
let pull: PullRequest

async function reviewHeadline(lab: GithubLab, workflow?: string): Promise<string> {
  await lab.check(pull, workflow)
  return readReview(lab, pull).headline
}

test('the first push deploys only once QUORATE_DEPLOY is "true"', async ({ lab }) => {
  const commit = await lab.commitToMain({ ...customItems(), ...appSays('first') })
  for (const value of ['', 'manual']) {
    lab.variables['QUORATE_DEPLOY'] = value
    assert.equal((await lab.deploy(commit)).jobs, {})
  }
  assert.equal([lab.readOnHosts(appPath), lab.readRefs(), lab.github.asked], [[null, null], {}, []])
  lab.variables['QUORATE_DEPLOY'] = 'true'
  assertDeployed(lab, await lab.deploy(commit), 'first')
})

test('a typo fails the review, and is shown on its line and in the comment', async ({ lab }) => {
  pull = await lab.open({ ...customItems({ app: { files: [appPath], sook: 0 } }), ...appSays('second') })
  const run = await lab.check(pull)
  assertFailed(run)
  assert.match(run.log, /^review: ::error .*file=lab\/services\/custom\.yaml,line=\d+/m)
  assert.match(readReview(lab, pull).headline, /^❌ 1 error in the lab/)
  assert.match(readReview(lab, pull).body, 'sook')
})

test('a second push updates the comment, which does not wait for the rehearsal', async ({ lab }) => {
  await lab.amend(pull, customItems())
  lab.queue(pull, 'rehearsal')
  assert.match(await reviewHeadline(lab), /^✅ .*Rehearsal pending/)
  assert.match(readReview(lab, pull).body, /^-first\n\+second$/m)
})

test('when the rehearsal job dies, the comment says so and loses its ✅', async ({ lab }) => {
  const run = await lab.check(pull, 'rehearsal')
  assertFailed(run)
  assert.match(run.log, 'sudo: refused in the tests: apt-get')
  const { headline, body } = readReview(lab, pull)
  assert.match(headline, /^⚠️ .*The rehearsal did not finish/)
  assert.match(body, `/actions/runs/${run.id})`)
  assert.match(body, /^-first\n\+second$/m)
})

test('the merge deploys the change, and adds no comment', async ({ lab }) => {
  const run = await lab.merge(pull)
  assertDeployed(lab, run, 'second')
  assert.match(run.summary, /^### ✅ /)
  assert.is(lab.listComments(pull).length, 1)
})

test('a variable turns the rehearsal off, and a secret that was never set costs the ✅', async ({ lab }) => {
  lab.variables['QUORATE_REHEARSAL'] = 'false'
  const login = { files: [{ path: '/etc/login.conf', secrets: ['password'] }] }
  pull = await lab.open({ ...customItems({ login }), 'lab/files/all/etc/login.conf.njk': '{{ secrets.password }}\n' })
  assert.equal((await lab.check(pull, 'rehearsal')).jobs, {})
  const headline = await reviewHeadline(lab)
  assert.not.match(headline, '✅')
  assert.match(headline, '1 secret is not set')
  assert.match(readReview(lab, pull).body, 'Missing secrets:** `custom.login.password`')
})

test('once the secret is set, it reaches the hosts and nothing else', async ({ lab }) => {
  const password = 'correct-horse-battery'
  lab.clone.git('switch', '-q', pull.branch)
  lab.quorate(['secrets', 'keygen'])
  lab.quorate(['secrets', 'set', 'custom.login.password'], password)
  await lab.amend(pull, {})
  assert.not.match(await reviewHeadline(lab), 'not set')
  assert.match(readReview(lab, pull).headline, 'Rehearsal turned off')
  lab.secrets['SOPS_AGE_KEY'] = lab.readAgeKey()
  const run = await lab.merge(pull)
  assertDeployed(lab, run, 'second')
  assert.equal(lab.readOnHosts('/etc/login.conf'), [`${password}\n`, `${password}\n`])
  assert.not.match(run.log + run.summary + JSON.stringify(lab.github.afterMerge), password)
})

test('a new pin of an action is reviewed as a change of code', async ({ lab }) => {
  const path = '.github/workflows/pull-request.yml'
  pull = await lab.open({ [path]: (await lab.clone.read(path)).replace(/checkout@\w+/, `checkout@${'a'.repeat(40)}`) })
  assertSucceeded(await lab.check(pull))
  assert.match(readReview(lab, pull).headline, /^⚠️ .*Also changes code/)
  assert.match(readReview(lab, pull).body, path)
})

test('after a rollback, a change of the README has no ✅, because its merge undoes the rollback', async ({ lab }) => {
  const first = lab.clone.git('rev-list', '--max-parents=0', 'main').trim()
  assertDeployed(lab, await lab.dispatch('deploy', { at: first }), 'first', first)
  pull = await lab.open({ 'README.md': 'Another text.\n' })
  const headline = await reviewHeadline(lab)
  assert.match(headline, /^⚠️ Changes no host by itself\. Also deploys \d earlier commits/)
  assert.match(readReview(lab, pull).body, '#### Merged but not deployed')
  assertDeployed(lab, await lab.merge(pull), 'second')
})

test.run()
