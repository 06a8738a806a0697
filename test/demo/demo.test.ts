import { spawnSync } from 'node:child_process'
import { existsSync, globSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { suite, test as single } from 'uvu'
import * as assert from 'uvu/assert'
import { runDemoCommand } from '../../scripts/commands/demo.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import { assertContract } from '../contracts/contract.ts'
import { removeHostFolders } from '../deployment/remove-hosts.ts'
import { listDockerEvents } from '../deployment/simulated-docker.ts'
import { readPage } from '../docs/manual.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'

const newFolder = () => mkdtempSync(join(tmpdir(), 'quorate-demo-'))

/**
 * Checks the output and the files of one demo run, started as the README describes, with the colours of a terminal of 80
 * columns. test/package/package.test.ts covers the output without --json and without colours.
 */
const test = suite<{ folder: string; stdout: string; stderr: string; report: string }>('demo')

test.before((context) => {
  const folder = newFolder()
  const words = ['--silent', 'run', 'demo', '--', '--folder', folder, '--json']
  const env = { ...process.env, NO_COLOR: undefined, FORCE_COLOR: '1', COLUMNS: '80' }
  const { status, stdout, stderr } = spawnSync('npm', words, { cwd: repositoryRoot, encoding: 'utf8', env })
  Object.assign(context, { folder, stdout, stderr, report: stripVTControlCharacters(stderr) })
  assert.is(status, 0, stderr)
})
test.after(({ folder }) => removeHostFolders(folder))

test('creates the wiki as planned, then finds nothing to do, adds an application, and rolls back two changes', ({
  folder,
  stdout,
}) => {
  const document = JSON.parse(stdout) as {
    outcomes: Record<
      'first' | 'change' | 'again' | 'application' | 'update' | 'mistake',
      { exit: number; rollout: string | null; steps: unknown[]; hosts: Record<string, { outcome: string }> }
    >
  }
  assertContract('demo', document)
  const { first, change, again, application, update, mistake } = document.outcomes
  const ends = (run: { hosts: Record<string, { outcome: string }> }) =>
    Object.values(run.hosts).map(({ outcome }) => outcome)
  assert.is(first.exit, 0)
  const applied = Object.keys(change.hosts).filter((host) => change.hosts[host]!.outcome === 'applied')
  assert.equal(applied, ['dns1', 'dns2', 'wiki'])
  assert.match(readFileSync(join(folder, 'hosts/pve1/etc/pve/nodes/pve1/lxc/110.conf'), 'utf8'), 'hostname: wiki')
  assert.equal([again.steps.length, ...ends(again)], [0, ...Array.from({ length: 7 }, () => 'unchanged')])
  const planned = JSON.parse(readFileSync(join(folder, 'plan.json'), 'utf8')) as { rollout: { digest: string } }
  assert.is(change.rollout, planned.rollout.digest, 'the reviewed rollout was executed')
  assert.equal([application.exit, application.hosts['app1']?.outcome], [0, 'applied'])
  assert.equal([update.exit, update.hosts['app1']?.outcome], [3, 'reverted'])
  assert.is(mistake.exit, 3)
  assert.equal(ends(mistake), [
    'unchanged',
    'unchanged',
    'unchanged',
    'unchanged',
    'reverted',
    'unchanged',
    'unchanged',
  ])
})

test('keeps the bundles, the plan, the report and the hosts, with no private key in the report or the bundle', ({
  folder,
  report,
}) => {
  assert.equal(readdirSync(folder).toSorted(), [
    '.quorate-demo',
    'bundles',
    'comment.md',
    'hosts',
    'lab',
    'plan.json',
    'report.txt',
    'site',
  ])
  assertContract('rollout', JSON.parse(readFileSync(join(folder, 'plan.json'), 'utf8')))
  for (const text of [report, readFileSync(join(folder, 'bundles/pve1/etc/tinc/cluster/rsa_key.priv'), 'utf8')]) {
    assert.not.match(text, 'PRIVATE KEY')
  }
})

test('tells the story of the README in two screens', ({ report }) => {
  const lines = report.trimEnd().split('\n')
  assert.ok(lines.length <= 80, `${lines.length} lines`)
  // A path is never wrapped.
  assert.equal(
    lines.filter((line) => line.length > 80 && !line.includes(tmpdir())),
    [],
  )

  const [, file = '', comment = '', deployment = '', application = '', update = '', lockout = ''] =
    report.split(/^\d {2}/m)
  const guest = /# lab\/guests\/wiki\.yaml\n([^`]*)/.exec(readPage('README.md'))?.[1] ?? ''
  const withoutAddress = (text: string) => text.replace(/addresses: .*/, '')
  assert.is(withoutAddress(`${file.match(/(?<=^ +\+ ).*/gm)?.join('\n')}\n`), withoutAddress(guest))
  assert.match(comment, /│ ✅ .*wiki/)
  // The creation runs beside the steps.
  assert.match(deployment, /wiki: creating container 110[^]*nothing to do/)
  assert.match(deployment, /1\/2 .*confirmed[^]*2\/2 .*confirmed[^]*nothing to do/)
  assert.match(report, /^.*Docker are simulated/)
  assert.match(application, /\+ notes: [^]*image: notes:1\.0[^]*app1: installed Docker/)
  assert.match(update, /\+ +image: notes:2\.0[^]*saves its data[^]*exited with 1[^]*has restored/)
  assert.equal(lockout.match(/(?<=^ +\d\d:\d\d {2})\w+/gm), ['pve2', 'pve2', 'pve2'])
  assert.match(lockout, /pve2 would have stayed\s+unreachable/)
})

test('shows the data that the host has, and the damaged data that it has moved aside', ({ folder, report }) => {
  const host = join(folder, 'hosts/app1')
  const [attempt = ''] = globSync(join(host, 'var/lib/quorate-copies/notes/*/failed/*/note.txt'))
  const [damaged, restored] = [attempt, join(host, 'opt/notes/data/note.txt')].map((file) =>
    readFileSync(file, 'utf8').trim(),
  )
  assert.is.not(damaged, restored)
  assert.equal(report.match(/notes:\S+ {2}".*"/g), [
    `notes:1.0  "${restored}"`,
    `notes:2.0  "${damaged}"`,
    `notes:1.0  "${restored}"`,
  ])
  assert.is(listDockerEvents(host).at(-1), 'start notes-web-1')
})

test('colours the terminal, but not the report', ({ folder, stderr, report }) => {
  assert.match(stderr, '\u001b[32m+ vmid: 110')
  assert.is(readFileSync(join(folder, 'report.txt'), 'utf8'), report)
})

test('names the comment and the site, which has the wiki and not the mistake', ({ folder, report }) => {
  for (const name of ['comment.md', 'site/index.html']) assert.match(report, `${join(folder, name)}\n`)
  assert.match(readFileSync(join(folder, 'comment.md'), 'utf8'), /^### ✅ .*wiki[^]*```diff/m)

  const site = (name: string) => readFileSync(join(folder, 'site', name), 'utf8')
  assert.match(site('index.html'), 'wiki')
  assert.equal(new Set(site('host-pve2.html').match(/eno\d/g)), new Set(['eno1']))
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
