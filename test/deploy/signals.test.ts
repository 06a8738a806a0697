/** A deployer in a process of its own gets real signals in the middle of a step. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { useAndClose } from '../tools/closing.ts'
import { buildGitLabFiles, startGitLab, type GitLab } from '../deployment/labs/git-lab.ts'
import type { SimulatedHostAccess } from './signalled-deployer.ts'

const nodes = ['n1', 'n2']
// A change that can lock SSH out goes to one host first, so this rollout has two steps in a row.
const item = 'motd: { title: A file, hosts: [nodes], layer: access, files: [/etc/motd.d/a] }\n'
const files = (text: string) => buildGitLabFiles(nodes, item, { 'nodes/etc/motd.d/a': text })
const readAll = (lab: GitLab, path: string) => nodes.flatMap((host) => lab.read(host, path) ?? [])

/** Runs `deploy --apply`, and calls `use` while the first step is waiting for its confirmation. */
async function withPausedDeployer(lab: GitLab, use: (deployer: ReturnType<typeof startDeployer>) => Promise<void>) {
  const deployer = startDeployer(lab)
  try {
    await deployer.waitForOutput('paused')
    await use(deployer)
  } finally {
    deployer.child.kill('SIGKILL')
    await deployer.ended
  }
}

function startDeployer({ lab, hosts }: GitLab) {
  const ports = Object.fromEntries(nodes.map((host, index) => [`192.0.2.${11 + index}`, hosts.node(host).port]))
  const access: SimulatedHostAccess = { knownHosts: hosts.knownHosts, privateKey: hosts.privateKey, ports }
  const args = ['test/ts.js', 'test/deploy/signalled-deployer.ts', 'deploy', '--apply', '--json', '--lab', lab]
  const child = spawn(process.execPath, args, {
    cwd: repositoryRoot,
    env: { ...process.env, HOSTS: JSON.stringify(access) },
  })
  const printed = { out: '', note: '' }
  child.stdout.on('data', (data: Buffer) => (printed.out += data.toString()))
  child.stderr.on('data', (data: Buffer) => (printed.note += data.toString()))
  const ended = once(child, 'close')
  const waitForOutput = async (text: string) => {
    while (!printed.note.includes(text)) {
      assert.equal([child.exitCode, child.signalCode], [null, null], printed.note)
      await sleep(20)
    }
  }
  return { child, printed, ended, waitForOutput }
}

test('after the first signal the running step finishes, no other starts, and the next commit deploys at once', () =>
  useAndClose(startGitLab(files('a\n')), async (lab) => {
    await lab.commit(files('a\n'))
    await withPausedDeployer(lab, async ({ child, printed, ended, waitForOutput }) => {
      child.kill('SIGTERM')
      await waitForOutput('interrupted')
      child.stdin.write('\n')
      assert.equal(await ended, [4, null], printed.note)
      const { failure, steps, failedFiles } = JSON.parse(printed.out) as DeployOutcome
      assert.equal([failure?.code, failedFiles], ['run-interrupted', undefined])
      assert.equal(
        steps.map(({ outcome }) => outcome),
        ['confirmed', 'not-started'],
      )
      assert.match(failure?.now ?? '', 'step 1 remains applied')
    })
    assert.equal([readAll(lab, 'etc/motd.d/a'), readAll(lab, 'var/lib/quorate/lease')], [['a\n'], []])
    await lab.repository.commit({ 'README.md': 'This commit repeats the step that was not started.\n' })
    const next = await lab.deploy()
    assert.equal([next.exit, readAll(lab, 'etc/motd.d/a').length], [0, 2], next.note)
    assert.not.match(next.note, 'waiting up to')
  }))

test('a cancelled job keeps its lock until it is killed, and then the next run recovers without an option', () =>
  useAndClose(startGitLab(files('a\n')), async (lab) => {
    const commit = await lab.commit(files('a\n'))
    await withPausedDeployer(lab, async ({ child, ended, waitForOutput }) => {
      child.kill('SIGINT')
      await waitForOutput('interrupted')
      await sleep(300)
      child.kill('SIGTERM')
      const refused = await lab.deploy()
      assert.is(refused.exit, 5, refused.note)
      assert.match(refused.note, 'is deploying and holds the lock')
      child.kill('SIGKILL')
      assert.equal(await ended, [null, 'SIGKILL'])
    })
    assert.is(readAll(lab, 'var/lib/quorate/lease').length, 2)
    const next = await lab.deploy()
    assert.equal([next.exit, lab.deployed(), readAll(lab, 'etc/motd.d/a')], [0, commit, ['a\n', 'a\n']], next.note)
    assert.match(next.note, /holds the lock .*; waiting up to \d+ s/)
  }))

test('a second Ctrl-C ends the process at once, but the copy of the first that npx passes on does not', () => {
  const code = `import { listenForSignals } from './scripts/cli/interruption.ts'
    listenForSignals(() => {
      process.emit('SIGINT', 'SIGINT')
      process.stdout.write('stopping')
      setTimeout(() => process.kill(process.pid, 'SIGINT'), 300)
    })
    setTimeout(() => {}, 30_000)
    process.kill(process.pid, 'SIGINT')`
  const { status, stdout } = spawnSync(process.execPath, ['test/ts.js', '--eval', code], { cwd: repositoryRoot })
  assert.equal([status, stdout.toString()], [130, 'stopping'])
})

test.run()
