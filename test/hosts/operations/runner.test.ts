import { setImmediate } from 'node:timers/promises'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { collectChecks } from '../../../scripts/lib/hosts/operations/checks.ts'
import { describeStateAfterFailure, type Operation } from '../../../scripts/lib/hosts/operations/operation.ts'
import { createOperationRunner, type OperationRunner } from '../../../scripts/lib/hosts/operations/runner.ts'
import { refused, nothingChangedMessage } from '../../../scripts/lib/failure.ts'
import type { FailureCode } from '../../../scripts/lib/failure-codes.ts'
import { assertRefused } from '../../tools/assert-refused.ts'

/** The context is a log of what ran. */
function operation(kind: string, subject: string, more: Partial<Operation<string[]>> = {}): Operation<string[]> {
  const run = async (log: string[]) => {
    log.push(`+${subject}`)
    await setImmediate()
    log.push(`-${subject}`)
  }
  return {
    kind,
    subject,
    title: `do ${kind}`,
    done: `did ${kind}`,
    hosts: [],
    when: 'before-rollout',
    duration: { seconds: 0 },
    run,
    ...more,
  }
}

const refusal = (code: FailureCode, what: string = code) => refused(code, 'n1', { what, next: 'try again' })
const fail = () => Promise.reject(refusal('command-failed'))
const statuses = (runner: OperationRunner) => runner.listRecords().map(({ subject, status }) => `${subject} ${status}`)

test('operations of one kind run in parallel unless they share a queue or depend on each other; kinds run in order', async () => {
  const order = async (...operations: Operation<string[]>[]) =>
    (await createOperationRunner().run(operations, [])).join(' ')
  assert.is(await order(operation('x', 'a'), operation('x', 'b'), operation('y', 'c')), '+a +b -a -b +c -c')
  assert.is(await order(operation('x', 'a', { queue: 'q' }), operation('x', 'b', { queue: 'q' })), '+a -a +b -b')
  assert.is(await order(operation('x', 'a'), operation('x', 'b', { needs: ['x:a'] })), '+a -a +b -b')
})

test('of the operations that were started ahead, only the running one is finished after an abort', async () => {
  const runner = createOperationRunner()
  const queued = ['a', 'b'].map((subject) => operation('x', subject, { queue: 'q' }))
  const log: string[] = []
  const failure = new AbortController()
  runner.setPlan(queued)
  for (const each of queued) runner.startAhead(each, log, failure.signal)
  while (log.length === 0) await Promise.resolve()

  failure.abort()
  await runner.settle()
  assert.equal(
    [log, statuses(runner)],
    [
      ['+a', '-a'],
      ['a done', 'b not-started'],
    ],
  )
})

test('an operation runs once, and every caller gets its update', async () => {
  const runner = createOperationRunner()
  let runs = 0
  const once = operation('x', 'a', {
    run() {
      runs += 1
      return Promise.resolve({ update: (log: string[]) => [...log, 'learnt'] })
    },
  })
  const results = await Promise.all([runner.run([once], ['first']), runner.run([once], ['second'])])
  assert.equal([runs, ...results.map((log) => log.join(' '))], [1, 'first learnt', 'second learnt'])
})

test('after a failure no operation starts, and running operations finish first', async () => {
  const runner = createOperationRunner()
  const operations = [
    operation('x', 'a'),
    operation('x', 'b', { queue: 'q', run: fail }),
    operation('x', 'c', { queue: 'q' }),
    operation('y', 'd'),
  ]
  runner.setPlan(operations)
  await assertRefused(runner.run(operations, []), 'command-failed')
  assert.equal(statuses(runner), ['a done', 'b failed', 'c not-started', 'd not-started'])
})

test('an operation fails if its verification fails', async () => {
  const runner = createOperationRunner()
  await assertRefused(runner.run([operation('x', 'a', { verify: fail })], []), 'command-failed')
  assert.equal(statuses(runner), ['a failed'])
})

test('a new plan keeps finished operations, and marks those that are no longer needed as nothing-to-do', async () => {
  const runner = createOperationRunner()
  const [a, b, c] = [operation('x', 'a'), operation('y', 'b'), operation('y', 'c')]
  runner.setPlan([a, b, c])
  await runner.run([a], [])
  runner.setPlan([a, c])
  assert.equal(statuses(runner), ['a done', 'b nothing-to-do', 'c not-started'])
})

test('a point of no return blocks the rollback only once the operation has passed it', async () => {
  for (const passes of [false, true]) {
    const runner = createOperationRunner()
    const run: Operation<string[]>['run'] = (_, pass) => {
      if (passes) pass()
      return fail()
    }
    await assertRefused(runner.run([operation('x', 'a', { pointOfNoReturn: 'joined', run })], []), 'command-failed')
    assert.is(runner.rollbackBlocker(), passes ? 'joined' : null)
  }
})

test('"nothing was changed" is reported only if no operation ran and no step is confirmed', () => {
  const state = (status: 'done' | 'failed' | 'not-started', isRoutine = false, hasConfirmedSteps = false) =>
    describeStateAfterFailure(nothingChangedMessage, [{ ...operation('x', 'a'), status, isRoutine }], hasConfirmedSteps)
  assert.is(state('not-started'), nothingChangedMessage)
  assert.is(state('not-started', false, true), 'the confirmed steps remain applied')
  assert.is(state('done'), 'no step was started; done by this run and not undone: did x (a)')
  assert.is(state('done', true), 'no step was started')
  assert.is(state('failed'), 'no step was started, and this did not finish: do x (a)')
})

test('checks collect each refusal once, and stop when a host no longer answers', async () => {
  const checks = collectChecks()
  checks.postpone(['unmanaged-files'], 'finishing the installation')
  const codes = ['files-drifted', 'files-drifted', 'unmanaged-files', 'host-unreachable', 'ssh-lockout'] as const
  for (const code of codes) await checks.attempt(() => Promise.reject(refusal(code)))
  assert.equal(
    checks.refusals.map(({ failure }) => failure.code),
    ['files-drifted', 'host-unreachable'],
  )
  assert.equal(checks.unchecked, [
    'unmanaged-files, but finishing the installation may resolve that',
    'the remaining checks, which need the hosts',
  ])
  await assertRefused(
    checks.require(() => 'unused'),
    'files-drifted',
  )
})

test('a bug in a check is not hidden, unless the run is refused anyway', async () => {
  const checks = collectChecks()
  const bug = new TypeError('a bug')
  assert.is(await checks.attempt(() => Promise.reject(bug)).catch((error: unknown) => error), bug)
  await checks.attempt(() => Promise.reject(refusal('files-drifted')))
  await checks.attempt(() => Promise.reject(bug))
  assert.equal(checks.unchecked, ['a check that relies on what was refused'])
})

test.run()
