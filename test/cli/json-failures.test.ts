/** With --json, standard output often goes to a file, so the log must get the reason of a failure too. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { assertContract } from '../contracts/contract.ts'
import { runCommandLine } from '../deployment/labs/cli-lab.ts'
import { buildGitLabFiles, startGitLab, type GitLab } from '../deployment/labs/git-lab.ts'

const item = 'banner:\n  title: A banner\n  hosts: [nodes]\n  layer: monitoring\n  files: [/etc/motd.d/banner]\n'
const files = buildGitLabFiles(['n1'], item, { 'nodes/etc/motd.d/banner': 'ours\n' })

const test = suite<{ lab: GitLab }>('failures with --json')
test.before(async (context) => {
  context.lab = await startGitLab(files)
  await context.lab.commit(files)
})
test.after(({ lab }) => lab.close())

const run = (lab: GitLab, line: string) => runCommandLine(lab.reach, `${line} --json --lab ${lab.lab}`)

test('a refused deployment logs its reason', async ({ lab }) => {
  mkdirSync(join(lab.hosts.folder('n1'), 'etc/motd.d'), { recursive: true })
  writeFileSync(join(lab.hosts.folder('n1'), 'etc/motd.d/banner'), 'theirs\n')
  const { exit, out, note } = await run(lab, 'deploy --apply')
  assert.equal([exit, (JSON.parse(out) as DeployOutcome).failure?.code], [4, 'unmanaged-files'])
  assert.match(note, /^ {2}why .*n1:\/etc\/motd\.d\/banner/m)
})

test('only in a workflow, an error before any host is contacted leaves an outcome', async ({ lab }) => {
  const before = process.env['GITHUB_ACTIONS'] ?? ''
  try {
    process.env['GITHUB_ACTIONS'] = ''
    assert.is((await run(lab, 'deploy --apply --at nowhere')).out, '')
    process.env['GITHUB_ACTIONS'] = 'true'
    const { exit, out, note } = await run(lab, 'deploy --apply --at nowhere')
    const outcome = JSON.parse(out) as DeployOutcome
    assertContract('outcome', outcome)
    assert.equal([exit, outcome.exit, outcome.failure?.code], [2, 2, 'revision-not-found'])
    assert.match(note, '"nowhere" is not a commit')
  } finally {
    process.env['GITHUB_ACTIONS'] = before
  }
})

test('a run that reaches no host logs why, and does not say "no drift"', async ({ lab }) => {
  assert.is((await run(lab, 'drift')).note, '')
  await lab.hosts.node('n1').kill()
  for (const command of ['drift', 'status', 'deploy --apply']) {
    const { exit, out, note } = await run(lab, command)
    assert.equal([exit, (JSON.parse(out) as { format: number }).format], [4, 1], command)
    assert.match(note, /n1.*(?:unknown|unreachable)/, command)
    assert.not.match(note, 'no drift', command)
  }
})

test('check logs the errors of the lab', async ({ lab }) => {
  await lab.commit({ ...files, 'networks.yaml': 'public: [\n' })
  const { exit, note } = await run(lab, 'check')
  assert.is(exit, 1)
  assert.match(note, /networks\.yaml:\d+:\d+ +error/)
})

test.run()
