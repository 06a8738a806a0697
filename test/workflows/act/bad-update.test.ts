/** Three updates are merged, of which the first is bad. The host has the test double of Docker. */
import * as assert from 'uvu/assert'
import {
  installDockerByHand,
  listContainers,
  listDockerEvents,
  migratesData,
  setImageTraits,
} from '../../deployment/simulated-docker.ts'
import type { Files, GithubLab, WorkflowRun } from './harness/github-lab.ts'
import { assertFailed, assertSucceeded, readOnlyIssue, suiteWithLab } from './harness/lab-suite.ts'

const names = ['notes', 'photos', 'wiki']

function application(name: string, tag: string): Files {
  const service = `{ image: 'example/${name}:${tag}', restart: always, volumes: ['./data:/data'] }`
  return { [`lab/apps/${name}/compose.yaml`]: `services:\n  web: ${service}\n` }
}

const test = suiteWithLab('a bad update', {
  files: {
    'lab/services/apps.yaml': names.map((name) => `${name}: { hosts: [n2] }\n`).join(''),
    ...Object.fromEntries(names.flatMap((name) => Object.entries(application(name, '1.0')))),
  },
})

let badCommit = ''

const mergeUpdate = async (lab: GithubLab, name: string) =>
  lab.merge(await lab.open(application(name, '1.1'), { title: `Update ${name} to 1.1` }), 'squash')

/** `tags` are in the order of `names`. photos has the data of its old version throughout. */
function assertRunning(lab: GithubLab, run: WorkflowRun, tags: readonly string[]): void {
  const running = listContainers(lab.hosts.folder('n2')).map(({ image, state }) => `${image} ${state}`)
  const expected = names.map((name, index) => `example/${name}:${tags[index]} running`)
  assert.equal(running, expected, run.log)
  assert.equal(lab.readOnHosts('/opt/photos/data/format'), [null, '1\n'])

  const { deployed, unfinished } = lab.readRefs()
  assert.equal([deployed, unfinished], [run.trigger.commit, undefined])
}

function assertIssueNamesBadCommit(lab: GithubLab): void {
  const [step = ''] = /Revert: .*/.exec(readOnlyIssue(lab)) ?? []
  const named = step.matchAll(/\/commit\/(\w+)/g).map(([, commit]) => commit)
  assert.equal([...named], [badCommit], readOnlyIssue(lab))
  assert.match(lab.listOpenIssues()[0]!.title, badCommit.slice(0, 7))
}

test('the first push deploys three applications', async ({ lab }) => {
  const folder = lab.hosts.folder('n2')
  installDockerByHand(folder)
  setImageTraits(folder, 'example/photos:1.0', migratesData('/data/format', 1))
  setImageTraits(folder, 'example/photos:1.1', migratesData('/data/format', 2), 'crashes')
  const run = await lab.push()
  assertSucceeded(run)
  assertRunning(lab, run, ['1.0', '1.0', '1.0'])
})

test('the bad update is rolled back with its data, and an issue says where the attempt is kept', async ({ lab }) => {
  const run = await mergeUpdate(lab, 'photos')
  badCommit = run.trigger.commit
  assertFailed(run)
  assertRunning(lab, run, ['1.0', '1.0', '1.0'])
  assertIssueNamesBadCommit(lab)

  const [attempt] = /\/var\/lib\/quorate-copies\/photos\/[\d-]+\/failed/.exec(readOnlyIssue(lab)) ?? []
  assert.equal(lab.readOnHosts(`${attempt}/1-data/format`), [null, '2\n'], readOnlyIssue(lab))
})

test('the two later updates are deployed without another attempt, and the same issue stays open', async ({ lab }) => {
  const countStarts = () =>
    listDockerEvents(lab.hosts.folder('n2')).filter((event) => event === 'start photos-web-1').length
  const starts = countStarts()
  const updates = { notes: ['1.1', '1.0', '1.0'], wiki: ['1.1', '1.0', '1.1'] }
  for (const [name, tags] of Object.entries(updates)) {
    const run = await mergeUpdate(lab, name)
    assertFailed(run)
    assertRunning(lab, run, tags)
    assertIssueNamesBadCommit(lab)
  }
  assert.is(countStarts(), starts)
  assert.is(lab.github.afterMerge.issues.length, 1)
})

test('the revert of the commit that it names closes the issue, and keeps the other updates', async ({ lab }) => {
  lab.clone.git('revert', '--no-commit', badCommit)
  lab.clone.git('revert', '--quit')
  const run = await lab.merge(await lab.open({}, { title: 'Revert the update of photos' }))
  assertSucceeded(run)
  assertRunning(lab, run, ['1.1', '1.0', '1.1'])
  assert.equal(lab.listOpenIssues(), [])
})

test.run()
