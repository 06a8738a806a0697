/** The servers of HAProxy count towards an application's health, on the test doubles of HAProxy and Docker. */
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import type { DeployRequest } from '../../scripts/lib/engine/request.ts'
import type { DeployEvent } from '../../scripts/lib/hosts/event.ts'
import { writeWithFolders } from '../../scripts/lib/simulator/host-folder.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { hostFilePath, readHostFile, type TestBench } from './bench.ts'
import { interceptMessages } from './intercept-messages.ts'
import { renderAppLab, withDeployedApps } from './labs/app-lab.ts'
import { listContainers } from './simulated-docker.ts'

const proxyHosts = ['pve1', 'docker']

/** The backend has a second server, so it works whatever the application does. */
function proxy(port: number, spare: object = { spare: { address: '192.0.2.99' } }) {
  const backends = { site: { network: 'lan', port, check: { path: '/' }, servers: { docker: {}, ...spare } } }
  const frontends = { web: { listen: [{ network: 'lan', port: 80 }], backend: 'site' } }
  return { 'services/haproxy.yaml': JSON.stringify({ hosts: proxyHosts, frontends, backends }) }
}

function shop(tag: string, port = 8080) {
  const web = { image: `shop/web:${tag}`, ports: [`${port}:80`], healthcheck: { test: ['CMD', 'true'] } }
  return {
    'services/apps.yaml': 'shop: { hosts: [docker], healthyWithinSeconds: 60 }\n',
    'apps/shop/compose.yaml': JSON.stringify({ services: { web } }),
    'apps/shop/web.conf': null,
  }
}

const motd = (text: string) => ({
  'services/custom.yaml': 'motd: { title: Greeting, hosts: [docker], files: [/etc/motd] }\n',
  'files/all/etc/motd': text,
})

/** Says what HAProxy on `host` finds at port 8080 of the application's host. */
function setServer(bench: TestBench, state: string, host = 'pve1', address = '192.0.2.120'): void {
  // A timer may outlive a failed test.
  if (existsSync(bench.lab.folder(host)))
    writeFileSync(hostFilePath(bench, host, 'run/sim/servers'), `${address}:8080 ${state}\n`)
}

function onUpdate(started: () => unknown, rolledBack: () => unknown = () => {}): Partial<DeployRequest> {
  let id: number | undefined
  return {
    report(event) {
      if (event.kind === 'planned') id = event.rollout.waves.flat().find(({ part }) => part === 'apps.shop')?.id
      if (event.kind === 'phase' && event.phase === 'activated' && event.step === id) started()
      if (event.kind === 'reverted') rolledBack()
    },
  }
}

/** The new version never answers. One proxy notices that as late as it can after the container's last probe. */
function hangUnnoticed(bench: TestBench): Partial<DeployRequest> {
  let isUpdated = false
  let cancel = () => {}
  const connect = interceptMessages(bench.connect, async ({ host, verb }, send) => {
    const reply = await send()
    if (!isUpdated || host !== 'docker' || verb !== 'probe') return reply
    cancel()
    cancel = bench.lab.clock.after(8500, () => setServer(bench, 'UP L7TOUT', host))
    return reply
  })
  const recover = () => {
    isUpdated = false
    cancel()
    setServer(bench, 'UP L7OK', 'docker')
  }
  return { connect, ...onUpdate(() => (isUpdated = true), recover) }
}

const listImages = (folder: string) => listContainers(folder).map(({ image, state }) => `${image} ${state}`)

function assertRolledBack(outcome: DeployOutcome, folder: string, cause: string): void {
  assert.equal(listImages(folder), ['shop/web:1 running'], JSON.stringify(outcome.failure))
  assert.match(outcome.failure?.what ?? '', 'the server docker at 192.0.2.120:8080 of the backend "site" worked before')
  assert.match(outcome.failure?.what ?? '', cause)
}

test('an update is confirmed only once its servers are up on every proxy', () =>
  withDeployedApps(renderAppLab(proxy(8080), shop('1')), async (bench, folder) => {
    const { clock } = bench.lab
    const hung = await bench.deployOnce(renderAppLab(proxy(8080), shop('2')), hangUnnoticed(bench))
    assertRolledBack(hung, folder, 'haproxy on docker now finds it down (no HTTP response in time)')
    assert.is(hung.exit, 3)

    const loaded = hostFilePath(bench, 'pve1', 'run/sim/loaded/haproxy')
    const config = readHostFile(bench, 'pve1', '/run/sim/loaded/haproxy')
    const stops = onUpdate(
      () => rmSync(loaded),
      () => writeFileSync(loaded, config),
    )
    const unanswered = await bench.deployOnce(renderAppLab(proxy(8080), shop('3')), stops)
    assertRolledBack(unanswered, folder, 'haproxy on pve1 does not say whether it works now (curl: (7)')

    let hasRisen = false
    const rises = onUpdate(() => {
      setServer(bench, 'DOWN L7OK')
      clock.after(30_000, () => {
        setServer(bench, 'UP L7OK')
        hasRisen = true
      })
    })
    await expectSuccess(bench.deployOnce(renderAppLab(proxy(8080), shop('4')), rises))
    assert.equal([hasRisen, listImages(folder)], [true, ['shop/web:4 running']])
  }))

test('an address that the lab gives to no host counts only while the host has it', () =>
  withDeployedApps(renderAppLab(proxy(8080), shop('1')), async (bench, folder) => {
    const setSpare = (state: string) => setServer(bench, state, 'pve1', '192.0.2.99')
    const breaks = () =>
      onUpdate(
        () => setSpare('DOWN L4CON'),
        () => setSpare('UP L7OK'),
      )
    await expectSuccess(bench.deployOnce(renderAppLab(proxy(8080), shop('2')), breaks()))

    setSpare('UP L7OK')
    writeWithFolders(hostFilePath(bench, 'docker', 'run/sim/ip/eth9'), 'inet 192.0.2.99/24\n')
    const { failure } = await bench.deployOnce(renderAppLab(proxy(8080), shop('3')), breaks())
    assert.match(failure?.what ?? '', 'the server spare at 192.0.2.99:8080')
    assert.equal(listImages(folder), ['shop/web:2 running'])
  }))

test('a server that was down, or that the commit moves, fails nothing', () =>
  withDeployedApps(renderAppLab(proxy(8080), shop('1')), async (bench, folder) => {
    const readTimer = async (tag: string) => {
      const phases: string[] = []
      const report = (event: DeployEvent) =>
        event.kind === 'phase' && event.phase === 'armed' && phases.push(event.detail)
      await expectSuccess(bench.deployOnce(renderAppLab(proxy(8080), shop(tag)), { report }))
      return Number.parseInt(phases[0]!)
    }
    for (const host of proxyHosts) setServer(bench, 'DOWN L7STS', host)
    const unwatched = await readTimer('2')
    for (const host of proxyHosts) setServer(bench, 'UP L7OK', host)
    assert.is((await readTimer('2.1')) - unwatched, 18, 'the timer allows for two checks of a server that is up')

    const moves = onUpdate(() => setServer(bench, 'DOWN L4CON'))
    await expectSuccess(bench.deployOnce(renderAppLab(proxy(8081), shop('3', 8081)), moves))
    assert.equal(listImages(folder), ['shop/web:3 running'])
  }))

test('the rest of the run stays while the restored application is slow to serve its backend', () => {
  const slow = { 'services/apps.yaml': 'shop: { hosts: [docker], healthyWithinSeconds: 200 }\n' }
  const render = (tag: string) => renderAppLab(proxy(8080, {}), shop(tag), slow, motd(tag))
  return withDeployedApps(render('1'), async (bench, folder) => {
    const breaks = onUpdate(
      () => setServer(bench, 'DOWN L7STS'),
      () => bench.lab.clock.after(160_000, () => setServer(bench, 'UP L7OK')),
    )
    const outcome = await bench.deployOnce(render('2'), breaks)
    assertRolledBack(outcome, folder, 'haproxy on pve1 now finds it down (wrong HTTP status)')
    assert.equal([outcome.broken, readHostFile(bench, 'docker', '/etc/motd')], [undefined, '2'])
  })
})

test.run()
