/** What a deployment to simulated hosts reports as broken. */
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import type { DeployRequest } from '../../scripts/lib/engine/request.ts'
import { formatDeploymentOutcome } from '../../scripts/lib/review/text/outcome-text.ts'
import { assertContract } from '../contracts/contract.ts'
import { hostFilePath, startDeployedBench, type TestBench } from '../deployment/bench.ts'
import { interceptMessages } from '../deployment/intercept-messages.ts'
import { renderGuestLab } from '../deployment/labs/guest-lab.ts'
import { withFailingProbe } from '../deployment/labs/small-lab.ts'
import { useAndClose } from '../tools/closing.ts'

type Files = Readonly<Record<string, string | null>>

const guest = (vmid: number, address: string) =>
  `type: lxc\nvmid: ${vmid}\nnode: pve1\naddresses: { public: ${address} }\n`

/** `ports` is by backend. The first backend is the frontend's default. */
function proxy(ports: Readonly<Record<string, number>>, needed = false): Files {
  const [backend, ...others] = Object.keys(ports)
  const routes = Object.fromEntries(others.map((name) => [`${name}.example.com`, name]))
  const web = { listen: [{ network: 'public', port: 80 }], backend, ...(others.length > 0 && { routes }) }
  const backends = Object.entries(ports).map(
    ([name, port]) => [name, { network: 'public', port, needed, servers: { wiki: {} } }] as const,
  )
  const service = { hosts: ['pve1'], frontends: { web }, backends: Object.fromEntries(backends) }
  return { 'services/haproxy.yaml': JSON.stringify(service) }
}

const app = (layer: string) => `app: { title: App, hosts: [pve1, wiki, shop], layer: ${layer}, files: [/etc/app] }\n`

const render = (files: Files = {}) =>
  renderGuestLab(
    {
      'nodes/pve2.yaml': null,
      'services/hosts.yaml': null,
      'guests/wiki.yaml': guest(110, '192.0.2.110'),
      'guests/shop.yaml': guest(111, '192.0.2.111'),
      'guests/blog.yaml': guest(112, '192.0.2.112'),
      'services/custom.yaml': app('monitoring'),
      'files/all/etc/app': 'one\n',
    },
    proxy({ site: 3000, files: 8080 }),
    files,
  )

const editOn = (host: string) => render({ [`files/${host}/etc/app`]: 'two\n' })

function scenario(title: string, run: (bench: TestBench) => Promise<void>): void {
  test(title, () => useAndClose(startDeployedBench(render(), 40, renderers), run))
}

function setServers(bench: TestBench, state: string, ...ports: readonly number[]): void {
  // A timer may outlive a failed test.
  if (!existsSync(bench.lab.folder('pve1'))) return

  const lines = ports.map((port) => `192.0.2.110:${port} ${state}\n`)
  writeFileSync(hostFilePath(bench, 'pve1', 'run/sim/servers'), lines.join(''))
}

function onActivation(effect: () => unknown): Partial<DeployRequest> {
  return {
    report: (event) => {
      if (event.kind === 'phase' && event.phase === 'activated') effect()
    },
  }
}

function assertBroken(outcome: DeployOutcome, exit: number, ...expected: readonly string[]): void {
  const found = (outcome.broken ?? []).map(({ kind, name, state }) => `${kind} ${name} ${state}`)
  assert.equal([outcome.exit, found], [exit, expected], JSON.stringify([outcome.failure, outcome.broken]))
  assertContract('outcome', outcome)
}

scenario(
  'a mistyped port is reported, but no backend that is new or was down; an idle run asks nothing',
  async (bench) => {
    setServers(bench, 'DOWN L4CON', 300, 8080, 9000)
    const mistyped = render(proxy({ site: 300, files: 8080, blog: 9000 }))
    const outcome = await bench.deployOnce(mistyped, {})
    assertBroken(outcome, 0, 'backend site down')
    assert.match(
      formatDeploymentOutcome(outcome, true),
      /\nwarning: 1 backend stopped.*\n.*"site" of haproxy on pve1 .*wiki at 192\.0\.2\.110:300: connection refused.*\n.*needed: true.*\n.*stays deployed.*\n$/,
    )

    const verbs = new Set<string>()
    const connect = interceptMessages(bench.connect, ({ verb }, send) => {
      verbs.add(verb)
      return send()
    })
    assertBroken(await bench.deployOnce(mistyped, { connect }), 0)
    assert.equal([verbs.has('inspect'), verbs.has('probe')], [true, false])
    assertBroken(await bench.deployOnce(render(), {}), 0)
  },
)

scenario('a renamed backend is reported, but neither a removed one nor a removed proxy', async (bench) => {
  setServers(bench, 'DOWN L4CON', 300)
  assertBroken(await bench.deployOnce(render(proxy({ www: 300 })), {}), 0, 'backend www down')

  setServers(bench, '')
  assertBroken(await bench.deployOnce(render({ 'services/haproxy.yaml': null }), {}), 0)
})

scenario('with "needed: true" the step is rolled back, and nothing stays broken', async (bench) => {
  setServers(bench, 'DOWN L4CON', 300)
  assertBroken(await bench.deployOnce(render(proxy({ www: 300 }, true)), {}), 3)
})

scenario("another host's step counts, even if the proxy notices late; a short outage does not", async (bench) => {
  const { clock } = bench.lab
  const late = onActivation(() => clock.after(3900, () => setServers(bench, 'UP L4TOUT', 3000)))
  assertBroken(await bench.deployOnce(editOn('shop'), late), 0, 'backend site down')

  const short = onActivation(() => {
    setServers(bench, 'DOWN L4CON', 8080)
    clock.after(9000, () => setServers(bench, ''))
  })
  assertBroken(await bench.deployOnce(render(), short), 0)
})

scenario("in the access layer, a step for the lab's own files waits for the proxy's next check", async (bench) => {
  const target = render({
    'services/custom.yaml': app('access'),
    'files/wiki/etc/app': 'two\n',
  })
  const late = onActivation(() => bench.lab.clock.after(3900, () => setServers(bench, 'UP L4TOUT', 3000)))
  assertBroken(await bench.deployOnce(target, late), 0, 'backend site down')
})

scenario('neither an unchecked server nor a proxy that cannot be asked is healthy', async (bench) => {
  const unchecked = onActivation(() => setServers(bench, 'UP', 3000))
  assertBroken(await bench.deployOnce(editOn('wiki'), unchecked), 0, 'backend site unknown')

  const stop = onActivation(() => rmSync(hostFilePath(bench, 'pve1', 'run/sim/loaded/haproxy')))
  assertBroken(await bench.deployOnce(render(), stop), 0, 'backend files unknown')
})

scenario('a failed run reports what its rollback has not repaired', async (bench) => {
  const fail = onActivation(() => setServers(bench, 'DOWN L7STS', 3000))
  const outcome = await bench.deployOnce(withFailingProbe(editOn('wiki'), 'custom'), fail)
  assertBroken(outcome, 3, 'backend site down')
  assert.match(formatDeploymentOutcome(outcome, true), /wrong HTTP status\)\n +next {2}.*\n$/)
})

scenario('a guest that refuses new connections is reported, but not one that the run skips', async (bench) => {
  const block = onActivation(() => ['wiki', 'shop'].map((host) => bench.lab.node(host).refuse()))
  assertBroken(await bench.deployOnce(editOn('pve1'), { ...block, without: ['shop'] }), 0, 'guest wiki down')
})

scenario('a guest that dies is reported, but not one that the lab stops', async (bench) => {
  const target = render({
    'services/proxmox.yaml': 'version: 9\nha: { resources: { shop: { state: stopped }, wiki: {} } }\n',
  })
  const kill = onActivation(() => ['wiki', 'shop'].map((host) => bench.lab.node(host).kill()))
  assertBroken(await bench.deployOnce(target, kill), 0, 'guest wiki down')
})

scenario('a connection to the old address counts only after a rollback', async (bench) => {
  const edited = editOn('shop')
  // As with a DHCP reservation, nothing gives the guests their new addresses. blog has no files.
  const move = (host: string, vmid: number, address: string) => {
    const bundle = edited.hosts[host]!
    return { ...bundle, way: { ...bundle.way, addresses: [address], guest: { tool: 'pct', vmid } } } as const
  }
  const hosts = { blog: move('blog', 112, '192.0.2.98'), shop: move('shop', 111, '192.0.2.99') }
  const moved = { ...edited, hosts: { ...edited.hosts, ...hosts } }
  assertBroken(await bench.deployOnce(withFailingProbe(moved, 'custom'), {}), 3)

  const outcome = await bench.deployOnce(moved, {})
  assertBroken(outcome, 0, 'guest blog down', 'guest shop down')
  assert.match(outcome.broken?.[1]?.what ?? '', 'at 192.0.2.99 port 22, but still at 192.0.2.111 port 22')
})

test.run()
