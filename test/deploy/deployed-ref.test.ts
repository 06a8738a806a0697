/**
 * How the deploy command records the deployed commit and returns to an older one. Uses real git repositories and
 * simulated nodes.
 */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { runStatusCommand } from '../../scripts/commands/status.ts'
import { buildGitLabFiles, startGitLab, type GitLab } from '../deployment/labs/git-lab.ts'
import { expectFailure } from '../tools/assert-refused.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'

const test = suite<{ lab: GitLab }>('the deployed commit')

const banner = `banner:
  title: What a person reads after logging in
  hosts: [nodes]
  layer: monitoring
  files: [/etc/motd.d/banner]
`
const web = `web:
  title: A service
  hosts: [nodes]
  layer: monitoring
  files: [/etc/web.conf]
  onChange: [{ unit: web.service, do: enable }, { unit: web.service, do: start }, { unit: web.service, do: reload }]
  onRemove: [{ unit: web.service, do: stop }, { unit: web.service, do: disable }]
`
const extra = `extra:
  title: A file of one host
  hosts: [n2]
  layer: monitoring
  files: [/etc/extra.conf]
`
const older = buildGitLabFiles(['n1', 'n2'], `${banner}${web}`, {
  'nodes/etc/motd.d/banner': 'one\n',
  'nodes/etc/web.conf': 'web\n',
})
const newer = buildGitLabFiles(['n1', 'n2', 'n3'], `${banner}${extra}`, {
  'nodes/etc/motd.d/banner': 'two\n',
  'n2/etc/extra.conf': 'extra\n',
})

/** The union of all commits' files, which determines what is installed on the hosts. */
const whole = { ...older, ...newer, 'services/custom.yaml': `${banner}${web}${extra}` }

test.before.each(async (context) => {
  context.lab = await startGitLab(whole)
})
test.after.each(async ({ lab }) => lab.close())

const active = (lab: GitLab, host: string) =>
  /^ActiveState=active$/m.test(lab.read(host, 'run/sim/units/web.service') ?? '')

test('the deployed ref is set once all hosts are at a commit and follows the next one, but not in a dry run', async ({
  lab,
}) => {
  const first = await lab.commit(older)
  const look = await lab.deploy({ apply: false })
  assert.is(look.exit, 0)
  assert.match(look.note, `deploying ${first.slice(0, 7)}\n`)
  assert.is(lab.deployed(), null)
  const done = await lab.deploy()
  assert.is(done.exit, 0, done.note)
  assert.match(done.note, `refs/quorate/deployed is now at ${first.slice(0, 7)}`)
  assert.is(lab.deployed(), first)
  assert.match((await lab.deploy()).note, 'it is also the last deployed commit')
  const second = await lab.commit(newer)
  const next = await lab.deploy()
  assert.is(next.exit, 0, next.note)
  assert.match(
    next.note,
    `updating from ${first.slice(0, 7)} to ${second.slice(0, 7)}; 1 commit changes the lab:\n  ${second.slice(0, 7)} change\n`,
  )
  assert.is(lab.deployed(), second)
})

test('the advice to fetch the ref appears only if the hosts have a commit and the clone lacks the ref', async ({
  lab,
}) => {
  await lab.commit(older)
  assert.not.match((await lab.deploy({ apply: false })).note, 'refs/quorate/')
  const { printed, terminal } = recordingTerminal()
  assert.is(await runStatusCommand({ lab: lab.lab, host: [], json: false }, terminal, lab.reach), 0)
  assert.not.match(printed.out, 'refs/quorate/')
  assert.not.match((await lab.deploy()).note, 'remote.origin.fetch')

  lab.repository.git('update-ref', '-d', 'refs/quorate/deployed')
  const { note } = await lab.deploy({ apply: false })
  assert.match(note, 'the hosts were deployed before, but this clone has no refs/quorate/deployed')
  assert.match(note, 'remote.origin.fetch')
})

test('--at an older commit removes what was added since, restores what was removed, and moves the ref back', async ({
  lab,
}) => {
  const first = await lab.commit(older)
  assert.is((await lab.deploy()).exit, 0)
  assert.ok(active(lab, 'n1'))
  await lab.commit(newer)
  const forward = await lab.deploy()
  assert.is(forward.exit, 0, forward.note)
  assert.equal(
    [lab.read('n3', 'etc/motd.d/banner'), lab.read('n2', 'etc/extra.conf'), lab.read('n1', 'etc/web.conf')],
    ['two\n', 'extra\n', null],
  )
  assert.not.ok(active(lab, 'n1'))
  const back = await lab.deploy({ at: first })
  assert.is(back.exit, 0, back.note)
  assert.match(back.note, new RegExp(`rolling back from \\w+ to ${first.slice(0, 7)}; this undoes 1 commit`))
  for (const host of ['n1', 'n2']) {
    assert.equal([lab.read(host, 'etc/motd.d/banner'), lab.read(host, 'etc/web.conf')], ['one\n', 'web\n'])
    assert.ok(active(lab, host))
    assert.match(lab.read(host, 'var/lib/quorate/deployed') ?? '', first)
  }
  assert.equal([lab.read('n2', 'etc/extra.conf'), lab.read('n3', 'etc/motd.d/banner')], [null, null])
  assert.is(lab.deployed(), first)
})

test('--at an older commit works even if the newest commit cannot be rendered', async ({ lab }) => {
  const first = await lab.commit(older)
  assert.is((await lab.deploy()).exit, 0)
  await lab.commit({ ...newer, 'nodes/n3.yaml': 'title: [\n' })
  assert.is((await expectFailure(lab.deploy())).exit, 1)
  const back = await lab.deploy({ at: first })
  assert.is(back.exit, 0, back.note)
  assert.is(lab.deployed(), first)
})

test('a node that was removed several commits ago is cleaned up, and is not contacted afterwards', async ({ lab }) => {
  await lab.commit(newer)
  assert.is((await lab.deploy()).exit, 0)
  const { 'nodes/n3.yaml': _, ...without } = newer
  await lab.commit(without)
  const last = await lab.commit({ ...without, 'files/nodes/etc/motd.d/banner': 'three\n' })
  const done = await lab.deploy()
  assert.is(done.exit, 0, done.note)
  assert.is(lab.read('n3', 'etc/motd.d/banner'), null)
  assert.is(lab.deployed(), last)
  await lab.hosts.node('n3').kill()
  const again = await lab.deploy()
  assert.is(again.exit, 0, again.note)
})

test('if a host was skipped, the deployed ref does not move, and the output names the host', async ({ lab }) => {
  const first = await lab.commit(newer)
  const some = await lab.deploy({ only: ['n1'] })
  assert.is(some.exit, 0, some.note)
  assert.match(some.note, 'refs/quorate/deployed is not set: n2, n3 were skipped')
  assert.is(lab.deployed(), null)
  assert.is((await lab.deploy()).exit, 0)
  await lab.commit({ ...newer, 'files/nodes/etc/motd.d/banner': 'three\n' })
  await lab.hosts.node('n3').kill()
  const dead = await lab.deploy({ without: ['n3'] })
  assert.is(dead.exit, 0, dead.note)
  assert.match(dead.note, `refs/quorate/deployed stays at ${first.slice(0, 7)}: n3 was skipped`)
  assert.is(lab.deployed(), first)
  const { 'nodes/n3.yaml': _, ...gone } = newer
  const last = await lab.commit(gone)
  const done = await lab.deploy({ without: ['n3'] })
  assert.is(done.exit, 0, done.note)
  assert.is(lab.deployed(), last, 'a dead node that was removed from the lab does not hold the ref back')
})

test('a failed run does not move the deployed ref', async ({ lab }) => {
  const first = await lab.commit(older)
  assert.is((await lab.deploy()).exit, 0)
  const probe = '  probe: [{ title: it is well, run: [systemctl, is-active, missing.service], withinSeconds: 1 }]\n'
  await lab.commit({ ...older, 'services/custom.yaml': `${banner}${web}${probe}`, 'files/nodes/etc/web.conf': 'bad\n' })
  const failed = await lab.deploy()
  assert.is(failed.exit, 3, failed.note)
  assert.is(lab.deployed(), first)
})

test('uncommitted changes appear in a dry run but are never deployed, even if git status hides them', async ({
  lab,
}) => {
  const first = await lab.commit(older)
  assert.is((await lab.deploy()).exit, 0)
  writeFileSync(join(lab.lab, '../notes.txt'), 'to do\n')
  assert.is((await lab.deploy()).exit, 0, 'an untracked file outside the lab does not block a deployment')
  const file = join(lab.lab, 'files/nodes/etc/motd.d/banner')
  writeFileSync(file, 'edited\n')
  assert.match((await lab.deploy({ apply: false })).note, `deploying ${first.slice(0, 7)} plus uncommitted changes`)
  assert.match((await expectFailure(lab.deploy())).message, 'there are uncommitted changes')
  lab.repository.git('update-index', '--skip-worktree', 'lab/files/nodes/etc/motd.d/banner')
  const { message, exit } = await expectFailure(lab.deploy())
  assert.is(exit, 2)
  assert.match(
    message,
    `commit ${first.slice(0, 7)} renders different files than the working tree (n1:/etc/motd.d/banner`,
  )
  assert.is(lab.read('n1', 'etc/motd.d/banner'), 'one\n')
  assert.is(lab.deployed(), first)
})

test('a lab that git ignores is refused, and a lab outside any repository is deployed without setting the ref', async ({
  lab,
}) => {
  await lab.commit(older)
  lab.repository.git('rm', '-q', '-r', '--cached', 'lab')
  await lab.repository.commit({ '.gitignore': 'node_modules/\nlab/\n' })
  assert.match((await expectFailure(lab.deploy())).message, 'renders different files than the working tree')
  rmSync(join(lab.repository.folder, '.git'), { recursive: true })
  const done = await lab.deploy()
  assert.is(done.exit, 0, done.note)
  assert.match(done.note, 'refs/quorate/deployed is not set: the hosts have files that are not committed')
})

test('a ref that was changed during the run is left alone, and the next run corrects it', async ({ lab }) => {
  const first = await lab.commit(older)
  assert.is((await lab.deploy()).exit, 0)
  const second = await lab.commit({ ...older, 'files/nodes/etc/motd.d/banner': 'two\n' })
  const going = lab.deploy()
  while (lab.read('n1', 'etc/motd.d/banner') !== 'two\n') await lab.hosts.clock.sleep(100)
  lab.repository.git('update-ref', '-d', 'refs/quorate/deployed')
  const done = await going
  assert.is(done.exit, 0, done.note)
  assert.match(done.note, 'refs/quorate/deployed was not updated, because someone else moved it')
  assert.is(lab.deployed(), null)
  assert.is.not(first, second)
  assert.is((await lab.deploy()).exit, 0)
  assert.is(lab.deployed(), second)
})

test.run()
