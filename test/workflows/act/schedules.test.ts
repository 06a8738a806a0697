import * as assert from 'uvu/assert'
import { generateSshKeyPair } from '../../../scripts/lib/simulator/ssh-server.ts'
import {
  appPath,
  assertFailed,
  assertSucceeded,
  deployFirstVersion,
  readOnlyIssue,
  suiteWithLab,
} from './harness/lab-suite.ts'

const test = suiteWithLab('scheduled workflows')

test('without their variables, they run no job', async ({ lab }) => {
  await deployFirstVersion(lab)
  for (const workflow of ['drift', 'upkeep', 'restore-test']) assert.equal((await lab.schedule(workflow)).jobs, {})
})

test('drift opens an issue for a file that was edited on a host', async ({ lab }) => {
  lab.variables['QUORATE_DRIFT'] = 'true'
  lab.writeOnHost('n2', appPath, 'by hand\n')
  assertSucceeded(await lab.schedule('drift'))
  assert.match(readOnlyIssue(lab), `| \`n2\` | \`${appPath}\` |`)
})

test('drift closes the issue when the edit is undone', async ({ lab }) => {
  lab.writeOnHost('n2', appPath, 'first\n')
  assertSucceeded(await lab.schedule('drift'))
  assert.equal(lab.listOpenIssues(), [])
})

test('with a wrong SSH key, the log of drift says why it failed, and not that there is no drift', async ({ lab }) => {
  lab.secrets['SSH_KEY'] = generateSshKeyPair().privateKey
  const run = await lab.schedule('drift')
  lab.secrets['SSH_KEY'] = lab.hosts.privateKey
  assertFailed(run)
  assert.match(run.log, /^drift: .*n1.*key/m)
  assert.not.match(run.log, 'no drift')
})

test('upkeep reports a host that needs a reboot', async ({ lab }) => {
  lab.variables['QUORATE_UPKEEP'] = 'report'
  lab.writeOnHost('n1', '/run/reboot-required', '')
  assertSucceeded(await lab.schedule('upkeep'))
  assert.match(readOnlyIssue(lab), /^\| `n1` .*a package requires a reboot/m)
  assert.not.match(readOnlyIssue(lab), '`n2`')
})

test.run()
