/** --time-limit ends a run between two steps. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostConnectorAndClock } from '../../../scripts/cli/host-transport.ts'
import { runDeployCommand } from '../../../scripts/deploy.ts'
import type { DeployOutcome } from '../../../scripts/lib/deployment/outcome.ts'
import { assertFailure, assertRefused } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { recordingTerminal } from '../../tools/paper.ts'
import { buildGitLabFiles, plainDeployOptions, startGitLab, type GitLab } from '../labs/git-lab.ts'
import { runBackupRestoreTestCommand } from '../../../scripts/restore-test.ts'

const item = (name: string, layer: string) =>
  `${name}: { title: ${name}, hosts: [nodes], layer: ${layer}, files: [/etc/${name}] }\n`
const files = buildGitLabFiles(['n1'], item('first', 'names') + item('second', 'monitoring'), {
  'nodes/etc/first': '1\n',
  'nodes/etc/second': '2\n',
})

/** The clock jumps ahead by two minutes as soon as `isLate` returns true. */
function jumpingClock({ reach }: GitLab, isLate: () => boolean): HostConnectorAndClock {
  return { ...reach, clock: { ...reach.clock, now: () => reach.clock.now() + (isLate() ? 120_000 : 0) } }
}

test('a deployment finishes the running step, keeps it, and is continued by the next run', () =>
  useAndClose(startGitLab(files), async (lab) => {
    const commit = await lab.commit(files)
    const { printed, terminal } = recordingTerminal()
    const options = { ...plainDeployOptions, lab: lab.lab, apply: true, json: true, timeLimit: '2' }
    const isLate = () => /confirmed/.test(printed.note) && lab.read('n1', 'etc/first') !== null
    assert.is(await runDeployCommand(options, terminal, jumpingClock(lab, isLate)), 4)
    assertFailure((JSON.parse(printed.out) as DeployOutcome).failure, 'time-limit-reached')
    assert.match(printed.out, 'applied (--time-limit)')
    assert.equal([lab.read('n1', 'etc/first'), lab.read('n1', 'etc/second'), lab.deployed()], ['1\n', null, null])
    assert.is((await lab.deploy({ timeLimit: '285' })).exit, 0)
    assert.equal([lab.read('n1', 'etc/second'), lab.deployed()], ['2\n', commit])
    await assertRefused(lab.deploy({ timeLimit: '4h' }), 'usage', ['4h'], 2)
  }))

test('a restore test names the guests that it had no time for', () =>
  useAndClose(startGitLab(files), async (lab) => {
    await lab.commit({
      ...files,
      'guests/wiki.yaml': 'title: Wiki\nnode: n1\ntype: lxc\nvmid: 110\naddresses:\n  public: 192.0.2.50\n',
    })
    const { printed, terminal } = recordingTerminal()
    const options = { lab: lab.lab, apply: false, json: false, words: ['wiki'], timeLimit: '1' }
    let readings = 0
    assert.is(
      await runBackupRestoreTestCommand(
        options,
        terminal,
        jumpingClock(lab, () => ++readings > 1),
      ),
      4,
    )
    assert.match(printed.out, 'quorate restore-test wiki --apply')
  }))

test.run()
