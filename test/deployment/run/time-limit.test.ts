/** --time-limit ends a run between two steps. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostConnectorAndClock } from '../../../scripts/cli/host-transport.ts'
import { runDeployCommand } from '../../../scripts/deploy.ts'
import type { DeployOutcome } from '../../../scripts/lib/deployment/outcome.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { instantClock } from '../labs/fake-cluster.ts'
import { assertFailure, assertRefused } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import { buildGitLabFiles, plainDeployOptions, startGitLab, type GitLab } from '../labs/git-lab.ts'
import { runBackupRestoreTestCommand } from '../../../scripts/restore-test.ts'

// A change that can lock SSH out goes to one host first, so this rollout has two steps in a row.
const item = 'motd: { title: A file, hosts: [nodes], layer: access, files: [/etc/motd.d/a] }\n'
const files = buildGitLabFiles(['n1', 'n2'], item, { 'nodes/etc/motd.d/a': 'a\n' })
const countDeployed = (lab: GitLab) => ['n1', 'n2'].filter((host) => lab.read(host, 'etc/motd.d/a') !== null).length

/** The clock jumps ahead by ten minutes as soon as `isLate` returns true. */
function jumpingClock({ reach }: GitLab, isLate: () => boolean): HostConnectorAndClock {
  return { ...reach, clock: { ...reach.clock, now: () => reach.clock.now() + (isLate() ? 600_000 : 0) } }
}

test('at the time limit, a deployment finishes and keeps the running step, and the next run continues', () =>
  useAndClose(startGitLab(files), async (lab) => {
    const commit = await lab.commit(files)
    const { printed, terminal } = recordingTerminal()
    const options = { ...plainDeployOptions, lab: lab.lab, apply: true, json: true, timeLimit: '10' }
    const isLate = () => /confirmed/.test(printed.note)
    assert.is(await runDeployCommand(options, terminal, jumpingClock(lab, isLate)), 4, printed.note)
    assertFailure((JSON.parse(printed.out) as DeployOutcome).failure, 'time-limit-reached')
    assert.match(printed.out, 'applied (--time-limit)')
    assert.equal([countDeployed(lab), lab.deployed()], [1, null])
    assert.is((await lab.deploy({ timeLimit: '285' })).exit, 0)
    assert.equal([countDeployed(lab), lab.deployed()], [2, commit])
    await assertRefused(lab.deploy({ timeLimit: '4h' }), 'usage', ['4h'], 2)
  }))

test('at the time limit, a restore test names the guests that it has not tested', async () => {
  const { printed, terminal } = recordingTerminal()
  const lab = join(repositoryRoot, 'docs/examples/demo')
  const options = { lab, apply: false, json: false, positionals: ['dns1'], timeLimit: '1' }
  const failure = { code: 'usage', what: 'this test has no hosts', where: '', now: '', next: '' } as const
  const connect = () => Promise.resolve(() => Promise.reject(new FailureError(failure, 4)))
  let minutes = 0
  const clock = { ...instantClock(), now: () => 60_000 * minutes++ }
  assert.is(await runBackupRestoreTestCommand(options, terminal, { connect, clock }), 4)
  assert.match(printed.out, 'quorate restore-test dns1 --apply')
})

test.run()
