import * as assert from 'uvu/assert'
import { generateSshKeyPair } from '../../../scripts/lib/simulator/ssh-server.ts'
import {
  appSays,
  assertAppSays,
  assertDeployed,
  assertFailed,
  deployFirstVersion,
  readOnlyIssue,
  suiteWithLab,
} from './harness/lab-suite.ts'

const test = suiteWithLab('runs that change no host')

test('two merges that wait in the queue deploy in order', async ({ lab }) => {
  await deployFirstVersion(lab)
  const [older, newer] = [await lab.commitToMain(appSays('second')), await lab.commitToMain(appSays('third'))]
  assertDeployed(lab, await lab.deploy(older), 'second')
  assertDeployed(lab, await lab.deploy(newer), 'third')
})

test('an older commit that runs last changes nothing, and opens no issue', async ({ lab }) => {
  const [older, newer] = [await lab.commitToMain(appSays('fourth')), await lab.commitToMain(appSays('fifth'))]
  assertDeployed(lab, await lab.deploy(newer), 'fifth')
  assert.match((await lab.deploy(older)).summary, /^### ⏭️ /)
  assertAppSays(lab, 'fifth')
  assert.equal([lab.readRefs(), lab.github.afterMerge.issues], [{ deployed: newer }, []])
})

test('a run in which npm ci fails leaves no ref and no branch, and the next merge deploys', async ({ lab }) => {
  const before = lab.readRefs()
  const run = await lab.withoutRegistry(() => lab.push(appSays('sixth')))
  assertFailed(run)
  assert.match(run.log, 'deploy: npm error')
  assert.equal(lab.readRefs(), before)
  assertDeployed(lab, await lab.push(appSays('after the outage')), 'after the outage')
})

test('a wrong SSH key is named in the log and the issue, and a rerun with the right key deploys', async ({ lab }) => {
  const before = lab.readRefs()
  lab.secrets['SSH_KEY'] = generateSshKeyPair().privateKey
  const run = await lab.push(appSays('seventh'))
  lab.secrets['SSH_KEY'] = lab.hosts.privateKey
  assertFailed(run)
  assert.match(run.log, /^deploy: .*n1.*key/m)
  assert.not.match(run.log, 'no drift')
  assert.match(readOnlyIssue(lab), /n1.*key/)
  assert.equal(lab.readRefs(), before)
  assertDeployed(lab, await lab.rerun(run), 'seventh')
})

test.run()
