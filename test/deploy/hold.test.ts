/** Which commit may follow a failed deployment. Runs the deploy command on real git repositories and simulated nodes. */
import { execFileSync } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { fetchRefsAdvice } from '../../scripts/lib/bundle/revisions/git.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { assertContract } from '../contracts/contract.ts'
import { buildGitLabFiles, startGitLab, type CapturedRun, type GitLab } from '../deployment/labs/git-lab.ts'
import { readPage, workflowsPage } from '../docs/manual.ts'
import { createTempFolder } from '../tools/folders.ts'

const test = suite<{ lab: GitLab }>('the hold')

const item = (name: string, keys: object = {}) =>
  `${name}: ${JSON.stringify({ title: name, hosts: ['nodes'], layer: 'access', files: [`/etc/${name}`], ...keys })}\n`
const probe = (...run: string[]) => ({ probe: [{ title: 'it is well', run, withinSeconds: 0 }] })
/** The item "other" is deployed first, and then the banner to n1 alone. */
const labWith = (text: string, keys: object = {}, other = 'one') =>
  buildGitLabFiles(
    ['n1', 'n2'],
    item('banner', { onChange: [{ run: ['true'] }], ...keys }) + item('other', { layer: 'monitoring' }),
    {
      'nodes/etc/banner': `${text}\n`,
      'nodes/etc/other': `${other}\n`,
    },
  )
const failing = probe('sh', '-c', 'test -e "$QUORATE_ROOT/etc/repaired"')

test.before.each(async (context) => {
  context.lab = await startGitLab(labWith('one'))
})
test.after.each(async ({ lab }) => lab.close())

const unfinished = ({ repository }: GitLab) =>
  repository.git('for-each-ref', '--format=%(objectname)', 'refs/quorate/unfinished').trim()
const banner = (lab: GitLab) => lab.read('n1', 'etc/banner')

async function deploy(lab: GitLab, exit: number, options: Parameters<GitLab['deploy']>[0] = {}) {
  const run = await lab.deploy(options)
  assert.is(run.exit, exit, run.note + run.out)
  return run
}

async function deployOutcome(lab: GitLab, exit: number): Promise<DeployOutcome> {
  const outcome = JSON.parse((await deploy(lab, exit, { json: true })).out) as DeployOutcome
  assertContract('outcome', outcome)
  return outcome
}

/** Deploys commit one, then commit two, whose probe fails. */
async function fail(lab: GitLab, other = 'one') {
  const one = await lab.commit(labWith('one'))
  await deploy(lab, 0)
  const two = await lab.commit(labWith('two', failing, other))
  const outcome = await deployOutcome(lab, 3)
  assert.equal([unfinished(lab), lab.deployed()], [two, one])
  return { one, two, outcome }
}

test('a commit that would repeat the failed step is held, also without the refs, until --at', async ({ lab }) => {
  const { one, two, outcome } = await fail(lab)
  assert.equal(outcome.failedFiles, ['n1:/etc/banner'])
  assert.match(outcome.failure?.next ?? '', '(n1:/etc/banner) is deployed as usual')
  const three = await lab.commit(labWith('two', failing, 'unrelated'))
  assert.match((await deploy(lab, 0, { apply: false })).note, 'would be refused')
  const { held, failure } = await deployOutcome(lab, 4)
  assert.equal([held?.unfinished, held?.deployed, held?.carries.map(({ commit }) => commit)], [two, one, [three, two]])
  assert.is(failure?.code, 'deployment-held')
  assert.equal(
    [banner(lab), lab.read('n1', 'etc/other'), unfinished(lab), lab.deployed()],
    ['one\n', 'one\n', two, one],
  )

  for (const ref of ['unfinished', 'deployed']) lab.repository.git('update-ref', '-d', `refs/quorate/${ref}`)
  const { note } = await deploy(lab, 4)
  assert.match(note, 'would repeat its failed step unchanged (n1:/etc/banner)')
  assert.match(note, `quorate deploy --apply --at ${three.slice(0, 7)}`)
  for (const host of ['n1', 'n2']) writeFileSync(join(lab.hosts.folder(host), 'etc/repaired'), '')
  await deploy(lab, 0, { at: three })
  assert.equal([banner(lab), unfinished(lab), lab.deployed()], ['two\n', '', three])
})

test("with the advised git setting, a pull neither lifts a hold nor loses what a workstation's deployment shares", async ({
  lab,
}) => {
  const { git, folder } = lab.repository
  const origin = createTempFolder()
  const atOrigin = (...args: readonly string[]) => git('-C', origin, ...args).trim()
  const type = (command = '') => void execFileSync('sh', ['-c', command], { cwd: folder, stdio: 'pipe' })
  const share = ({ note }: CapturedRun) => type(/deployed is now at .*to share this: (.*)\)/.exec(note)?.[1])
  const [setting, pull] = [...fetchRefsAdvice.matchAll(/"(.*?)"/g)].map(([, command = '']) => command)
  assert.match(readPage(workflowsPage), `$ ${setting}\n$ ${pull}\n`)

  const { one, two } = await fail(lab)
  atOrigin('init', '--bare')
  git('remote', 'add', 'origin', origin)
  git('push', '--set-upstream', 'origin', 'main')
  type(setting)
  type(pull)
  assert.equal([unfinished(lab), lab.deployed()], ['', null])
  await lab.commit(labWith('two', failing, 'unrelated'))
  assert.is((await deployOutcome(lab, 4)).failure?.code, 'deployment-held')

  git('push', 'origin', `${one}:refs/quorate/deployed`, `${two}:refs/quorate/unfinished`)
  const corrected = await lab.commit(labWith('two', probe('true')))
  const correction = await deploy(lab, 0)
  git('pull')
  assert.equal([unfinished(lab), lab.deployed()], [two, one])
  share(correction)
  assert.equal([atOrigin('rev-parse', 'refs/quorate/deployed'), lab.deployed()], [corrected, corrected])

  atOrigin('update-ref', '-d', 'refs/quorate/unfinished')
  type(pull)
  assert.equal([unfinished(lab), lab.deployed()], ['', corrected])
})

test('the failed commit may be retried, and a commit that corrects only the probe is deployed', async ({ lab }) => {
  await fail(lab)
  await deploy(lab, 3)
  const three = await lab.commit(labWith('two', probe('true')))
  assert.not.match((await deploy(lab, 0, { apply: false })).note, 'would be refused')
  assert.match((await deploy(lab, 0)).note, 'refs/quorate/unfinished was deleted')
  assert.equal([banner(lab), unfinished(lab), lab.deployed()], ['two\n', '', three])
})

test('a commit that amends an earlier step of the failed commit is not held', async ({ lab }) => {
  await fail(lab, 'wrong')
  await lab.commit(labWith('two', failing, 'right'))
  await deploy(lab, 3)
})

test('a correction is deployed although the failed run kept its earlier steps', async ({ lab }) => {
  await lab.commit(labWith('old', {}, 'old'))
  await deploy(lab, 0)
  await lab.commit(labWith('one', failing))
  await deploy(lab, 4, { keep: true })
  await lab.commit(labWith('one', failing, 'unrelated'))
  assert.is((await deployOutcome(lab, 4)).failure?.code, 'deployment-held')
  await lab.commit(labWith('two'))
  await deploy(lab, 0)
  assert.is(banner(lab), 'two\n')
})

test('a revert clears the failure, so that the same change can be merged again', async ({ lab }) => {
  await fail(lab)
  const back = await lab.commit(labWith('one'))
  await deploy(lab, 0)
  assert.equal([unfinished(lab), lab.deployed()], ['', back])
  assert.match((await deploy(lab, 0)).note, 'nothing was written')
  await lab.commit(labWith('two', failing))
  await deploy(lab, 3)
})

test('the record of an earlier release holds, and an unusable record does not', async ({ lab }) => {
  await fail(lab)
  await lab.commit(labWith('two', failing, 'unrelated'))
  const file = join(lab.hosts.folder('n1'), 'var/lib/quorate/failed')
  const record = JSON.parse(readFileSync(file, 'utf8')) as object
  const isHeldBy = async (changes: object) => {
    writeFileSync(file, JSON.stringify({ ...record, ...changes }))
    return (await deploy(lab, 0, { apply: false })).note.includes('would be refused')
  }
  assert.ok(await isHeldBy({ limits: { 'n1:/etc/banner': { maxSeconds: 0, hostFactor: 1, labFactor: 1 } } }))
  for (const changes of [{ commit: '--all' }, { commit: '1'.repeat(40) }, { steps: [] }, { fence: 0 }])
    assert.not(await isHeldBy(changes), JSON.stringify(changes))
})

test('the unfinished ref holds nothing, and stays until all hosts are deployed', async ({ lab }) => {
  const one = await lab.commit(labWith('one'))
  const going = lab.deploy()
  while (banner(lab) !== 'one\n') await lab.hosts.clock.sleep(100)
  assert.is(unfinished(lab), one)
  assert.is((await going).exit, 0)
  assert.is(unfinished(lab), '')

  const missing = '1'.repeat(40)
  writeFileSync(join(lab.repository.folder, '.git/refs/quorate/unfinished'), `${missing}\n`)
  await lab.commit(labWith('two'))
  await deploy(lab, 0)
  lab.repository.git('update-ref', 'refs/quorate/unfinished', one)
  await lab.commit(labWith('three'))
  await deploy(lab, 0, { only: ['n1'] })
  assert.is(unfinished(lab), one)
  await deploy(lab, 0)
  writeFileSync(join(lab.hosts.folder('n2'), 'etc/banner'), 'by hand\n')
  await lab.commit(labWith('four'))
  await deploy(lab, 4)
  assert.is(unfinished(lab), '', 'no step was started')
})

test('a clone that is behind is refused after a rollback too', async ({ lab }) => {
  const old = await lab.commit(labWith('old'))
  await fail(lab, 'rolled back')
  lab.repository.git('reset', '-q', '--hard', old)
  assert.is((await deployOutcome(lab, 4)).failure?.code, 'hosts-ahead')
  assert.is(banner(lab), 'one\n')
})

test('after a deployed branch is squashed, a clone without that branch deploys the next commit', async ({ lab }) => {
  const { git } = lab.repository
  const one = await lab.commit(labWith('one'))
  const branch = await lab.commit(labWith('two'))
  await deploy(lab, 0)
  git('reset', '-q', '--soft', one)
  git('commit', '-q', '-m', 'squashed')
  await deploy(lab, 0)
  assert.match((await deploy(lab, 0)).note, 'nothing was written')
  rmSync(join(lab.repository.folder, '.git/objects', branch.slice(0, 2), branch.slice(2)))
  await lab.commit(labWith('three'))
  await deploy(lab, 0)
  assert.is(banner(lab), 'three\n')
})

test('a commit that changes only a probe deploys, and warns if that probe fails', async ({ lab }) => {
  await lab.commit(labWith('one'))
  await deploy(lab, 0)
  await lab.commit(labWith('one', failing))
  assert.match(String((await deployOutcome(lab, 0)).warnings), 'custom.banner on n2 fails its changed probes')
})

test.run()
