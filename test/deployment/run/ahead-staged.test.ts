/**
 * While a step is being monitored, the next step's files are uploaded and checked on their hosts. They take effect only
 * when that step runs.
 */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../../scripts/lib/deployment/outcome.ts'
import { systemdUnitMinUptimeSeconds } from '../../../scripts/lib/rollout/duration.ts'
import { hostFilePath, startDeployedBench, type TestBench } from '../bench.ts'
import { interceptMessages, type HostMessage } from '../between.ts'
import { findLeftovers } from '../remains.ts'
import { renderSmallLab, webRenderer } from '../labs/small-lab.ts'
import { assertFailure } from '../../tools/assert-refused.ts'

const test = suite<{ bench: TestBench }>('files that are sent ahead')

const one = renderSmallLab({ body: 'one' })
const two = renderSmallLab({ body: 'two' })

test.before.each(async (context) => {
  context.bench = await startDeployedBench(one, 30, [webRenderer])
})
test.after.each(async ({ bench }) => {
  await bench.close()
})

const steps = ['open', 'put', 'stage', 'validate', 'arm', 'activate', 'confirm', 'discard']

/**
 * Deploys `two` and returns the requests sent to the hosts (such as "n1 open") with their times. `at` is called after
 * each response.
 */
async function watched(bench: TestBench, at: (message: HostMessage) => void = () => {}) {
  const asked: { readonly what: string; readonly seconds: number }[] = []
  const connect = interceptMessages(bench.connect, async (message, send) => {
    const answer = await send()
    if (!steps.includes(message.verb)) return answer
    asked.push({ what: `${message.host} ${message.verb}`, seconds: bench.lab.clock.now() / 1000 })
    at(message)
    return answer
  })
  const outcome = await bench.deploy(two, { connect })
  return { outcome, asked }
}

const texts = (bench: TestBench) =>
  ['n1', 'n2', 'n3'].map((host) => readFileSync(hostFilePath(bench, host), 'utf8').trim())
const remains = (bench: TestBench) => ['n1', 'n2', 'n3'].flatMap((host) => findLeftovers(bench.lab.folder(host)))
const generations = (bench: TestBench, host: string) =>
  readdirSync(join(bench.lab.folder(host), 'var/lib/quorate/generations')).toSorted()
const isLast = (host: string, verb: string) => (message: HostMessage) => message.host === host && message.verb === verb

test('the next step is staged and checked while one is watched, and begins only after that one is over', async ({
  bench,
}) => {
  const { outcome, asked } = await watched(bench)
  assert.is(outcome.exit, 0, JSON.stringify(outcome.failure))
  assert.equal(
    asked.map(({ what }) => what),
    [
      ...['open', 'put', 'stage', 'validate', 'arm', 'activate'].map((verb) => `n1 ${verb}`),
      ...['open', 'put', 'stage', 'validate'].map((verb) => `n2 ${verb}`),
      'n1 confirm',
      'n2 arm',
      'n2 activate',
      ...['open', 'put', 'stage', 'validate'].map((verb) => `n3 ${verb}`),
      'n2 confirm',
      'n3 arm',
      'n3 activate',
      'n3 confirm',
    ],
  )
  const when = (what: string) => asked.find((each) => each.what === what)?.seconds ?? 0
  for (const host of ['n1', 'n2', 'n3']) {
    const watchedFor = when(`${host} confirm`) - when(`${host} activate`)
    assert.ok(watchedFor >= systemdUnitMinUptimeSeconds, `${host} was watched for ${watchedFor} s`)
  }
  assert.equal(texts(bench), ['two', 'two', 'two'])
  assert.equal(remains(bench), [])
})

test('what somebody edits after it was staged ahead is noticed, and stays', async ({ bench }) => {
  const isStaged = isLast('n2', 'validate')
  const { outcome, asked } = await watched(bench, (message) => {
    if (isStaged(message)) writeFileSync(hostFilePath(bench, 'n2'), 'by hand\n')
  })
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  assertFailure(outcome.failure, 'concurrent-change', ['/etc/web/web.conf', 'n2'])
  assert.not.ok(asked.some(({ what }) => what === 'n2 arm'))
  assert.equal(texts(bench), ['one', 'by hand', 'one'])
  assert.equal(remains(bench), [])
})

test('where the step before fails, what was staged ahead leaves no trace', async ({ bench }) => {
  const before = ['n2', 'n3'].map((host) => generations(bench, host))
  const isStaged = isLast('n2', 'validate')
  const { outcome, asked } = await watched(bench, (message) => {
    if (isStaged(message))
      writeFileSync(join(bench.lab.folder('n1'), 'run/sim/units/web.service'), 'ActiveState=failed\n')
  })
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.ok(asked.some(({ what }) => what === 'n2 discard'))
  assert.equal(outcomes(outcome), ['reverted', 'unchanged', 'unchanged'])
  assert.equal(
    ['n2', 'n3'].map((host) => generations(bench, host)),
    before,
  )
  assert.equal(texts(bench), ['one', 'one', 'one'])
  assert.equal(remains(bench), [])
})

test('what could not be removed at once is removed before the steps there are taken back', async ({ bench }) => {
  const isOver = isLast('n3', 'activate')
  const { outcome } = await watched(bench, (message) => {
    if (!isOver(message)) return
    // Simulates a staged generation that was left behind because n1 did not respond.
    const lying = join(bench.lab.folder('n1'), 'var/lib/quorate/generations/000002-s0009')
    for (const name of ['new', 'old']) mkdirSync(join(lying, name), { recursive: true })
    writeFileSync(join(bench.lab.folder('n3'), 'run/sim/units/web.service'), 'ActiveState=failed\n')
  })
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.equal(outcomes(outcome), ['reverted', 'reverted', 'reverted'])
  assert.equal(texts(bench), ['one', 'one', 'one'])
  assert.equal(remains(bench), [])
})

function outcomes({ hosts }: DeployOutcome): readonly string[] {
  return Object.values(hosts).map(({ outcome }) => outcome)
}

test.run()
