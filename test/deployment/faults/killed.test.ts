import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../../scripts/lib/failure.ts'
import type { SshHostConnector, RemoteHostConnection } from '../../../scripts/lib/ssh/remote.ts'
import { startDeployedBench, type TestBench } from '../bench.ts'
import { renderSmallLab, webRenderer } from '../labs/small-lab.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const test = suite<{ bench: TestBench }>('a deployer that is killed')

const one = renderSmallLab({ body: 'one' })
const two = renderSmallLab({ body: 'one' }, { n1: { body: 'two', more: true } })

test.before(async (context) => {
  context.bench = await startDeployedBench(one, 30, [webRenderer])
})
test.after(async ({ bench }) => {
  await bench?.close()
})

const gone = () =>
  new FailureError({ code: 'interrupted', what: 'killed', where: 'the deployer', now: 'dead', next: '-' }, 4)

/** Simulates a killed deployer. The response to the n-th message is lost, and no later message reaches any host. */
function killAtMessage(
  connect: SshHostConnector,
  at: number,
): { readonly connect: SshHostConnector; readonly dead: () => boolean } {
  let messages = 0
  const guarded = async <T>(does: () => Promise<T>): Promise<T> => {
    messages += 1
    if (messages > at) throw gone()
    const result = await does()
    if (messages >= at) throw gone()
    return result
  }
  const wrapped: SshHostConnector = async (host, way) => {
    if (messages >= at) throw gone()
    const remote = await connect(host, way)
    const dying: RemoteHostConnection = {
      ...remote,
      exec: (command, stdin, ms, parts) => guarded(() => remote.exec(command, stdin, ms, parts)),
      put: (files, ms) => guarded(() => remote.put(files, ms)),
    }
    return dying
  }
  return { connect: wrapped, dead: () => messages >= at }
}

const content = (bench: TestBench) => readFileSync(join(bench.lab.folder('n1'), 'etc/web/web.conf'), 'utf8')

test('the run after a killed one waits until the lease expires, and names its owner, URL and expiry', async ({
  bench,
}) => {
  const { clock } = bench.lab
  const who = { owner: 'somebody', run: 'https://forge.example/runs/7' }
  const { connect, dead } = killAtMessage(bench.connect, 16)
  const killed = bench.deploy(two, { connect, ...who })
  while (!dead()) await clock.sleep(100)
  const began = clock.now()
  const next = await bench.deploy(two)
  assert.match(JSON.stringify(bench.events), /somebody holds the lock \(https:\S+runs\/7\); waiting up to \d+ s/)
  assert.is(next.exit, 0, JSON.stringify(next.failure))
  assert.ok(clock.now() - began < 200_000, `${(clock.now() - began) / 1000} s`)
  assert.is.not((await killed).exit, 0)
  assert.is((await bench.deploy(one)).exit, 0)
})

test('a host that is unreachable at the confirmation rolls the step back by its own timer', async ({ bench }) => {
  const outcome = await bench.deploy(two, {
    report: (event) => {
      if (event.kind === 'phase' && event.phase === 'probed') bench.lab.node('n1').refuse()
      if (event.kind === 'phase' && event.phase === 'probed') bench.lab.node('n1').drop({ after: 1 })
      if (event.kind === 'waiting') bench.lab.node('n1').accept()
    },
  })
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.is(outcome.hosts['n1']?.outcome, 'reverted')
  assert.is(content(bench), 'one\n')
})

test('a host that loses power after the activation boots with the old files', async ({ bench }) => {
  const { lab } = bench
  let off: Promise<void> | null = null
  const outcome = await bench.deploy(two, {
    report: (event) => {
      if (event.kind === 'phase' && event.phase === 'activated') off = lab.node('n1').kill()
      if (event.kind === 'waiting') void off?.then(() => lab.node('n1').boot())
    },
  })
  assert.ok(outcome.exit === 3 || outcome.exit === 4, JSON.stringify(outcome))
  assert.is(content(bench), 'one\n')
  await expectSuccess(bench.deploy(one))
})

test('a host that reboots after the activation restores the old files before any deployer connects', async ({
  bench,
}) => {
  const node = bench.lab.node('n1')
  const restarted = async () => {
    const before = content(bench)
    node.refuse()
    await node.kill()
    await node.boot()
    const after = content(bench)
    node.accept()
    return [before, after]
  }
  let held: Promise<readonly string[]> | undefined
  await bench.deploy(two, {
    report: (event) => {
      if (event.kind === 'phase' && event.phase === 'activated') held ??= restarted()
    },
  })
  assert.equal(await held, ['two\n', 'one\n'])
})

test.run()
