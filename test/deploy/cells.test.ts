/**
 * Cells are independent parts of a lab. A slow cell does not delay the others, and each can be deployed in a separate
 * run.
 */
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../scripts/lib/failure.ts'
import { assertRefused } from '../tools/assert-refused.ts'
import { interceptMessages } from '../deployment/intercept-messages.ts'
import { buildGitLabFiles, startGitLab, type GitLab } from '../deployment/labs/git-lab.ts'
import { assertFailure } from '../tools/assert-refused.ts'

const test = suite<{ lab: GitLab }>('cells')

const items = ['monitoring', 'vpn']
  .map(
    (layer) => `${layer}:\n  title: One of two\n  hosts: [nodes]\n  layer: ${layer}\n  files: [/etc/${layer}.conf]\n`,
  )
  .join('')
const labWithText = (text: string) =>
  buildGitLabFiles(['n1', 'n2', 'n3'], items, { 'nodes/etc/monitoring.conf': text, 'nodes/etc/vpn.conf': text })

test.before.each(async (context) => {
  context.lab = await startGitLab(labWithText('one\n'))
  await context.lab.commit(labWithText('one\n'))
})
test.after.each(async ({ lab }) => lab.close())

const held = ({ read }: GitLab, name: string) =>
  ['n1', 'n2', 'n3'].map((host) => read(host, `etc/${name}.conf`)?.trim())

test('a slow host delays only its own cell', async ({ lab }) => {
  let others = 0
  const { promise: othersAreThrough, resolve: go } = Promise.withResolvers<void>()
  const { exit, note } = await lab.deploy({}, (connect) =>
    interceptMessages(connect, async ({ host, verb }, send) => {
      // n1 does not begin its first step before the other two have confirmed their second.
      if (host === 'n1' && verb === 'open') await othersAreThrough
      const answer = await send()
      if (host !== 'n1' && verb === 'confirm') others += 1
      if (others === 4) go()
      return answer
    }),
  )
  assert.is(exit, 0, note)
  assert.equal(held(lab, 'vpn'), ['one', 'one', 'one'])
})

test('runs for different cells work in parallel, and a later full run only moves the deployed ref', async ({ lab }) => {
  const first = lab.repository.git('rev-parse', 'HEAD').trim()
  assert.is((await lab.deploy()).exit, 0)
  const second = await lab.commit(labWithText('two\n'))
  const runs = await Promise.all([lab.deploy({ cells: ['n1'] }), lab.deploy({ cells: ['n3', 'n2'] })])
  for (const { exit, note } of runs) assert.is(exit, 0, note)
  assert.match(runs[0]?.note ?? '', 'n2, n3 were skipped')
  assert.equal(held(lab, 'vpn'), ['two', 'two', 'two'])
  assert.is(lab.deployed(), first)
  const whole = await lab.deploy()
  assert.equal([whole.exit, lab.deployed()], [0, second])
  assert.match(whole.note, 'nothing was written')
})

test("a cell's run contacts no host if the deployed commit is unknown, the name is unknown or a run may have connected cells", async ({
  lab,
}) => {
  const refused = async (cells: readonly string[]) => {
    try {
      await lab.deploy({ cells })
    } catch (error) {
      assert.instance(error, FailureError)
      return (error as FailureError).failure
    }
    return assert.unreachable() as never
  }
  assertFailure(await refused(['n1']), 'deployed-commit-unknown')
  assert.is((await lab.deploy()).exit, 0)
  const before = lab.hosts.messages()
  assertFailure(await refused(['n7']), 'unknown-host', ['"n7"'])
  const grouped = labWithText('two\n')
  const group = `${grouped['services/custom.yaml']}  minimum: 1\n  probe: [{ title: it runs, run: ['true'] }]\n`
  const other = await lab.commit({ ...grouped, 'services/custom.yaml': group })
  await lab.commit(labWithText('three\n'))
  lab.repository.git('update-ref', 'refs/quorate/unfinished', other)
  assertFailure(await refused(['n1']), 'deployment-held', [other.slice(0, 7)])
  assert.is(lab.hosts.messages(), before)
})

test('the correction of an unfinished deployment can be deployed by cell', async ({ lab }) => {
  assert.is((await lab.deploy()).exit, 0)
  lab.repository.git('update-ref', 'refs/quorate/unfinished', await lab.commit(labWithText('two\n')))
  await lab.commit(labWithText('three\n'))
  const { exit, note } = await lab.deploy({ cells: ['n1'] })
  assert.is(exit, 0, note)
})

test('no cell is deployed if the whole lab has no safe order', async ({ lab }) => {
  const sshd = 'sshd:\n  title: SSH\n  hosts: [nodes]\n  layer: access\n  files: [/etc/sshd.conf]\n'
  const listeningOn = (port: number) => {
    const files = buildGitLabFiles(['n1', 'n2', 'n3'], sshd, { 'nodes/etc/sshd.conf': `Port ${port}\n` })
    return { ...files, 'lab.yaml': files['lab.yaml']!.replace('port: 22', `port: ${port}`) }
  }
  lab.repository.git('update-ref', 'refs/quorate/deployed', await lab.commit(listeningOn(22)))
  await lab.commit(listeningOn(2222))
  await assertRefused(lab.deploy({ cells: ['n1'] }), 'no-safe-order')
  assert.is(lab.hosts.messages(), 0)
})

test.run()
