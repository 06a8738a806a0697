/** On manually configured hosts, running services get the same protection as those that quorate deployed. */
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { renderLabOrThrow } from '../../../scripts/lib/bundle/load-lab.ts'
import { loadServiceRenderers } from '../../../scripts/lib/definition/load-renderers.ts'
import type { Rollout } from '../../../scripts/lib/rollout/rollout.ts'
import { quoratePackageRoot } from '../../../scripts/lib/roots.ts'
import { hostFilePath, startTestBench, enableUnitAtBoot, type TestBench } from '../../deployment/bench.ts'
import { renderSmallLab, webRenderer } from '../../deployment/labs/small-lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { assertFailure } from '../../tools/assert-refused.ts'

const one = renderSmallLab({ body: 'one' })
const hosts = ['n1', 'n2', 'n3']

const read = (bench: TestBench, host: string, path = 'etc/web/web.conf') =>
  readFileSync(hostFilePath(bench, host, path), 'utf8').trim()
const gates = (bench: TestBench) =>
  bench.events.flatMap((event) => (event.kind === 'phase' && event.phase === 'gated' ? [event.detail] : []))

function stepsOf({ events }: TestBench): readonly Rollout['waves'][number][number][] {
  return events.flatMap((event) => (event.kind === 'planned' ? event.rollout.waves.flat() : []))
}

/** Simulates a manually configured web service. */
function byHand(bench: TestBench, host: string, state: 'active' | 'failed', text = 'mine\n'): void {
  for (const path of ['etc/web/web.conf', 'run/sim/units/web.service'])
    mkdirSync(dirname(hostFilePath(bench, host, path)), { recursive: true })
  writeFileSync(hostFilePath(bench, host, 'etc/web/web.conf'), text, { mode: 0o644 })
  writeFileSync(hostFilePath(bench, host, 'run/sim/units/web.service'), `ActiveState=${state}\n`)
  enableUnitAtBoot(bench, host, 'web.service')
}

async function withBench(does: (bench: TestBench) => Promise<void>): Promise<void> {
  await useAndClose(startTestBench(one, 20, [webRenderer]), async (bench) => {
    await does(bench)
  })
}

test('a running service that is adopted is gated, counted and soaked like any other', async () => {
  await withBench(async (bench) => {
    for (const host of hosts) byHand(bench, host, 'active')
    await expectSuccess(bench.deploy(one, { adopt: true }))
    assert.equal(gates(bench), ['web healthy', 'web healthy', 'web healthy'])
    for (const { groups, whole } of stepsOf(bench)) {
      assert.equal(groups, [{ group: 'web', kind: 'pool', before: 3, during: 2, needs: 2, margin: 0 }])
      assert.equal(whole, ['web'])
    }
  })
})

test('an adopted member that has already failed does not count as up, so the others are not touched', async () => {
  await withBench(async (bench) => {
    byHand(bench, 'n1', 'active')
    byHand(bench, 'n2', 'active')
    byHand(bench, 'n3', 'failed', 'one\n')
    const outcome = await bench.deploy(one, { adopt: true })
    assert.is(outcome.exit, 4, JSON.stringify(gates(bench)))
    assertFailure(outcome.failure, 'no-safe-order', ['web', '2 to 1 of 3'])
    assert.equal([read(bench, 'n1'), read(bench, 'n2')], ['mine', 'mine'])
  })
})

test('a host whose files only need recording counts as a running member', async () => {
  await withBench(async (bench) => {
    byHand(bench, 'n1', 'active')
    byHand(bench, 'n2', 'active', 'one\n')
    byHand(bench, 'n3', 'active', 'one\n')
    await expectSuccess(bench.deploy(one, { adopt: true }))
    assert.equal(gates(bench), ['web healthy'])
  })
})

test('with --only, the state of the other adopted hosts counts too', async () => {
  await withBench(async (bench) => {
    for (const host of hosts) byHand(bench, host, host === 'n3' ? 'failed' : 'active')
    const refused = await bench.deploy(one, { adopt: true, only: ['n1'] })
    assert.is(refused.exit, 4, JSON.stringify(gates(bench)))
    assert.is(read(bench, 'n1'), 'mine')
  })
})

test('an unconfigured host is deployed before the adopted ones, and need not be healthy first', async () => {
  await withBench(async (bench) => {
    byHand(bench, 'n1', 'active')
    byHand(bench, 'n2', 'active')
    await expectSuccess(bench.deploy(one, { adopt: true }))
    assert.equal(
      stepsOf(bench).map(({ writes }) => writes[0]?.host),
      ['n3', 'n1', 'n2'],
    )
    assert.is(gates(bench)[0], 'web healthy except for web@n3')
  })
})

test('steps on unconfigured hosts are not gated by any group', async () => {
  await withBench(async (bench) => {
    await expectSuccess(bench.deploy(one, { adopt: true }))
    assert.equal(gates(bench), ['no group is affected', 'no group is affected', 'no group is affected'])
  })
})

test('adopting a cluster that runs with two of three votes is refused if it would interrupt another vote', async () => {
  const renderers = await loadServiceRenderers(quoratePackageRoot)
  const quiet = { note: () => {}, colour: false, warnings: false }
  const rendering: LabRendering = await renderLabOrThrow(
    join(quoratePackageRoot, 'docs/examples/demo'),
    quoratePackageRoot,
    renderers,
    quiet,
  )
  await useAndClose(startTestBench(rendering, 20, renderers, { configured: true }), async (bench) => {
    const nodes = ['pve1', 'pve2', 'pve3']
    for (const node of Object.keys(rendering.hosts)) {
      await bench.lab.node(node).kill()
      await bench.lab.node(node).boot()
    }
    for (const node of nodes) {
      appendFileSync(hostFilePath(bench, node, 'etc/tinc/cluster/tinc.conf'), 'PingTimeout = 4\n')
      appendFileSync(hostFilePath(bench, node, 'etc/network/interfaces'), 'auto byhand\n')
    }
    for (const unit of ['corosync', 'tinc@cluster'])
      writeFileSync(hostFilePath(bench, 'pve3', `run/sim/units/${unit}.service`), 'ActiveState=failed\n')
    const outcome = await bench.deploy(rendering, { adopt: true })
    assert.is(outcome.exit, 4, JSON.stringify(gates(bench)))
    assertFailure(outcome.failure, 'no-safe-order', ['corosync', '2 to 1 of 3'])
    for (const node of nodes) assert.match(read(bench, node, 'etc/network/interfaces'), /auto byhand$/)
  })
})

test.run()
