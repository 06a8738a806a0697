/** Deploying from an outdated clone, which does not have the commit that is on the hosts. */
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { buildGitLabFiles, startGitLab, type GitLab } from '../deployment/labs/git-lab.ts'

const test = suite<{ lab: GitLab }>('a clone that is behind')

const banner = `banner:
  title: What a person reads after logging in
  hosts: [nodes]
  layer: monitoring
  files: [/etc/motd.d/banner]
`
const labWithBanner = (text: string) =>
  buildGitLabFiles(['n1', 'n2'], banner, { 'nodes/etc/motd.d/banner': `${text}\n` })

test.before.each(async (context) => {
  context.lab = await startGitLab(labWithBanner('one'))
})
test.after.each(async ({ lab }) => lab.close())

test('an outdated clone does not roll the hosts back, except with --at', async ({ lab }) => {
  const yesterday = await lab.commit(labWithBanner('one'))
  assert.is((await lab.deploy()).exit, 0)
  const today = await lab.commit(labWithBanner('two'))
  assert.is((await lab.deploy()).exit, 0)
  lab.repository.git('reset', '-q', '--hard', yesterday)
  // A clone has no such refs either.
  lab.repository.git('update-ref', '-d', 'refs/quorate/deployed')

  const what = `n1, n2 are at ${today.slice(0, 7)}, which is not in the history of this checkout`
  const look = await lab.deploy({ apply: false })
  assert.is(look.exit, 0, look.note)
  assert.match(look.note, `${what}, so --apply would refuse to start`)
  const refused = await lab.deploy()
  assert.is(refused.exit, 4)
  assert.match(refused.note, what)
  assert.match(refused.note, 'git pull')
  assert.is(lab.read('n1', 'etc/motd.d/banner'), 'two\n')
  assert.is(lab.deployed(), null)

  const back = await lab.deploy({ at: 'HEAD' })
  assert.is(back.exit, 0, back.note)
  assert.is(lab.read('n1', 'etc/motd.d/banner'), 'one\n')
})

test('an outdated clone may deploy if it renders exactly what the hosts have', async ({ lab }) => {
  const one = await lab.commit(labWithBanner('one'))
  await lab.repository.commit({ 'notes.txt': 'somebody else wrote this, and deployed\n' })
  assert.is((await lab.deploy()).exit, 0)
  lab.repository.git('reset', '-q', '--hard', one)
  const done = await lab.deploy()
  assert.is(done.exit, 0, done.note)
})

test.run()
