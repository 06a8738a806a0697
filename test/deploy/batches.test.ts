/** Deploys to guests in batches, and with shortened watches, on simulated hosts. */
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { noEffect, type ReloadCheck, type Renderer } from '../../renderers/renderer.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { DeployEvent } from '../../scripts/lib/hosts/event.ts'
import { withGuests } from '../rollout/sketch.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { hostFilePath, readHostFile, startDeployedBench, type TestBench } from '../deployment/bench.ts'
import { interceptMessages, neverSettles } from '../deployment/intercept-messages.ts'
import { buildBareLab, webRenderer, withUnhealthyProbes } from '../deployment/labs/small-lab.ts'

const hosts = ['a', 'b', 'c', 'd', 'e']

/** Five guests, of which two must be up. */
function render(body: string) {
  const lab = { ...buildBareLab(hosts), services: { web: { body, tells: 'restart' } } }
  const { rendering } = renderLab(lab, [webRenderer], {})
  const guests = withGuests(rendering).hosts
  const bundles = hosts.map((host) => [host, { ...guests[host]!, way: rendering.hosts[host]!.way }])
  return { ...rendering, hosts: Object.fromEntries(bundles) }
}

const withBench = (use: (bench: TestBench) => Promise<void>) =>
  useAndClose(startDeployedBench(render('one'), 20, [webRenderer]), use)

const hostsInPhase = ({ events }: TestBench, phase: string) =>
  events.flatMap((event) => (event.kind === 'phase' && event.phase === phase && !event.isRollback ? event.hosts : []))

function stopDaemon(bench: TestBench, host: string) {
  const state = hostFilePath(bench, host, 'run/sim/units/web.service')
  writeFileSync(state, readFileSync(state, 'utf8').replace('ActiveState=active', 'ActiveState=failed'))
}

test('guests restart in pairs after the canary, each with its own rollback timer', () =>
  withBench(async (bench) => {
    const changing = new Set<string>()
    const seen = new Set<string>()
    const report = (event: DeployEvent) => {
      if (event.kind !== 'phase') return
      if (event.phase === 'armed') changing.add(event.hosts.join())
      if (event.phase === 'confirmed') changing.delete(event.hosts.join())
      if (changing.size > 1) seen.add([...changing].toSorted().join())
    }
    await expectSuccess(bench.deploy(render('two'), { report }))
    assert.equal([...seen], ['b,c', 'd,e'])
  }))

test('a change that would fail on every guest reaches only the canary', () =>
  withBench(async (bench) => {
    const { exit } = await bench.deploy(withUnhealthyProbes(render('two')))
    assert.equal([exit, hostsInPhase(bench, 'activated')], [3, ['a']])
  }))

test('if one guest of a batch fails, the other is not blamed, no further batch starts, and all are rolled back', () =>
  withBench(async (bench) => {
    const report = (event: DeployEvent) => {
      bench.events.push(event)
      const isActivated = event.kind === 'phase' && event.phase === 'activated' && !event.isRollback
      if (isActivated && event.hosts[0] === 'b') stopDaemon(bench, 'b')
    }
    const { exit, failure } = await bench.deploy(render('two'), { report })
    assert.is(exit, 3, JSON.stringify(failure))
    assert.equal(hostsInPhase(bench, 'activated').toSorted(), ['a', 'b', 'c'])
    assert.equal(hostsInPhase(bench, 'confirmed'), ['a', 'c'])
    assert.equal(
      hosts.map((host) => readHostFile(bench, host)),
      hosts.map(() => 'one\n'),
    )
  }))

test('a batch does not start while a member outside it is down', () =>
  withBench(async (bench) => {
    const report = (event: DeployEvent) => {
      bench.events.push(event)
      if (event.kind === 'phase' && event.phase === 'confirmed' && !event.isRollback) stopDaemon(bench, 'e')
    }
    const { failure } = await bench.deploy(render('two'), { report, keep: true })
    assert.equal([failure?.code, hostsInPhase(bench, 'activated')], ['group-unhealthy', ['a']])
  }))

test('if the deployer is killed during a batch, its guests roll back by themselves, and the next run finishes', () =>
  withBench(async (bench) => {
    const readFiles = () => hosts.map((host) => readHostFile(bench, host).trim()).join()
    const unconfirmed = new Set<string>()
    await new Promise<void>((resolve, reject) => {
      const connect = interceptMessages(bench.connect, ({ host, verb }, send) => {
        if (verb === 'confirm' && host !== 'a') unconfirmed.add(host)
        if (unconfirmed.size === 2) resolve()
        return unconfirmed.size === 2 || unconfirmed.has(host) ? neverSettles : send()
      })
      bench.deployOnce(render('two'), { connect }).then(({ failure }) => reject(new Error(failure?.what)), reject)
    })
    assert.is(readFiles(), 'two,two,two,one,one')
    for (let seconds = 0; seconds < 600 && readFiles() !== 'two,one,one,one,one'; seconds += 5)
      await bench.lab.clock.sleep(5000)
    assert.is(readFiles(), 'two,one,one,one,one')
    let next = await bench.deploy(render('two'))
    for (let tries = 0; tries < 60 && next.failure?.code === 'lease-held'; tries += 1) {
      await bench.lab.clock.sleep(10_000)
      next = await bench.deploy(render('two'))
    }
    assert.equal([next.failure, readFiles()], [null, 'two,two,two,two,two'])
  }))

/** Adds a part in the access layer that interrupts nothing, and has no group of its own. */
function withSysctl(rendering: ReturnType<typeof render>) {
  const tuned = { ...webRenderer, service: 'tune', groups: () => [] }
  const parts: Renderer['parts'] = (host, settings) =>
    webRenderer.parts(host, settings).map((part) => ({
      ...part,
      id: 'tune',
      layer: 5,
      check: [],
      probe: [],
      files: part.files.map((file) => ({ ...file, path: '/etc/web/tune.conf', onChange: noEffect })),
    }))
  const lab = { ...buildBareLab(hosts), services: { web: { body: 'tuned' }, tune: {} } }
  const added = renderLab(lab, [{ ...tuned, parts }], {}).rendering
  const bundles = hosts.map((host) => {
    const [bundle, more] = [rendering.hosts[host], added.hosts[host]!]
    return [
      host,
      { ...bundle, parts: [...more.parts, ...bundle.parts], services: { ...more.services, ...bundle.services } },
    ]
  })
  return { ...rendering, contents: { ...rendering.contents, ...added.contents }, hosts: Object.fromEntries(bundles) }
}

for (const [title, down, most] of [
  ['a risky change that interrupts nothing goes to two guests of a healthy group at a time', [], 2],
  ['a risky change goes to one guest at a time while a group member is down, instead of being refused', ['e'], 1],
] as const)
  test(title, () =>
    withBench(async (bench) => {
      let [changing, peak] = [0, 0]
      const warnings = new Set<string>()
      const report = (event: DeployEvent) => {
        if (event.kind === 'warning') warnings.add(event.detail.split(':')[0] ?? '')
        if (event.kind === 'planned') for (const host of down) stopDaemon(bench, host)
        if (event.kind !== 'phase') return
        if (event.phase === 'staged') peak = Math.max(peak, (changing += 1))
        if (event.phase === 'confirmed') changing -= 1
      }
      const { exit, steps, failure } = await bench.deployOnce(withSysctl(render('one')), { report })
      assert.equal([exit, steps.length, peak], [0, 5, most], JSON.stringify(failure))
      assert.is(
        [...warnings].some((text) => text.endsWith('because a group is unhealthy')),
        down.length > 0,
      )
    }),
  )

type ReloadOptions = Partial<ReloadCheck> & { readonly soakSeconds?: number }

/** The same daemon, with a reload that interrupts nothing. The check passes only if `unit` is active. */
const reloading = (unit: string, { soakSeconds = 2, ...check }: ReloadOptions): Renderer => ({
  ...webRenderer,
  groups: (byHost) => webRenderer.groups(byHost).map((group) => ({ ...group, soakSeconds })),
  parts: (host, settings) =>
    webRenderer.parts(host, settings).map((part) => ({
      ...part,
      files: part.files.map((file) => ({ ...file, onChange: { ...file.onChange, interrupts: [] } })),
    })),
  reloadCheck: () => ({
    run: ['systemctl', 'is-active', unit],
    stdout: '^active$',
    ...check,
  }),
})

const renderNodes = (body: string, renderers: readonly Renderer[]) =>
  renderLab({ ...buildBareLab(['a', 'b', 'c']), services: { web: { body } } }, renderers, {}).rendering

/** Returns the hosts whose step waited at least the 12 s of the crash watch. The daemon on `restarted` gets a new process. */
function findFullyWatchedHosts(unit: string, options: ReloadOptions = {}, restarted = '') {
  const renderers = [reloading(unit, options)]
  return useAndClose(startDeployedBench(renderNodes('one', renderers), 20, renderers), async (bench) => {
    const watched = new Set<string>()
    let current = ''
    const sleep = (ms: number) => {
      if (ms > 3000 && current !== '') watched.add(current)
      return bench.lab.clock.sleep(ms)
    }
    const report = (event: DeployEvent) => {
      if (event.kind === 'phase' && event.phase === 'activated') current = event.hosts.join()
      if (event.kind === 'phase' && event.phase === 'activated' && current === restarted) {
        const state = hostFilePath(bench, current, 'run/sim/units/web.service')
        writeFileSync(state, readFileSync(state, 'utf8').replace('InvocationID=', 'InvocationID=0'))
      }
      if (event.kind === 'phase' && event.phase === 'probed') current = ''
    }
    await expectSuccess(bench.deploy(renderNodes('two', renderers), { report, clock: { ...bench.lab.clock, sleep } }))
    return [...watched]
  })
}

test("after the canary, a daemon whose reload check passes is monitored only for its group's soak time", async () => {
  assert.equal(await findFullyWatchedHosts('web.service'), ['a'])
})

test('a failed reload check does not fail the step, but the daemon is monitored for the full time', async () => {
  assert.equal(await findFullyWatchedHosts('missing.service'), ['a', 'b', 'c'])
})

test("only rules that were read back from the kernel also end the group's soak", async () => {
  const rules = { isKernelOnly: true, soakSeconds: 12 } as const
  assert.equal(await findFullyWatchedHosts('web.service', rules), ['a'])
  assert.equal(await findFullyWatchedHosts('missing.service', rules), ['a', 'b', 'c'])
  assert.equal(await findFullyWatchedHosts('web.service', { soakSeconds: 12 }), ['a', 'b', 'c'])
})

const records = { isRecordsOnly: true, soakSeconds: 12 } as const

test('proven records are confirmed without a soak on every host, except where the process is a new one', async () => {
  assert.equal(await findFullyWatchedHosts('web.service', records, 'b'), ['b'])
})

test('records keep the soak if their check cannot tell', async () => {
  assert.equal(await findFullyWatchedHosts('', { ...records, run: ['sh', '-c', 'exit 2'] }), ['a', 'b', 'c'])
})

test('a reload that does not take the records is rolled back on the first host', () => {
  const renderers = [reloading('', { ...records, run: ['sh', '-c', '#!/bin/sh\necho no answer >&2; exit 1'] })]
  return useAndClose(startDeployedBench(renderNodes('one', renderers), 20, renderers), async (bench) => {
    const { exit, failure } = await bench.deploy(renderNodes('two', renderers))
    assert.equal([exit, hostsInPhase(bench, 'activated')], [3, ['a']])
    assert.match(failure?.what ?? '', 'has loaded the new records", but the check exited with 1 (no answer)')
  })
})

test.run()
