/** Which calls are repeated after a timeout, and what is said meanwhile. */
import { mock } from 'node:test'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { reportWaitsDuring } from '../../../scripts/cli/report-waits.ts'
import { runProbeCommands, runReadOnlyHostCommand } from '../../../scripts/lib/hosts/client/commands.ts'
import { armRollbackTimer } from '../../../scripts/lib/hosts/client/generation.ts'
import { queryFileStatus } from '../../../scripts/lib/hosts/client/inspection.ts'
import { createHostCommandRunner } from '../../../scripts/lib/hosts/command-runner.ts'
import { recoverFromKilledDeployment } from '../../../scripts/lib/engine/after-failure/killed-run.ts'
import { remoteHostFromSshClient } from '../../../scripts/lib/ssh/connection.ts'
import { HostTooSlowError, queryWithoutLab } from '../../../scripts/lib/ssh/too-slow.ts'
import { inspectHost } from '../../../scripts/lib/hosts/state/inspect.ts'
import { rollBackStepOnHost } from '../../../scripts/lib/engine/step/roll-back-step.ts'
import { whileWaiting } from '../../../scripts/lib/waits.ts'
import { assertRefused } from '../../tools/assert-refused.ts'
import { neverSettles } from '../intercept-messages.ts'
import { askReply, createScriptedHosts, encodeBase64Text } from '../scripted-hosts.ts'
import { waitUntilClear } from '../../../scripts/lib/hosts/wait-until-clear.ts'

const step = { host: 'n1', generation: 'g1' }

const timesOut = (times: number) => (): [] => {
  if ((times -= 1) >= 0) throw new HostTooSlowError('n1', 30_000)
  return []
}

test("the timeout factor multiplies a command's time limit, and the error names that setting", async () => {
  const entry = { address: '192.0.2.1', port: 22, user: 'root' }
  const remote = remoteHostFromSshClient('n1', entry, { exec: () => {} } as never, neverSettles, () => neverSettles, 3)
  await assertRefused(remote.exec('true', '', 10), 'host-too-slow', ['n1 is too slow', '0.03 s', 'timeoutFactor'])
})

test('a query that times out is repeated once, and a call that changes the host is not', async () => {
  const { session, verbs } = createScriptedHosts({ look: timesOut(3), arm: timesOut(1) })
  await assertRefused(queryFileStatus(session, 'n1', {}), 'host-too-slow')
  await queryFileStatus(session, 'n1', {})
  await assertRefused(armRollbackTimer(session, step, { seconds: 15 }), 'host-too-slow')
  assert.equal(verbs, ['look', 'look', 'look', 'look', 'arm'])
})

test('in a batch of commands, only those that timed out run again', async () => {
  const exits = [
    [0, 124, 1, 137],
    [2, 124],
  ]
  const sent: string[] = []
  const { session } = createScriptedHosts({
    probe: ({ words, input }) => {
      sent.push([words[0], ...input.map((line) => line[1])].join(' '))
      return (exits.shift() ?? []).map((exit, index) => ['ran', index, exit, 0, 0].map(String))
    },
  })
  const slow = { ...session, timeoutFactors: { lab: 1, hosts: { n1: 4 } } }
  const results = await runProbeCommands(slow, 'n1', [['a'], ['b'], ['c'], ['d']])
  assert.equal(sent, ['40 a b c d', '40 b d'])
  assert.equal(
    results.map(({ exit }) => exit),
    [0, 2, 1, 124],
  )
})

test('a command with a side effect runs only once', async () => {
  for (const ask of [askReply({ exit: 124 }), timesOut(1)]) {
    const { session, verbs } = createScriptedHosts({ ask })
    await Promise.allSettled([runReadOnlyHostCommand(session, 'n1', ['send'], 5, { retry: false })])
    assert.equal(verbs, ['ask'])
  }
})

test('timeoutFactor is not suggested before a lab exists', async () => {
  const text = await queryWithoutLab(() => Promise.reject(new HostTooSlowError('n1', 1000))).catch(String)
  assert.match(text, 'too slow')
  assert.not.match(text, 'timeoutFactor')
})

test('a rollback that is still running is not reported as unwritable files', async () => {
  const hosts = createScriptedHosts({
    revert: [['refused', 'busy', encodeBase64Text('a rollback is already running')]],
    inspect: [['generation', 'g1', 'reverting', '0']],
  })
  const { detail } = await rollBackStepOnHost(hosts, step, 0)
  assert.match(detail, 'has not finished yet')
  assert.not.match(detail, /files|\/etc\/pve/)
  const facts = [await inspectHost('n1', hosts.session)]
  await assertRefused(recoverFromKilledDeployment(hosts, facts), 'rollback-stuck', ['already running'])
})

/** `work` lets time pass with `pass`. Returns the lines on standard error. */
async function linesDuring(
  command: string,
  work: (pass: (seconds: number) => void, note: (text: string) => void) => Promise<unknown>,
): Promise<readonly string[]> {
  const lines: string[] = []
  const terminal = {
    out: () => assert.unreachable(),
    note: (text: string) => void lines.push(text.trim()),
    colour: false,
    columns: 80,
    live: false,
  }
  const pass = (seconds: number): void => {
    for (let second = 0; second < seconds; second += 1) mock.timers.tick(1000)
  }
  mock.timers.enable({ apis: ['setInterval'] })
  try {
    await reportWaitsDuring(command, terminal, (watched) => work(pass, (text) => watched.note(text)))
    pass(60)
  } finally {
    mock.timers.reset()
  }
  return lines
}

test('a long command on a host is reported at least every 30 s, without its arguments', async () => {
  void whileWaiting('call', 'a call that an earlier command has abandoned', () => neverSettles)
  const lines = await linesDuring('upkeep', (pass) => {
    const { session, clock, keepLease } = createScriptedHosts({
      tasked: () => (pass(60), [['ended', '0', encodeBase64Text('ok')]]),
    })
    return createHostCommandRunner(session, clock, keepLease).run('n2', ['qm', 'migrate', '--password', 'hunter2'])
  })
  assert.equal(lines, Array(2).fill('still waiting for n2 to finish "qm migrate"'))
})

test('a polled condition is reported with what blocks it', async () => {
  const blockers = ['it has not rebooted', null]
  const lines = await linesDuring('upkeep', (pass) =>
    waitUntilClear(createScriptedHosts({}), 'n1', 900, () => (pass(15), Promise.resolve(blockers.shift() ?? null))),
  )
  assert.match(lines.join('\n'), /^still waiting for n1 \(it has not rebooted; \d+ s left\)$/)
})

test('a host is not reported as unhealthy before a check has failed', async () => {
  const blockers = ['tinc is down', null]
  const check = (pass: (seconds: number) => void) => () => (pass(30), Promise.resolve(blockers.shift() ?? null))
  const [first = '', second = ''] = await linesDuring('upkeep', (pass) =>
    waitUntilClear(createScriptedHosts({}), { problem: 'n1 is not healthy' }, 900, check(pass)),
  )
  assert.match(first, 'still waiting for a health check to finish')
  assert.match(second, 'still waiting for this to clear: n1 is not healthy (tinc is down;')
})

test('no waiting message is added while a command prints its own progress', async () => {
  const lines = await linesDuring('deploy', (pass, note) => {
    for (const line of ['a', 'b', 'c']) {
      pass(19)
      note(line)
    }
    return Promise.resolve()
  })
  assert.equal(lines, ['a', 'b', 'c'])
})

test.run()
