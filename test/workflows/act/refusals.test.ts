/** Refusals that a manual run answers with its inputs. */
import * as assert from 'uvu/assert'
import {
  appPath,
  appSays,
  assertAppSays,
  assertDeployed,
  assertFailed,
  assertSucceeded,
  customItems,
  deployFirstVersion,
  readOnlyIssue,
  suiteWithLab,
} from './harness/lab-suite.ts'

/** With three nodes, the lock has a majority while one is down. */
const n3 = 'id: 3\naddresses: { public: { port: eno1, address: 192.0.2.13/24, gateway: 192.0.2.1 } }\n'
const test = suiteWithLab('refusals', { files: { 'lab/nodes/n3.yaml': n3 } })
const existing = '/etc/existing.conf'
const untouched = ['by hand\n', null, null]

const readNextSteps = (issue: string) => issue.slice(issue.indexOf('What now?'))

test('an existing file is refused, the issue offers "adopt", and a rerun blocks nothing', async ({ lab }) => {
  await deployFirstVersion(lab)
  const before = lab.readRefs()
  lab.writeOnHost('n1', existing, 'by hand\n')
  const run = await lab.push({ ...customItems({ old: { files: [existing] } }), [`lab/files/all${existing}`]: 'ours\n' })
  assertFailed(run)
  assert.match(run.log, new RegExp(`^deploy: .*${existing}`, 'm'))
  assertFailed(await lab.rerun(run))
  assert.equal([lab.readOnHosts(existing), lab.readRefs()], [untouched, before])
  const nextSteps = readNextSteps(readOnlyIssue(lab))
  assert.match(nextSteps, new RegExp(`\`adopt\`.*\`${run.trigger.commit.slice(0, 7)}`))
  assert.not.match(nextSteps, /Re-run|quorate\/revert-/)
})

test('an input cannot become another option, and "adopt" needs the hash of the refused commit', async ({ lab }) => {
  const issue = readOnlyIssue(lab)
  const invalid = [
    { at: '--adopt' },
    { at: 'main --adopt' },
    { without: '--adopt' },
    { without: 'n2\n--adopt' },
    { override: `n1:${appPath} --adopt` },
    { adopt: 'true' },
    { adopt: 'main' },
    { adopt: lab.clone.git('rev-parse', 'main^').trim() },
  ]
  for (const inputs of invalid) {
    const run = await lab.dispatch('deploy', inputs)
    assert.equal(run.jobs, { deploy: 'failure' }, run.log)
    assert.match(run.log, new RegExp(`::error::"${Object.keys(inputs).join()}" .*No host was contacted`))
  }
  assert.equal([lab.readOnHosts(existing), readOnlyIssue(lab)], [untouched, issue])
})

test('an input is never expanded by the shell', async ({ lab }) => {
  const override = 'n1:/etc/$(id)`id`;*'
  const run = await lab.dispatch('deploy', { override })
  assertFailed(run)
  assert.match(run.log, override)
  assert.not.match(run.log, 'uid=')
  assert.equal(lab.readOnHosts(existing), untouched)
})

test('a manual run with "adopt" overwrites the file, and closes the issue', async ({ lab }) => {
  const adopt = lab.clone.git('rev-parse', '--short=7', 'main').trim()
  assertDeployed(lab, await lab.dispatch('deploy', { adopt }), 'first')
  assert.equal(lab.readOnHosts(existing), ['ours\n', 'ours\n', 'ours\n'])
})

test('files that were edited on the hosts are refused, and the "override" from the issue deploys', async ({ lab }) => {
  for (const host of ['n1', 'n2']) lab.writeOnHost(host, appPath, 'by hand\n')
  assertFailed(await lab.push(appSays('second')))
  assert.equal(lab.readOnHosts(appPath), ['by hand\n', 'by hand\n', 'first\n'])
  const override = `n1:${appPath} n2:${appPath}`
  assert.match(readNextSteps(readOnlyIssue(lab)), new RegExp(`\`override\`.*\`${override}\``))
  assertDeployed(lab, await lab.dispatch('deploy', { override }), 'second')
})

test('a host that is down is refused, "without" deploys to the others, and the next run catches up', async ({
  lab,
}) => {
  await lab.hosts.node('n2').kill()
  assertFailed(await lab.push(appSays('third')))
  assertAppSays(lab, 'second')
  assert.match(readNextSteps(readOnlyIssue(lab)), /`without`.*`n2`/)
  assertSucceeded(await lab.dispatch('deploy', { without: 'n2' }))
  assert.equal(lab.readOnHosts(appPath), ['third\n', 'second\n', 'third\n'])
  await lab.hosts.node('n2').boot()
  assertDeployed(lab, await lab.dispatch('deploy'), 'third')
})

test.run()
