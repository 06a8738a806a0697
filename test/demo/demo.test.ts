import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { suite, test as single } from 'uvu'
import * as assert from 'uvu/assert'
import { runDemoCommand } from '../../scripts/commands/demo.ts'
import { FailureError, type Failure } from '../../scripts/lib/failure.ts'
import { assertContract } from '../contracts/contract.ts'
import { removeHostFolders } from '../deployment/remove-hosts.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'

const newFolder = () => mkdtempSync(join(tmpdir(), 'quorate-demo-'))

/**
 * Checks the output and the files of one demo run, started as the README describes. test/package/package.test.ts covers
 * the output without --json.
 */
const test = suite<{ folder: string; stdout: string; stderr: string }>('demo')

test.before((context) => {
  const folder = newFolder()
  const words = ['--silent', 'run', 'demo', '--', '--folder', folder, '--json']
  const { status, stdout, stderr } = spawnSync('npm', words, { cwd: repositoryRoot, encoding: 'utf8' })
  Object.assign(context, { folder, stdout, stderr })
  assert.is(status, 0, stderr)
})
test.after(({ folder }) => removeHostFolders(folder))

test('deploys a change as planned, then finds nothing to do, then rolls back a mistake', ({ folder, stdout }) => {
  const document = JSON.parse(stdout) as {
    outcomes: Record<
      'first' | 'change' | 'again' | 'mistake',
      { exit: number; rollout: string | null; steps: unknown[]; hosts: Record<string, { outcome: string }> }
    >
  }
  assertContract('demo', document)
  const { first, change, again, mistake } = document.outcomes
  const ends = (run: { hosts: Record<string, { outcome: string }> }) =>
    Object.values(run.hosts).map(({ outcome }) => outcome)
  assert.is(first.exit, 0)
  assert.equal(ends(change), ['applied', 'applied', 'applied', 'applied', 'applied'])
  assert.equal([again.steps.length, ...ends(again)], [0, ...Array.from({ length: 5 }, () => 'unchanged')])
  const planned = JSON.parse(readFileSync(join(folder, 'plan.json'), 'utf8')) as { rollout: { digest: string } }
  assert.is(change.rollout, planned.rollout.digest, 'the reviewed rollout was executed')
  assert.is(mistake.exit, 3)
  assert.equal(ends(mistake), ['unchanged', 'unchanged', 'unchanged', 'reverted', 'unchanged'])
})

test('keeps the bundles, the plan, the report and the hosts, with no private key in the report or the bundle', ({
  folder,
  stderr,
}) => {
  assert.equal(readdirSync(folder).toSorted(), ['.quorate-demo', 'bundles', 'hosts', 'lab', 'plan.json', 'report.txt'])
  assertContract('rollout', JSON.parse(readFileSync(join(folder, 'plan.json'), 'utf8')))
  const report = readFileSync(join(folder, 'report.txt'), 'utf8')
  assert.is(report, stderr)
  assert.equal(report.match(/^\d(?= {2})/gm), ['1', '2', '3', '4'])
  for (const text of [report, readFileSync(join(folder, 'bundles/pve1/etc/tinc/cluster/rsa_key.priv'), 'utf8')]) {
    assert.not.match(text, 'PRIVATE KEY')
  }
})

test('prints a short report, with one line per step and the cause of the failure', ({ stdout, stderr }) => {
  const lines = stderr.split('\n')
  assert.ok(lines.length < 90, `${lines.length} lines`)
  assert.equal(stderr.match(/\b\d\/5\b/g), ['1/5', '2/5', '3/5', '4/5', '5/5'])
  const { failure } = (JSON.parse(stdout) as { outcomes: { mistake: { failure: Failure } } }).outcomes.mistake
  for (const text of [failure.what, failure.where, failure.now, failure.next])
    assert.match(stderr.replaceAll(/\s+/g, ' '), text)
})

single('the demo refuses a folder that contains other files, and leaves them alone', async () => {
  const folder = newFolder()
  writeFileSync(join(folder, 'thesis.txt'), 'years of work\n')
  try {
    await runDemoCommand({ folder, json: false }, recordingTerminal().terminal)
    assert.unreachable('it was emptied')
  } catch (error) {
    assert.instance(error, FailureError)
    assert.is((error as FailureError).exit, 2)
  }
  assert.ok(existsSync(join(folder, 'thesis.txt')))
  assert.equal(readdirSync(folder), ['thesis.txt'])
  removeHostFolders(folder)
})

test.run()
single.run()
