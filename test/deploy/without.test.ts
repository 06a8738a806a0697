/** Deploying without lost hosts: the remaining hosts must be sufficient, counted from the actual state. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { startTestBench, startDeployedBench, type TestBench } from '../deployment/bench.ts'
import { interceptMessages } from '../deployment/intercept-messages.ts'
import { renderSmallLab, webRenderer, type WebServiceSettings } from '../deployment/labs/small-lab.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { copyDemoLab } from '../deployment/labs/demo-copy.ts'
import { renderers } from '../../renderers/index.ts'
import { assertFailure } from '../tools/assert-refused.ts'

const hosts = (count: number) => Array.from({ length: count }, (_, index) => `n${index + 1}`)
const rendered = (count: number, body: string, by: Readonly<Record<string, Partial<WebServiceSettings>>> = {}) =>
  renderSmallLab({ body }, by, hosts(count))
const bodies = (bench: TestBench, count: number) =>
  hosts(count).map((host) => readFileSync(join(bench.lab.folder(host), 'etc/web/web.conf'), 'utf8').trim())
const fail = (bench: TestBench, host: string) =>
  writeFileSync(join(bench.lab.folder(host), 'run/sim/units/web.service'), 'ActiveState=failed\n')
const gates = (bench: TestBench) =>
  bench.events.flatMap((event) => (event.kind === 'phase' && event.phase === 'gated' ? [event.detail] : []))
const ends = ({ hosts: all }: DeployOutcome) => Object.values(all).map(({ outcome }) => outcome)

async function withLab(count: number, does: (bench: TestBench) => Promise<void>): Promise<void> {
  await useAndClose(startDeployedBench(rendered(count, 'one'), 20, [webRenderer]), does)
}

test('a step is refused, with the member counts, if a lost host leaves its group too few members', async () => {
  await withLab(3, async (bench) => {
    await bench.lab.node('n3').kill()
    const outcome = await bench.deploy(rendered(3, 'two'), { without: ['n3'] })
    assert.is(outcome.exit, 4)
    assertFailure(outcome.failure, 'no-safe-order', ['web', '2 to 1 of 3'])
    assert.equal(bodies(bench, 3), ['one', 'one', 'one'])
  })
})

test('with enough members left, a run without a lost host succeeds, and its gates check all other members', async () => {
  await withLab(4, async (bench) => {
    await bench.lab.node('n4').kill()
    const outcome = await expectSuccess(bench.deploy(rendered(4, 'two'), { without: ['n4'] }))
    assert.equal(ends(outcome), ['applied', 'applied', 'applied', 'unknown'])
    assert.equal(bodies(bench, 4), ['two', 'two', 'two', 'one'])
    assert.equal(
      gates(bench),
      hosts(3).map(() => 'web healthy except for web@n4'),
    )
  })
})

test('a run without a lost host is refused if another member is down too', async () => {
  await withLab(4, async (bench) => {
    await bench.lab.node('n4').kill()
    fail(bench, 'n3')
    const outcome = await bench.deploy(rendered(4, 'two', { n3: { body: 'one' } }), { without: ['n4'] })
    assert.is(outcome.exit, 4)
    assertFailure(outcome.failure, 'group-unhealthy', ['web@n3'])
    assert.equal(bodies(bench, 4), ['one', 'one', 'one', 'one'])
  })
})

test('the gate counts again without the lost host, and refuses a step that would take a healthy group below its minimum', async () => {
  await withLab(4, async (bench) => {
    await bench.lab.node('n4').kill()
    // The commit removes n4 and raises the minimum to 3. The planner counts with the old minimum, so only the gate can refuse.
    const target = rendered(3, 'two')
    const bundles = Object.values(target.hosts).map((bundle) => {
      return [bundle.host, { ...bundle, groups: bundle.groups.map((group) => ({ ...group, minimum: 3 })) }] as const
    })
    const verbs = new Set<string>()
    const connect = interceptMessages(bench.connect, ({ verb }, send) => {
      verbs.add(verb)
      return send()
    })
    const outcome = await bench.deploy({ ...target, hosts: Object.fromEntries(bundles) }, { without: ['n4'], connect })
    assert.is(outcome.exit, 4)
    assertFailure(outcome.failure, 'group-below-minimum', ['web', '2', '3'])
    assert.match(outcome.failure?.next ?? '', 'bring the missing members back')
    assert.equal([verbs.has('stage'), verbs.has('arm')], [true, false])
    assert.equal(bodies(bench, 4), ['one', 'one', 'one', 'one'])
  })
})

test('in a run without a lost host, a failing later step rolls back the earlier ones', async () => {
  await withLab(4, async (bench) => {
    await bench.lab.node('n4').kill()
    const outcome = await bench.deploy(rendered(4, 'two', { n3: { asks: 'missing.service' } }), { without: ['n4'] })
    assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
    assert.equal(bodies(bench, 4), ['one', 'one', 'one', 'one'])
  })
})

test('after a half-finished run, the gate checks every member that the earlier run deployed', async () => {
  const all = rendered(5, 'one', { n5: { asks: 'missing.service' } })
  await useAndClose(startTestBench(all, 20, [webRenderer]), async (bench) => {
    assert.is((await bench.deploy(all, { keep: true })).exit, 4)
    for (const host of ['n2', 'n3', 'n4']) fail(bench, host)
    bench.events.length = 0
    const outcome = await bench.deploy(rendered(5, 'one', { n1: { body: 'two' } }))
    assert.is(outcome.exit, 4, JSON.stringify(gates(bench)))
    assert.match(outcome.failure?.what ?? '', 'web@n2')
    assert.equal(bodies(bench, 4), ['one', 'one', 'one', 'one'])
  })
})

test('after a half-finished run, the next one succeeds if the deployed members are healthy, with the unfinished host first', async () => {
  const all = rendered(5, 'one', { n5: { asks: 'missing.service' } })
  await useAndClose(startTestBench(all, 20, [webRenderer]), async (bench) => {
    assert.is((await bench.deploy(all, { keep: true })).exit, 4)
    bench.events.length = 0
    await expectSuccess(bench.deploy(rendered(5, 'two')))
    assert.is(gates(bench)[0], 'web healthy except for web@n5')
    assert.ok(gates(bench).every((gate) => gate.startsWith('web healthy')))
  })
})

test('with a dead node in the demo lab, the router can be changed, but not the VPN that corosync uses', async () => {
  const { edit, rendered: rendering } = copyDemoLab()
  await useAndClose(startTestBench(await rendering(), 20, renderers, { configured: true }), async (bench) => {
    for (const host of ['pve1', 'pve2', 'pve3', 'dns1', 'dns2']) {
      await bench.lab.node(host).kill()
      await bench.lab.node(host).boot()
    }
    await expectSuccess(bench.deploy(await rendering(), { adopt: true }))
    await bench.lab.node('pve3').kill()
    await bench.lab.clock.sleep(20_000)
    edit('services/tinc.yaml', 'port: 655', 'port: 655\n    options: { PingInterval: 20 }')
    const refused = await bench.deploy(await rendering(), { without: ['pve3'] })
    assert.is(refused.exit, 4)
    assertFailure(refused.failure, 'no-safe-order', ['corosync', '2 to 1 of 3'])
    edit('services/tinc.yaml', '\n    options: { PingInterval: 20 }', '')
    edit('services/keepalived.yaml', 'pve2: 230', 'pve2: 220')
    bench.events.length = 0
    await expectSuccess(bench.deploy(await rendering(), { without: ['pve3'] }))
    assert.match(gates(bench).join('; '), 'keepalived.services healthy except for keepalived.services@pve3')
  })
})

test.run()
