/** --time-limit, SIGINT and SIGTERM end a run between two steps. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostTransport } from '../../scripts/cli/host-transport.ts'
import { runDeployCommand } from '../../scripts/commands/deploy.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import type { DeployEvent } from '../../scripts/lib/hosts/event.ts'
import type { DeployRequest } from '../../scripts/lib/engine/request.ts'
import { startDeployedBench } from '../deployment/bench.ts'
import { interceptMessages } from '../deployment/intercept-messages.ts'
import { renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'
import { FailureError, nothingChangedMessage } from '../../scripts/lib/failure.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { instantClock } from '../deployment/labs/fake-cluster.ts'
import { assertFailure, assertRefused } from '../tools/assert-refused.ts'
import { useAndClose } from '../tools/closing.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { buildGitLabFiles, plainDeployOptions, startGitLab, type GitLab } from '../deployment/labs/git-lab.ts'
import { runRestoreTestCommand } from '../../scripts/commands/restore-test.ts'
import { withDeploymentRun } from '../../scripts/lib/engine/run.ts'

// A change that can lock SSH out goes to one host first, so this rollout has two steps in a row.
const item = 'motd: { title: A file, hosts: [nodes], layer: access, files: [/etc/motd.d/a] }\n'
const files = buildGitLabFiles(['n1', 'n2'], item, { 'nodes/etc/motd.d/a': 'a\n' })
const countDeployed = (lab: GitLab) => ['n1', 'n2'].filter((host) => lab.read(host, 'etc/motd.d/a') !== null).length

/** The clock jumps ahead by ten minutes as soon as `isLate` returns true. */
function jumpingClock({ reach }: GitLab, isLate: () => boolean): HostTransport {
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

const [one, two] = [renderSmallLab({ body: 'one' }), renderSmallLab({ body: 'two' })]

test('a step that fails after an interruption is rolled back, and is reported instead of the interruption', () =>
  useAndClose(startDeployedBench(one, 20, [webRenderer]), async (bench) => {
    const early = await bench.deploy(two, { interruption: AbortSignal.abort() })
    assert.equal([early.exit, early.failure?.code, early.failure?.now], [4, 'run-interrupted', nothingChangedMessage])

    const controller = new AbortController()
    const connect = interceptMessages(bench.connect, ({ verb, host }, send) => {
      if (verb !== 'confirm' || host !== 'n2') return send()
      controller.abort()
      return Promise.reject(new FailureError({ ...early.failure!, code: 'host-refused', what: 'no' }, 4))
    })
    const { exit, failure, steps } = await bench.deploy(two, { connect, interruption: controller.signal })
    assert.equal([exit, failure?.code], [4, 'host-refused'])
    assert.equal(
      steps.map(({ outcome }) => outcome),
      ['confirmed', 'reverted', 'not-started'],
    )
    assert.match(failure?.now ?? '', 'step 1 remains applied (interrupted)')
  }))

test('after a stop, only the operations start that bring guests back or record what was done', async () => {
  for (const stop of [{ stopAt: 0 }, { interruption: AbortSignal.abort() }]) {
    const request = { target: one, clock: instantClock(), ...stop } as unknown as DeployRequest
    const { operations } = await withDeploymentRun(request, (run) => Promise.resolve(run.progress))
    const timings = ['first', 'before-rollout', 'before-step', 'after-step', 'after-rollout', 'after-rollback'] as const
    const common = { subject: 'n1', title: '', done: '', hosts: [], duration: { seconds: 0 }, run: async () => {} }
    const all = [
      ...timings.map((when) => ({ ...common, kind: when, when })),
      { ...common, kind: 'record', when: 'after-rollout', isRoutine: true } as const,
    ]
    operations.setPlan(all)
    await Promise.allSettled(all.map((operation) => operations.run([operation], null)))
    const started = operations.listRecords().filter(({ status }) => status !== 'not-started')
    assert.equal(
      started.map(({ kind, status }) => `${kind} ${status}`),
      ['after-step done', 'after-rollback done', 'record done'],
    )
  }
})

test('the run after a killed one waits for a host that the killed step has made unreachable', () =>
  useAndClose(startDeployedBench(one, 20, [webRenderer]), async (bench) => {
    await new Promise<void>((resolve) => {
      let isDead = false
      const connect = interceptMessages(bench.connect, ({ verb }, send) => {
        if ((isDead ||= verb === 'confirm')) resolve()
        return isDead ? new Promise(() => {}) : send()
      })
      void bench.deployOnce(two, { connect, leaseSeconds: 30 })
    })
    bench.lab.node('n1').refuse()
    const report = (event: DeployEvent) => {
      if (event.kind === 'waiting') bench.lab.node('n1').accept()
    }
    assert.is((await bench.deploy(two, { report })).failure, null)
  }))

test('at the time limit, a restore test names the guests that it has not tested', async () => {
  const { printed, terminal } = recordingTerminal()
  const lab = join(repositoryRoot, 'docs/examples/demo')
  const options = { lab, apply: false, json: false, positionals: ['dns1'], timeLimit: '1' }
  const failure = { code: 'usage', what: 'this test has no hosts', where: '', now: '', next: '' } as const
  const connect = () => Promise.resolve(() => Promise.reject(new FailureError(failure, 4)))
  let minutes = 0
  const clock = { ...instantClock(), now: () => 60_000 * minutes++ }
  assert.is(await runRestoreTestCommand(options, terminal, { connect, clock }), 4)
  assert.match(printed.out, 'quorate restore-test dns1 --apply')
})

test.run()
