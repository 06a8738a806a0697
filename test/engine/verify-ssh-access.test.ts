import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { SshEndpoint } from '../../scripts/lib/bundle/ssh-route.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import type { DeployRequest } from '../../scripts/lib/engine/request.ts'
import { startDeployedBench, type TestBench } from '../deployment/bench.ts'
import { renderSshAccessLab, oldN1Address, newN1Address } from '../deployment/labs/ssh-access-lab.ts'
import { runShellAsRoot } from '../deployment/run-shell-as-root.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { assertFailure } from '../tools/assert-refused.ts'

interface AccessContext {
  readonly bench: TestBench
  /** The distinct SSH endpoints used to log in to n1, in order. */
  readonly entered: SshEndpoint[]
  /** Deploys to hosts whose previous SSH routes are those in `former`. */
  deploy(target: LabRendering, former: LabRendering, more?: Partial<DeployRequest>): ReturnType<TestBench['deploy']>
}

const test = suite<AccessContext>('SSH access')

const start = renderSshAccessLab({})
const nodes = ['n1', 'n2', 'n3']

test.before.each(async (context) => {
  const everywhere = [newN1Address, oldN1Address].flatMap((address) => [22, 2222].map((port) => ({ address, port })))
  const extraEndpoints = {
    n1: everywhere,
    n2: [{ address: '203.0.113.12', port: 2222 }],
    n3: [{ address: '192.0.2.13', port: 2222 }],
  }
  const bench = await startDeployedBench(start, 20, renderers, { configured: true, extraEndpoints })
  const entered: SshEndpoint[] = []
  Object.assign(context, {
    bench,
    entered,
    deploy: (target: LabRendering, former: LabRendering, more: Partial<DeployRequest> = {}) =>
      bench.deploy(target, {
        previousRoutes: Object.fromEntries(Object.values(former.hosts).map(({ host, way }) => [host, way])),
        connect: async (host, way) => {
          const remote = await bench.connect(host, way)
          if (host === 'n1') entered.push(remote.endpoint)
          return remote
        },
        ...more,
      }),
  } satisfies AccessContext)
})
test.after.each(async ({ bench }) => {
  await bench.close()
})

const at = (entries: readonly SshEndpoint[]) => [...new Set(entries.map(({ address, port }) => `${address}:${port}`))]
const interfaces = ({ bench }: AccessContext) =>
  readFileSync(join(bench.lab.folder('n1'), 'etc/network/interfaces'), 'utf8')
/** The provider does not route the second address to n1. */
const unroute = ({ bench }: AccessContext) => {
  writeFileSync(join(bench.lab.folder('n1'), 'run/sim/routed'), '')
}
const reverts = ({ bench }: AccessContext) =>
  bench.events.flatMap((event) => (event.kind === 'reverted' ? [event.detail] : []))

test('a management address changes in two deployments: the first adds the new one, the second removes the old one', async (access) => {
  const both = renderSshAccessLab({ addresses: [oldN1Address, newN1Address] })
  await expectSuccess(access.deploy(both, start))
  assert.equal(
    at(access.entered),
    [`${oldN1Address}:22`, `${newN1Address}:22`],
    'the deployer logged in at both before the step was confirmed',
  )
  access.entered.length = 0
  const only = renderSshAccessLab({ addresses: [newN1Address] })
  await expectSuccess(access.deploy(only, both))
  assert.not.match(interfaces(access), oldN1Address)
  access.entered.length = 0
  assert.is((await access.deploy(only, only)).exit, 0)
  assert.equal(at(access.entered), [`${newN1Address}:22`])
})

test('a new address that accepts no login is rolled back, although the old one still works', async (access) => {
  unroute(access)
  const outcome = await access.deploy(renderSshAccessLab({ addresses: [oldN1Address, newN1Address] }), start)
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.match(outcome.failure?.what ?? '', `cannot log in to n1 at ${newN1Address} port 22`)
  assert.equal(reverts(access), ['rolled back by quorate'])
  assert.not.match(interfaces(access), newN1Address)
})

test('an address is not removed while the remaining one does not answer', async (access) => {
  const both = renderSshAccessLab({ addresses: [oldN1Address, newN1Address] })
  assert.is((await access.deploy(both, start)).exit, 0)
  unroute(access)
  const outcome = await access.deploy(renderSshAccessLab({ addresses: [newN1Address] }), both)
  assert.is(outcome.exit, 4)
  assert.match(outcome.failure?.what ?? '', /would leave no other SSH access/)
  assert.match(interfaces(access), oldN1Address)
})

test('replacing the management address in one step is refused, because old and new would never both work', async (access) => {
  const outcome = await access.deploy(renderSshAccessLab({ addresses: [newN1Address] }), start)
  assert.is(outcome.exit, 4)
  assert.match(
    outcome.failure?.what ?? '',
    `connects to n1 at ${oldN1Address} port 22, but the changed lab has only ${newN1Address} port 22`,
  )
  assert.match(outcome.failure?.next ?? '', '--accept-outage way@n1')
  assert.not.match(interfaces(access), newN1Address)
})

test('with --accept-outage, the deployer logs in at the old address before the step and at the new one after it', async (access) => {
  const target = renderSshAccessLab({ addresses: [newN1Address] })
  await expectSuccess(access.deploy(target, start, { acceptOutage: ['way@n1'] }))
  assert.equal(at(access.entered), [`${oldN1Address}:22`, `${newN1Address}:22`])
  assert.not.match(interfaces(access), oldN1Address)
})

test('with --accept-outage, the rollback timer restores the old address if the new one accepts no login', async (access) => {
  unroute(access)
  const outcome = await access.deploy(renderSshAccessLab({ addresses: [newN1Address] }), start, {
    acceptOutage: ['way@n1'],
  })
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.equal(reverts(access), ['rolled back by its rollback timer'])
  assert.match(interfaces(access), oldN1Address)
  assert.is((await access.deploy(start, start)).exit, 0)
})

test('the SSH port changes in two deployments, with one step per host', async (access) => {
  const both = renderSshAccessLab({ port: [22, 2222], listens: [22, 2222] })
  await expectSuccess(access.deploy(both, start))
  assert.equal(at(access.entered), [`${oldN1Address}:22`, `${oldN1Address}:2222`])
  access.entered.length = 0
  const second = await expectSuccess(access.deploy(renderSshAccessLab({ port: 2222, listens: [2222] }), both))
  assert.is(second.steps.length, nodes.length)
  assert.is(access.entered.at(-1)?.port, 2222)
})

test('the host that the deployer runs on is changed last, with a warning that the step may kill the deployer', async (access) => {
  const target = renderSshAccessLab({ listens: [22, 2222] })
  assert.is((await access.deploy(target, start, { deployLast: ['n1'], deployerHosts: ['n1'], apply: false })).exit, 0)
  const planned = access.bench.events.flatMap((event) => (event.kind === 'planned' ? event.rollout.waves.flat() : []))
  assert.equal(
    planned.map(({ writes }) => writes[0]?.host),
    ['n2', 'n3', 'n1'],
  )
  const warnings = access.bench.events.flatMap((event) => (event.kind === 'warning' ? [event.detail] : []))
  assert.match(warnings.join('\n'), /connected through n1, so step 3 may kill it/)
})

test('changing only the management port is refused if nothing listens there', async (access) => {
  const unmanagedSshd = renderSshAccessLab({ listens: [] })
  assert.is((await access.deploy(unmanagedSshd, start)).exit, 0)
  const outcome = await access.deploy(renderSshAccessLab({ port: 2222, listens: [] }), unmanagedSshd)
  assert.is(outcome.exit, 4)
  assert.match(outcome.failure?.what ?? '', 'on n1, n2, n3: nothing listens on port 2222')
})

test('with an unmanaged sshd, a new port is refused before the first step, and the suggested command opens it', async (access) => {
  const unmanagedSshd = renderSshAccessLab({ listens: [] })
  assert.is((await access.deploy(unmanagedSshd, start)).exit, 0)
  const both = renderSshAccessLab({ port: [22, 2222], listens: [], swappiness: 10 })
  const outcome = await access.deploy(both, unmanagedSshd)
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  assert.equal([...new Set(outcome.steps.map((step) => step.outcome))], ['not-started'])
  const [, hosts = '', line = ''] = /^on (.+?): (.+); then deploy again$/.exec(outcome.failure?.next ?? '') ?? []
  assert.equal(hosts.split(', '), nodes)
  for (const host of nodes) await runShellAsRoot(access.bench, host, line, start.hosts[host]!.way)
  await expectSuccess(access.deploy(both, unmanagedSshd))
})

test('a new management port is also checked on a host that has never been deployed to', async (access) => {
  const unmanagedSshd = renderSshAccessLab({ listens: [] })
  assert.is((await access.deploy(unmanagedSshd, start)).exit, 0)
  rmSync(join(access.bench.lab.folder('n3'), 'var/lib/quorate'), { recursive: true })
  const both = renderSshAccessLab({ port: [22, 2222], listens: [], swappiness: 10 })
  const outcome = await access.deploy(both, unmanagedSshd, { adopt: true })
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  assert.match(outcome.failure?.what ?? '', 'on n1, n2, n3: nothing listens on port 2222')
})

test('a management user who cannot log in is refused before the first step', async (access) => {
  const outcome = await access.deploy(renderSshAccessLab({ user: 'anna', swappiness: 10 }), start, {
    acceptOutage: nodes.map((node) => `way@${node}`),
  })
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  assert.equal([...new Set(outcome.steps.map((step) => step.outcome))], ['not-started'])
  assert.match(
    outcome.failure?.next ?? '',
    'on n1, n2, n3: copy the key from ~root/.ssh/authorized_keys to ~anna/.ssh/authorized_keys',
  )
})

test('changing only the management port is accepted if the hosts already listen there', async (access) => {
  const both = renderSshAccessLab({ listens: [22, 2222] })
  assert.is((await access.deploy(both, start)).exit, 0)
  await expectSuccess(access.deploy(renderSshAccessLab({ port: 2222, listens: [22, 2222] }), both))
})

test('a new management address is refused if its host key is not pinned', async (access) => {
  const unpinned = '198.51.100.55'
  const outcome = await access.deploy(renderSshAccessLab({ addresses: [oldN1Address, unpinned] }), start)
  assert.is(outcome.exit, 4)
  assertFailure(outcome.failure, 'host-key-unpinned', [unpinned])
  assert.not.match(interfaces(access), unpinned)
})

test('a missing pin is reported before the first step, not by the step that needs it', async (access) => {
  const unpinned = '198.51.100.55'
  const outcome = await access.deploy(
    renderSshAccessLab({ addresses: [oldN1Address, unpinned], listens: [22, 2222] }),
    start,
  )
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  assertFailure(outcome.failure, 'host-key-unpinned', [unpinned])
  assert.match(outcome.failure?.next ?? '', 'quorate trust n1=')
  assert.equal([...new Set(outcome.steps.map((step) => step.outcome))], ['not-started'])
})

test.run()
