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

test('upkeep reports a missed window if its first run is too late, and in the weekly report', async ({ lab }) => {
  const formatHoursAgo = (hours: number) => new Date(Date.now() - hours * 3_600_000).toUTCString()
  const [start, end] = [formatHoursAgo(4), formatHoursAgo(2)]
  const upkeep = `upkeep: { window: ${start.slice(0, 3)} ${start.slice(17, 22)}-${end.slice(17, 22)} }\n`
  await lab.commitToMain({ 'lab/lab.yaml': `${await lab.clone.read('lab/lab.yaml')}${upkeep}` })
  lab.quorate(['upgrade'])
  await lab.commitToMain()
  lab.variables['QUORATE_UPKEEP'] = 'true'
  for (const issue of lab.listOpenIssues()) issue.state = 'closed'

  assertSucceeded(await lab.schedule('upkeep', 2))
  assert.equal(lab.listOpenIssues(), [])
  assertSucceeded(await lab.schedule('upkeep', 1))
  assert.match(readOnlyIssue(lab), 'The maintenance window was missed')
  assertSucceeded(await lab.schedule('upkeep'))
  assert.match(readOnlyIssue(lab), /No update ran in the last maintenance window[^]*`n1`/)
})

test.run()
