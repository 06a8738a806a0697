/** A commit that changes only an item's `onChange` actions. Runs the deploy command on simulated nodes. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { assertContract } from '../contracts/contract.ts'
import { buildGitLabFiles, startGitLab, type GitLab } from '../deployment/labs/git-lab.ts'

const test = suite<{ lab: GitLab }>('changed actions')

const trace = (word: string, more = '') => ({ run: ['sh', '-c', `echo ${word} >>"$QUORATE_ROOT/trace"${more}`] })
const failsOnSecondNode = '; test "${QUORATE_ROOT##*/}" != n2'

function labWith(onChange: readonly object[], files = ['/etc/queue.conf', '/etc/queue.users']) {
  const queue = { title: 'Queue', hosts: ['nodes'], layer: 'access', files, ...(onChange.length > 0 && { onChange }) }
  const sources = Object.fromEntries(files.map((path) => [`nodes${path}`, 'workers 2\n']))
  return buildGitLabFiles(['n1', 'n2'], `queue: ${JSON.stringify(queue)}\n`, sources)
}

/** Returns the commands that have run on n1 and on n2. */
async function deploy(lab: GitLab, exit = 0): Promise<readonly string[]> {
  const run = await lab.deploy({ json: true })
  assert.is(run.exit, exit, run.note + run.out)
  assertContract('outcome', JSON.parse(run.out) as DeployOutcome)
  return ['n1', 'n2'].map((host) => {
    const words = (lab.read(host, 'trace') ?? '').trim().replaceAll('\n', ' ')
    rmSync(join(lab.hosts.folder(host), 'trace'), { force: true })
    return words
  })
}

test.before.each(async (context) => {
  context.lab = await startGitLab(labWith([trace('old')]))
  await context.lab.commit(labWith([trace('old')]))
  assert.equal(await deploy(context.lab), ['old', 'old'])
})
test.after.each(async ({ lab }) => lab.close())

test('a changed command runs once with --apply, and its revert runs the old one', async ({ lab }) => {
  await lab.commit(labWith([trace('new')]))
  const preview = await lab.deploy({ apply: false })
  assert.equal([preview.exit, lab.read('n1', 'trace')], [0, null])
  assert.match(preview.out, 'onChange changed')

  assert.equal(await deploy(lab), ['new', 'new'])
  assert.match((await lab.deploy()).note, 'nothing was written')
  await lab.commit(labWith([trace('old')]))
  assert.equal(await deploy(lab), ['old', 'old'])
})

test('after a command fails, all hosts end with the old one, and a correction deploys', async ({ lab }) => {
  await lab.commit(labWith([trace('new', failsOnSecondNode)]))
  assert.equal(await deploy(lab, 3), ['new old', 'new new old'])
  assert.equal(await deploy(lab, 3), ['new old', 'new new old'], 'the failed command was not recorded as deployed')

  await lab.commit(labWith([trace('corrected')]))
  assert.equal(await deploy(lab), ['corrected', 'corrected'])
})

test('the first command of an item can be rolled back', async ({ lab }) => {
  await lab.commit(labWith([]))
  assert.equal(await deploy(lab), ['', ''])
  await lab.commit(labWith([trace('new', failsOnSecondNode)]))
  assert.is((await deploy(lab, 3))[0], 'new')
})

test('if a file is removed too, the new command runs last', async ({ lab }) => {
  await lab.commit(labWith([trace('new')], ['/etc/queue.conf']))
  assert.equal(await deploy(lab), ['old new', 'old new'])
})

test.run()
