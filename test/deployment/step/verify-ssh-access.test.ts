import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { SshEndpoint } from '../../../scripts/lib/bundle/ssh-endpoint.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { DeployRequest } from '../../../scripts/lib/deployment/request.ts'
import { startTestBench, type TestBench } from '../bench.ts'
import { renderSshAccessLab, oldN1Address, newN1Address } from '../labs/door-lab.ts'
import { runShellAsRoot } from '../typed-on.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { assertFailure } from '../../tools/assert-refused.ts'

interface Doors {
  readonly bench: TestBench
  /** The distinct SSH endpoints used to log in to n1, in order. */
  readonly entered: SshEndpoint[]
  /** Deploys to hosts whose previous SSH routes are those in `former`. */
  deploy(target: LabRendering, former: LabRendering, more?: Partial<DeployRequest>): ReturnType<TestBench['deploy']>
}

const test = suite<Doors>('ways in')

const start = renderSshAccessLab({})
const nodes = ['n1', 'n2', 'n3']

test.before.each(async (context) => {
  const everywhere = [newN1Address, oldN1Address].flatMap((address) => [22, 2222].map((port) => ({ address, port })))
  const besides = {
    n1: everywhere,
    n2: [{ address: '203.0.113.12', port: 2222 }],
    n3: [{ address: '192.0.2.13', port: 2222 }],
  }
  const bench = await startTestBench(start, 20, renderers, { configured: true, besides })
  const entered: SshEndpoint[] = []
  Object.assign(context, {
    bench,
    entered,
    deploy: (target: LabRendering, former: LabRendering, more: Partial<DeployRequest> = {}) =>
      bench.deploy(target, {
        formerWays: Object.fromEntries(Object.values(former.hosts).map(({ host, way }) => [host, way])),
        connect: async (host, way) => {
          const remote = await bench.connect(host, way)
          if (host === 'n1') entered.push(remote.entry)
          return remote
        },
        ...more,
      }),
  } satisfies Doors)
  await adopt(context)
})
test.after.each(async ({ bench }) => {
  await bench.close()
})

/** Adopts hosts that already match the definition, so nothing changes on them. */
async function adopt({ deploy, entered, bench }: Doors): Promise<void> {
  await expectSuccess(deploy(start, start))
  entered.length = 0
  bench.events.length = 0
}

const at = (entries: readonly SshEndpoint[]) => [...new Set(entries.map(({ address, port }) => `${address}:${port}`))]
const interfaces = ({ bench }: Doors) => readFileSync(join(bench.lab.folder('n1'), 'etc/network/interfaces'), 'utf8')
/** The provider does not route the second address to n1. */
const unroute = ({ bench }: Doors) => {
  writeFileSync(join(bench.lab.folder('n1'), 'run/sim/routed'), '')
}
const reverts = ({ bench }: Doors) => bench.events.flatMap((event) => (event.kind === 'reverted' ? [event.detail] : []))

test('an address moves in two steps: the new one beside the old one, and then without it', async (doors) => {
  const both = renderSshAccessLab({ addresses: [oldN1Address, newN1Address] })
  await expectSuccess(doors.deploy(both, start))
  assert.equal(
    at(doors.entered),
    [`${oldN1Address}:22`, `${newN1Address}:22`],
    'it came in at both before the step was confirmed',
  )
  doors.entered.length = 0
  const only = renderSshAccessLab({ addresses: [newN1Address] })
  await expectSuccess(doors.deploy(only, both))
  assert.not.match(interfaces(doors), oldN1Address)
  doors.entered.length = 0
  assert.is((await doors.deploy(only, only)).exit, 0)
  assert.equal(at(doors.entered), [`${newN1Address}:22`])
})

test('a new address that nobody comes in by is taken back, though the old one still works', async (doors) => {
  unroute(doors)
  const outcome = await doors.deploy(renderSshAccessLab({ addresses: [oldN1Address, newN1Address] }), start)
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.match(outcome.failure?.what ?? '', `cannot log in to n1 at ${newN1Address} port 22`)
  assert.equal(reverts(doors), ['rolled back by quorate'])
  assert.not.match(interfaces(doors), newN1Address)
})

test('an address is not given up while the one that stays does not answer', async (doors) => {
  const both = renderSshAccessLab({ addresses: [oldN1Address, newN1Address] })
  assert.is((await doors.deploy(both, start)).exit, 0)
  unroute(doors)
  const outcome = await doors.deploy(renderSshAccessLab({ addresses: [newN1Address] }), both)
  assert.is(outcome.exit, 4)
  assert.match(outcome.failure?.what ?? '', /would leave no other SSH access/)
  assert.match(interfaces(doors), oldN1Address)
})

test('one address instead of another is refused: at no time would both work', async (doors) => {
  const outcome = await doors.deploy(renderSshAccessLab({ addresses: [newN1Address] }), start)
  assert.is(outcome.exit, 4)
  assert.match(
    outcome.failure?.what ?? '',
    `connects to n1 at ${oldN1Address} port 22, but the changed lab has only ${newN1Address} port 22`,
  )
  assert.match(outcome.failure?.next ?? '', '--accept-outage way@n1')
  assert.not.match(interfaces(doors), newN1Address)
})

test('accepted, it is come in at the old address before and at the new one after', async (doors) => {
  const target = renderSshAccessLab({ addresses: [newN1Address] })
  await expectSuccess(doors.deploy(target, start, { acceptOutage: ['way@n1'] }))
  assert.equal(at(doors.entered), [`${oldN1Address}:22`, `${newN1Address}:22`])
  assert.not.match(interfaces(doors), oldN1Address)
})

test("accepted, and nobody comes in at the new address: the host's own timer brings the old one back", async (doors) => {
  unroute(doors)
  const outcome = await doors.deploy(renderSshAccessLab({ addresses: [newN1Address] }), start, {
    acceptOutage: ['way@n1'],
  })
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.equal(reverts(doors), ['rolled back by its rollback timer'])
  assert.match(interfaces(doors), oldN1Address)
  assert.is((await doors.deploy(start, start)).exit, 0)
})

test('the port of sshd moves in two steps, on one host after the other', async (doors) => {
  const both = renderSshAccessLab({ port: [22, 2222], listens: [22, 2222] })
  await expectSuccess(doors.deploy(both, start))
  assert.equal(at(doors.entered), [`${oldN1Address}:22`, `${oldN1Address}:2222`])
  doors.entered.length = 0
  const second = await expectSuccess(doors.deploy(renderSshAccessLab({ port: 2222, listens: [2222] }), both))
  assert.is(second.steps.length, nodes.length)
  assert.is(doors.entered.at(-1)?.port, 2222)
})

test('a deployer that runs on a host of the lab goes there last, and says before that the host may take it along', async (doors) => {
  const target = renderSshAccessLab({ listens: [22, 2222] })
  assert.is((await doors.deploy(target, start, { last: ['n1'], own: ['n1'], apply: false })).exit, 0)
  const planned = doors.bench.events.flatMap((event) => (event.kind === 'planned' ? event.rollout.waves.flat() : []))
  assert.equal(
    planned.map(({ writes }) => writes[0]?.host),
    ['n2', 'n3', 'n1'],
  )
  const waiting = doors.bench.events.flatMap((event) => (event.kind === 'waiting' ? [event.detail] : []))
  assert.match(waiting.join('\n'), /connected through n1, so step 3 may kill it/)
})

test('another port in the definition alone is refused where the hosts do not answer there', async (doors) => {
  const unsaid = renderSshAccessLab({ listens: [] })
  assert.is((await doors.deploy(unsaid, start)).exit, 0)
  const outcome = await doors.deploy(renderSshAccessLab({ port: 2222, listens: [] }), unsaid)
  assert.is(outcome.exit, 4)
  assert.match(outcome.failure?.what ?? '', 'on n1, n2, n3: nothing listens on port 2222')
})

test('where sshd is a person’s own a new port is refused before the first step, and answers after what it says was typed', async (doors) => {
  const unsaid = renderSshAccessLab({ listens: [] })
  assert.is((await doors.deploy(unsaid, start)).exit, 0)
  const both = renderSshAccessLab({ port: [22, 2222], listens: [], swappiness: 10 })
  const outcome = await doors.deploy(both, unsaid)
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  assert.equal([...new Set(outcome.steps.map((step) => step.outcome))], ['not-started'])
  const [, hosts = '', line = ''] = /^on (.+?): (.+); then deploy again$/.exec(outcome.failure?.next ?? '') ?? []
  assert.equal(hosts.split(', '), nodes)
  for (const host of nodes) await runShellAsRoot(doors.bench, host, line, start.hosts[host]!.way)
  await expectSuccess(doors.deploy(both, unsaid))
})

test('a host that nothing was deployed to yet is asked as well', async (doors) => {
  const unsaid = renderSshAccessLab({ listens: [] })
  assert.is((await doors.deploy(unsaid, start)).exit, 0)
  rmSync(join(doors.bench.lab.folder('n3'), 'var/lib/quorate'), { recursive: true })
  const both = renderSshAccessLab({ port: [22, 2222], listens: [], swappiness: 10 })
  const outcome = await doors.deploy(both, unsaid, { adopt: true })
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  assert.match(outcome.failure?.what ?? '', 'on n1, n2, n3: nothing listens on port 2222')
})

test('a user whom a host does not let in is refused before the first step', async (doors) => {
  const outcome = await doors.deploy(renderSshAccessLab({ user: 'anna', swappiness: 10 }), start, {
    acceptOutage: nodes.map((node) => `way@${node}`),
  })
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  assert.equal([...new Set(outcome.steps.map((step) => step.outcome))], ['not-started'])
  assert.match(
    outcome.failure?.next ?? '',
    'on n1, n2, n3: copy the key from ~root/.ssh/authorized_keys to ~anna/.ssh/authorized_keys',
  )
})

test('another port in the definition alone is taken where the hosts answer there already', async (doors) => {
  const both = renderSshAccessLab({ listens: [22, 2222] })
  assert.is((await doors.deploy(both, start)).exit, 0)
  await expectSuccess(doors.deploy(renderSshAccessLab({ port: 2222, listens: [22, 2222] }), both))
})

test('a place whose key is not pinned is not opened: nobody could tell who answers there', async (doors) => {
  const stranger = '198.51.100.55'
  const outcome = await doors.deploy(renderSshAccessLab({ addresses: [oldN1Address, stranger] }), start)
  assert.is(outcome.exit, 4)
  assertFailure(outcome.failure, 'host-key-unpinned', [stranger])
  assert.not.match(interfaces(doors), stranger)
})

test('a key that is not pinned is missed before the first step, not by the one that needs it', async (doors) => {
  const stranger = '198.51.100.55'
  const outcome = await doors.deploy(
    renderSshAccessLab({ addresses: [oldN1Address, stranger], listens: [22, 2222] }),
    start,
  )
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  assertFailure(outcome.failure, 'host-key-unpinned', [stranger])
  assert.match(outcome.failure?.next ?? '', 'quorate trust n1=')
  assert.equal([...new Set(outcome.steps.map((step) => step.outcome))], ['not-started'])
})

test.run()
