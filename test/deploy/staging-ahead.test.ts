/**
 * While a step is being monitored, the next step's files are uploaded and checked on their hosts. They take effect only
 * when that step runs.
 */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { systemdUnitMinUptimeSeconds } from '../../scripts/lib/rollout/duration.ts'
import { hostFilePath, startDeployedBench, type TestBench } from '../deployment/bench.ts'
import { interceptMessages, type HostMessage } from '../deployment/intercept-messages.ts'
import { findLeftovers } from '../deployment/host-inventory.ts'
import { renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'
import { assertFailure } from '../tools/assert-refused.ts'

const test = suite<{ bench: TestBench }>('staging ahead')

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
async function deployAndRecord(bench: TestBench, at: (message: HostMessage) => void = () => {}) {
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
const leftovers = (bench: TestBench) => ['n1', 'n2', 'n3'].flatMap((host) => findLeftovers(bench.lab.folder(host)))
const generations = (bench: TestBench, host: string) =>
  readdirSync(join(bench.lab.folder(host), 'var/lib/quorate/generations')).toSorted()
const isLast = (host: string, verb: string) => (message: HostMessage) => message.host === host && message.verb === verb

test('the next step is staged and validated while the current one is monitored, but armed only after its confirmation', async ({
  bench,
}) => {
  const { outcome, asked } = await deployAndRecord(bench)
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
  assert.equal(leftovers(bench), [])
})

test('a manual edit of a file that was staged ahead stops the run, and is kept', async ({ bench }) => {
  const isStaged = isLast('n2', 'validate')
  const { outcome, asked } = await deployAndRecord(bench, (message) => {
    if (isStaged(message)) writeFileSync(hostFilePath(bench, 'n2'), 'by hand\n')
  })
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  assertFailure(outcome.failure, 'concurrent-change', ['/etc/web/web.conf', 'n2'])
  assert.not.ok(asked.some(({ what }) => what === 'n2 arm'))
  assert.equal(texts(bench), ['one', 'by hand', 'one'])
  assert.equal(leftovers(bench), [])
})

test('if a step fails, the files that were staged ahead for the next one are discarded', async ({ bench }) => {
  const before = ['n2', 'n3'].map((host) => generations(bench, host))
  const isStaged = isLast('n2', 'validate')
  const { outcome, asked } = await deployAndRecord(bench, (message) => {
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
  assert.equal(leftovers(bench), [])
})

test('a leftover staged generation is discarded before its host is rolled back', async ({ bench }) => {
  const isOver = isLast('n3', 'activate')
  const { outcome } = await deployAndRecord(bench, (message) => {
    if (!isOver(message)) return
    // Simulates a staged generation that was left behind because n1 did not respond.
    const leftover = join(bench.lab.folder('n1'), 'var/lib/quorate/generations/000002-s0009')
    for (const name of ['new', 'old']) mkdirSync(join(leftover, name), { recursive: true })
    writeFileSync(join(bench.lab.folder('n3'), 'run/sim/units/web.service'), 'ActiveState=failed\n')
  })
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.equal(outcomes(outcome), ['reverted', 'reverted', 'reverted'])
  assert.equal(texts(bench), ['one', 'one', 'one'])
  assert.equal(leftovers(bench), [])
})

function outcomes({ hosts }: DeployOutcome): readonly string[] {
  return Object.values(hosts).map(({ outcome }) => outcome)
}

test.run()
