/** One simulated node with a proxy and three guests, for the comparison after a run. */
import { existsSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import type { DeployRequest } from '../../../scripts/lib/engine/request.ts'
import { assertContract } from '../../contracts/contract.ts'
import { hostFilePath, startDeployedBench, type TestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { useAndClose } from '../../tools/closing.ts'

export type Files = Readonly<Record<string, string | null>>

export const guest = (vmid: number, address = `192.0.2.${vmid}`) =>
  `type: lxc\nvmid: ${vmid}\nnode: pve1\naddresses: { public: ${address} }\n`

/** `ports` is by backend. The first backend is the frontend's default. */
export function proxy(ports: Readonly<Record<string, number>>, needed = false): Files {
  const [backend, ...others] = Object.keys(ports)
  const routes = Object.fromEntries(others.map((name) => [`${name}.example.com`, name]))
  const web = { listen: [{ network: 'public', port: 80 }], backend, ...(others.length > 0 && { routes }) }
  const backends = Object.entries(ports).map(
    ([name, port]) => [name, { network: 'public', port, needed, servers: { wiki: {} } }] as const,
  )
  const service = { hosts: ['pve1'], frontends: { web }, backends: Object.fromEntries(backends) }
  return { 'services/haproxy.yaml': JSON.stringify(service) }
}

export const app = (layer: string) =>
  `app: { title: App, hosts: [pve1, wiki, shop], layer: ${layer}, files: [/etc/app] }\n`

export const render = (...changes: readonly Files[]) =>
  renderGuestLab(
    {
      'nodes/pve2.yaml': null,
      'services/hosts.yaml': null,
      'guests/wiki.yaml': guest(110),
      'guests/shop.yaml': guest(111),
      'guests/blog.yaml': guest(112),
      'services/custom.yaml': app('monitoring'),
      'files/all/etc/app': 'one\n',
    },
    proxy({ site: 3000, files: 8080 }),
    ...changes,
  )

export const edit = (...hosts: readonly string[]): Files =>
  Object.fromEntries(hosts.map((host) => [`files/${host}/etc/app`, 'two\n']))

export function scenario(title: string, run: (bench: TestBench) => Promise<void>, lab: () => LabRendering = render) {
  test(title, () => useAndClose(startDeployedBench(lab(), 40, renderers), run))
}

/** Says what the test double of HAProxy finds at these ports of wiki. */
export function setServers(bench: TestBench, state: string, ...ports: readonly number[]): void {
  // A timer may outlive a failed test.
  if (!existsSync(bench.lab.folder('pve1'))) return

  const lines = ports.map((port) => `192.0.2.110:${port} ${state}\n`)
  writeFileSync(hostFilePath(bench, 'pve1', 'run/sim/servers'), lines.join(''))
}

/** `undo` runs for a step of a rollback instead. */
export function onActivation(
  effect: (hosts: readonly string[]) => unknown,
  undo: (hosts: readonly string[]) => unknown = () => {},
): Partial<DeployRequest> {
  return {
    report: (event) => {
      if (event.kind === 'phase' && event.phase === 'activated') (event.isRollback ? undo : effect)(event.hosts)
    },
  }
}

/** `expected` is what does not work at the end. */
export function assertEnding(outcome: DeployOutcome, exit: number, ...expected: readonly string[]): void {
  const found = (outcome.broken ?? []).map(({ kind, name, state }) => `${kind} ${name} ${state}`)
  assert.equal([outcome.exit, found], [exit, expected], JSON.stringify([outcome.failure, outcome.broken]))
  assertContract('outcome', outcome)
}

export function assertRolledBack(outcome: DeployOutcome, cause: RegExp): void {
  assertEnding(outcome, 3)
  assert.is(outcome.failure?.code, 'stopped-working')
  assert.match(outcome.failure?.what ?? '', cause)
  assert.equal([...new Set(outcome.steps.map((step) => step.outcome))], ['reverted'])
}
