import { existsSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import type { DeployEvent } from '../../scripts/lib/hosts/event.ts'
import { formatDeploymentOutcome } from '../../scripts/lib/review/text/outcome-text.ts'
import { assertContract } from '../contracts/contract.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import {
  readHostFile,
  hostFilePath,
  startTestBench,
  startDeployedBench,
  enableUnitAtBoot,
  type TestBench,
} from './bench.ts'
import { withQuorumGroups } from './labs/ha-lab.ts'
import { renderSmallLab, webRenderer } from './labs/small-lab.ts'

const test = suite<{ bench: TestBench }>('deploy')

const one = renderSmallLab({ body: 'one' })
const two = renderSmallLab({ body: 'two' })

test.before.each(async (context) => {
  context.bench = await startTestBench(one, 20, [webRenderer])
})
test.after.each(async ({ bench }) => {
  await bench.close()
})

const deployedTest = suite<{ bench: TestBench }>('deploy to deployed hosts')
deployedTest.before.each(async (context) => {
  context.bench = await startDeployedBench(one, 20, [webRenderer])
})
deployedTest.after.each(async ({ bench }) => {
  await bench.close()
})

const hosts = ['n1', 'n2', 'n3']
const hostOutcomes = (outcome: { hosts: Readonly<Record<string, { outcome: string }>> }) =>
  Object.values(outcome.hosts).map(({ outcome: end }) => end)
const countActivations = (events: readonly DeployEvent[]) =>
  events.filter((event) => event.kind === 'phase' && event.phase === 'activated').length

test("a first deployment writes the lab's files on every unconfigured host", async ({ bench }) => {
  const outcome = await bench.deploy(one)
  assertContract('outcome', outcome)
  assert.is(outcome.exit, 0, JSON.stringify(outcome.failure))
  assert.equal(hostOutcomes(outcome), ['applied', 'applied', 'applied'])
  for (const host of hosts) assert.is(readHostFile(bench, host), 'one\n')
})

deployedTest(
  'a second run writes no file, activates no step and reports every host as unchanged',
  async ({ bench }) => {
    const before = hosts.map((host) => statSync(hostFilePath(bench, host)).mtimeMs)
    bench.events.length = 0
    const outcome = await bench.deploy(one)
    assert.equal(hostOutcomes(outcome), ['unchanged', 'unchanged', 'unchanged'])
    assert.is(countActivations(bench.events), 0)
    assert.equal(
      hosts.map((host) => statSync(hostFilePath(bench, host)).mtimeMs),
      before,
    )
    assert.is(outcome.steps.length, 0)
  },
)

deployedTest('the last line of a deployment counts its steps', async ({ bench }) => {
  const lastLine = () => bench.events.findLast((event) => event.kind === 'done')?.detail ?? ''
  await bench.deploy(renderSmallLab({ body: 'one' }, { n1: { body: 'two' } }))
  assert.match(lastLine(), /^1 step confirmed in /)
  await bench.deploy(two)
  assert.match(lastLine(), /^2 steps confirmed in /)
})

test('without --apply nothing is written, not even a lease', async ({ bench }) => {
  const outcome = await bench.deploy(one, { apply: false })
  assertContract('outcome', outcome)
  assert.is(outcome.exit, 0)
  assert.equal(
    outcome.steps.map(({ outcome: end }) => end),
    ['not-started', 'not-started', 'not-started'],
  )
  for (const host of hosts) assert.not.ok(existsSync(join(bench.lab.folder(host), 'var/lib/quorate')))
})

deployedTest(
  'a change that fails its probe is rolled back, and the previous lab then has nothing to deploy',
  async ({ bench }) => {
    const outcome = await bench.deploy(renderSmallLab({ body: 'two', asks: 'missing.service' }))
    assertContract('outcome', outcome)
    assert.is(outcome.exit, 3)
    assertFailure(outcome.failure, 'group-unhealthy', ['web is active'])
    for (const host of hosts) assert.is(readHostFile(bench, host), 'one\n')
    assert.equal(hostOutcomes(outcome).toSorted(), ['reverted', 'unchanged', 'unchanged'])
    const again = await bench.deploy(one)
    assert.equal(hostOutcomes(again), ['unchanged', 'unchanged', 'unchanged'])
  },
)

deployedTest('if a later step fails, the earlier steps are rolled back too', async ({ bench }) => {
  const bad = renderSmallLab({ body: 'two', more: true }, { n3: { asks: 'missing.service' } })
  const outcome = await bench.deploy(bad)
  assert.is(outcome.exit, 3, JSON.stringify(outcome, null, 1))
  assert.equal(hostOutcomes(outcome), ['reverted', 'reverted', 'reverted'])
  for (const host of hosts) {
    assert.is(readHostFile(bench, host), 'one\n')
    assert.not.ok(existsSync(hostFilePath(bench, host, '/etc/web/key.priv')))
    assert.not.ok(existsSync(hostFilePath(bench, host, '/etc/web/sites')), 'the created folders are removed')
  }
})

deployedTest(
  '--keep does not roll back the earlier steps, and the outcome says that they stay applied',
  async ({ bench }) => {
    const outcome = await bench.deploy(renderSmallLab({ body: 'two' }, { n3: { asks: 'missing.service' } }), {
      keep: true,
    })
    assert.is(outcome.exit, 4)
    assert.equal(hostOutcomes(outcome), ['applied', 'applied', 'reverted'])
    assert.match(outcome.failure?.now ?? '', 'applied (--keep)')
  },
)

deployedTest('a file that fails validation is never installed', async ({ bench }) => {
  const outcome = await bench.deploy(renderSmallLab({ body: '# embedded: refuse' }))
  assert.is(outcome.exit, 3)
  assertFailure(outcome.failure, 'validation-failed', ['web accepts its file'])
  for (const host of hosts) assert.is(readHostFile(bench, host), 'one\n')
  assert.equal((await bench.deploy(one)).exit, 0, 'the staged files are discarded')
})

deployedTest('a step is refused if its group is unhealthy', async ({ bench }) => {
  writeFileSync(join(bench.lab.folder('n3'), 'run/sim/units/web.service'), 'ActiveState=failed\n')
  const withoutRepair = renderSmallLab({ body: 'two' }, { n3: { body: 'one' } })
  const { warnings = [] } = await bench.deploy(withoutRepair, { apply: false })
  assert.match(warnings.at(-1) ?? '', /^--apply would refuse step 1, .*web@n3/)
  const outcome = await bench.deploy(withoutRepair)
  assert.is(outcome.exit, 4)
  assertFailure(outcome.failure, 'group-unhealthy', ['web@n3'])
  for (const host of hosts) assert.is(readHostFile(bench, host), 'one\n')
})

test('an existing unmanaged file is overwritten only with --adopt', async ({ bench }) => {
  writeFileSync(hostFilePath(bench, 'n2'), 'mine\n')
  const refused = await bench.deploy(one)
  assert.is(refused.exit, 4)
  assertFailure(refused.failure, 'unmanaged-files', ['n2:/etc/web/web.conf'])
  assert.is(readHostFile(bench, 'n2'), 'mine\n')
  await expectSuccess(bench.deploy(one, { adopt: true }))
  assert.is(readHostFile(bench, 'n2'), 'one\n')
})

test('an existing file that is already up to date is recorded but not rewritten', async ({ bench }) => {
  writeFileSync(hostFilePath(bench, 'n2'), 'one\n', { mode: 0o644 })
  writeFileSync(join(bench.lab.folder('n2'), 'run/sim/units/web.service'), 'ActiveState=active\n')
  enableUnitAtBoot(bench, 'n2', 'web.service')
  const { mtimeMs } = statSync(hostFilePath(bench, 'n2'))
  const outcome = await expectSuccess(bench.deploy(one))
  assert.is(statSync(hostFilePath(bench, 'n2')).mtimeMs, mtimeMs)
  assert.equal(hostOutcomes(outcome), ['applied', 'unchanged', 'applied'])
  assert.equal(hostOutcomes(await bench.deploy(one)), ['unchanged', 'unchanged', 'unchanged'])
})

deployedTest('a manually edited file is overwritten only with --override', async ({ bench }) => {
  writeFileSync(hostFilePath(bench, 'n1'), 'edited by hand\n')
  const refused = await bench.deploy(two)
  assert.is(refused.exit, 4)
  assert.match(refused.failure?.next ?? '', '--override n1:/etc/web/web.conf')
  assert.is(readHostFile(bench, 'n1'), 'edited by hand\n')
  await expectSuccess(bench.deploy(one, { override: ['n1:/etc/web/web.conf'] }))
  assert.is(readHostFile(bench, 'n1'), 'one\n')
})

deployedTest('a rollout that differs from the reviewed one is refused', async ({ bench }) => {
  const { rollout } = await bench.deploy(two, { apply: false })
  const other = await bench.deploy(renderSmallLab({ body: 'three' }), { reviewed: rollout })
  assert.is(other.exit, 4)
  assertFailure(other.failure, 'rollout-not-reviewed')
  assert.is((await bench.deploy(two, { reviewed: rollout })).exit, 0)
})

/**
 * Installs a fake ha-manager with the output of pve-ha-manager 4, in which a node is armed if its resource manager is
 * active.
 */
function installHa(bench: TestBench, states: Readonly<Record<string, string>>) {
  const lines = Object.entries(states).map(([node, state]) => `lrm ${node} (${state}, Mon Nov 23 00:00:00 2026)\n`)
  const text = `quorum OK\nmaster n1 (active, Mon Nov 23 00:00:00 2026)\n${lines.join('')}`
  const file = join(dirname(bench.lab.folder('n1')), '.lab/bin/ha-manager')
  writeFileSync(file, `#!/bin/sh\ncat <<'TEXT'\n${text}TEXT\n`, { mode: 0o755 })
}

const deadlines = (events: readonly DeployEvent[]) =>
  events.flatMap((event) => (event.kind === 'phase' && event.phase === 'armed' ? [event.detail] : []))

test('while HA is armed, a step that interrupts votes gets a 24 s rollback timer, and is refused if it needs more', async ({
  bench,
}) => {
  assert.is((await bench.deploy(withQuorumGroups(one, 2))).exit, 0)
  installHa(bench, { n1: 'idle', n2: 'active', n3: 'idle' })
  bench.events.length = 0
  await expectSuccess(bench.deploy(withQuorumGroups(two, 2)))
  assert.equal(deadlines(bench.events), ['24 s', '24 s', '24 s'])
  const before = hosts.map((host) => statSync(hostFilePath(bench, host)).mtimeMs)
  const slow = await bench.deploy(withQuorumGroups(renderSmallLab({ body: 'three' }), 30))
  assert.is(slow.exit, 4)
  assert.match(slow.failure?.what ?? '', 'needs 45 s (units 30 s, soak 12 s, confirmation 3 s)')
  assertFailure(slow.failure, 'step-too-long', ['HA'])
  assert.match(slow.failure?.next ?? '', 'systemctl stop pve-ha-lrm')
  assert.equal(
    hosts.map((host) => statSync(hostFilePath(bench, host)).mtimeMs),
    before,
  )
  installHa(bench, { n1: 'idle', n2: 'idle', n3: 'wait_for_agent_lock' })
  await expectSuccess(bench.deploy(withQuorumGroups(renderSmallLab({ body: 'three' }), 30)))
})

test('if HA becomes armed during a rollout, its time limit applies from the next step on', async ({ bench }) => {
  assert.is((await bench.deploy(withQuorumGroups(one, 2))).exit, 0)
  installHa(bench, { n1: 'idle', n2: 'idle', n3: 'idle' })
  const outcome = await bench.deploy(withQuorumGroups(two, 30), {
    report: (event) => {
      if (event.kind === 'phase' && event.phase === 'confirmed')
        installHa(bench, { n1: 'idle', n2: 'active', n3: 'idle' })
    },
    keep: true,
  })
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  assertFailure(outcome.failure, 'step-too-long', ['HA'])
  assert.equal(
    outcome.steps.map(({ outcome: end }) => end),
    ['confirmed', 'not-started', 'not-started'],
  )
})

deployedTest(
  'an unreachable host is reported once, with the time left on its rollback timer and the command for its logs',
  async ({ bench }) => {
    const outcome = await bench.deploy(renderSmallLab({ body: 'one' }, { n1: { body: 'two' } }), {
      report: (event) => {
        bench.events.push(event)
        if (event.kind === 'phase' && event.phase === 'activated')
          writeFileSync(join(bench.lab.folder('n1'), 'run/sim/cut'), '')
        if (event.kind === 'failed') rmSync(join(bench.lab.folder('n1'), 'run/sim/cut'))
      },
    })
    assertContract('outcome', outcome)
    assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
    assert.is(outcome.failure?.what.split('cannot be reached').length, 2, outcome.failure?.what)
    assert.match(outcome.failure?.what ?? '', /also unhealthy: web$/)
    assert.ok((outcome.steps[0]?.faults?.length ?? 0) >= 2)
    assert.match(outcome.logs?.[0] ?? '', /^n1: journalctl -u web\.service --since "20\d\d-\d\d-\d\d [\d:]{8} UTC"$/)
    const waits = bench.events.flatMap((event) => (event.kind === 'waiting' ? [event.detail] : []))
    assert.match(waits[0] ?? '', /^n1 is unreachable; its rollback timer .* in \d+ s/)
    assert.match(formatDeploymentOutcome(outcome, true), /\n {2}logs {2}n1: journalctl/)
  },
)

test('a secret appears in its own file, but not in the outcome, the events or the manifest', async ({ bench }) => {
  const outcome = await expectSuccess(bench.deploy(renderSmallLab({ body: 'one', more: true })))
  const secret = readHostFile(bench, 'n1', '/etc/web/key.priv').trim()
  assert.ok(secret.length > 8)
  assert.is(statSync(hostFilePath(bench, 'n1', '/etc/web/key.priv')).mode & 0o777, 0o600)
  assert.not.match(JSON.stringify([outcome, bench.events]), secret)
  assert.not.match(readHostFile(bench, 'n1', '/var/lib/quorate/manifest.json'), secret)
  assert.is(statSync(join(bench.lab.folder('n1'), 'var/lib/quorate')).mode & 0o777, 0o700)
})

test('a dry run without the secrets key still finds changes and drift in files that contain secrets', async ({
  bench,
}) => {
  const secret = renderSmallLab({ body: 'one', more: true })
  const look = (target: LabRendering) => bench.deploy(target, { apply: false, secrets: null })
  assert.is((await look(secret)).steps.length, 3)
  await bench.deploy(secret)
  const same = await expectSuccess(look(secret))
  assert.is(same.steps.length, 0)
  assert.is((await look(renderSmallLab({ body: 'one' }, { n1: { more: true } }))).steps.length, 2)
  writeFileSync(hostFilePath(bench, 'n1', '/etc/web/key.priv'), 'edited\n')
  assert.match((await look(secret)).failure?.what ?? '', 'n1:/etc/web/key.priv')
})

deployedTest('a service that is removed from the lab is stopped, and its files are removed', async ({ bench }) => {
  const gone = {
    ...one,
    hosts: Object.fromEntries(
      Object.entries(one.hosts).map(([host, bundle]) => [host, { ...bundle, parts: [], services: {}, groups: [] }]),
    ),
  }
  const unitStates = () =>
    hosts.map((host) => /^ActiveState=(.*)/m.exec(readHostFile(bench, host, 'run/sim/units/web.service'))?.[1])
  assert.equal(unitStates(), ['active', 'active', 'active'])
  await expectSuccess(bench.deploy(gone, { acceptOutage: ['web'] }))
  assert.equal(unitStates(), ['inactive', 'inactive', 'inactive'])
  for (const host of hosts) assert.not.ok(existsSync(hostFilePath(bench, host)))
})

test.run()
deployedTest.run()
