/**
 * Tests changes to the corosync.conf that all Proxmox nodes share, and how each node rolls back if a change breaks the
 * quorum.
 */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import type { RolloutStepPhase } from '../../scripts/lib/hosts/event.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import type { SshHostConnector } from '../../scripts/lib/ssh/remote.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import { startTestBench, type TestBench } from '../deployment/bench.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { copyDemoLab } from '../deployment/labs/demo-copy.ts'
import { renderers } from '../../renderers/index.ts'
import { assertFailure } from '../tools/assert-refused.ts'

interface Context {
  /** The deployed rendering, with corosync's default token. */
  base: LabRendering
  /** With a token of 1000 ms. */
  hasty: LabRendering
  bench: TestBench
}

const test = suite<Context>('a change of corosync.conf on Proxmox VE')
const nodes = ['pve1', 'pve2', 'pve3']
/** The SSH routes to the nodes. */
let reached: Pick<LabRendering, 'hosts'> = { hosts: {} }

test.before(async (context) => {
  const lab = copyDemoLab()
  context.base = await lab.rendered()
  reached = context.base
  lab.write('services/corosync.yaml', `${lab.read('services/corosync.yaml')}token: 1000\n`)
  context.hasty = await lab.rendered()
})

test.before.each(async (context) => {
  const { base } = context
  context.bench = await startTestBench(base, 12, renderers, { configured: true })
  const { lab } = context.bench
  while ((await votes(context.bench)).some((count) => count < 3)) await lab.clock.sleep(500)
  const outcome = await expectSuccess(context.bench.deploy(base, { adopt: true }))
  assert.equal(outcome.steps, [])
  context.bench.events.length = 0
})
test.after.each(({ bench }) => bench.close())

test('a change is written once with the next config_version, with all nodes armed and at least two quorate', async ({
  bench,
  hasty,
}) => {
  const watch = watchQuorum(bench)
  const outcome = await bench.deploy(hasty)
  const fewest = await watch.end()
  assert.is(outcome.exit, 0, JSON.stringify(outcome.failure))
  assert.ok(fewest >= 2, `${fewest} nodes were quorate`)
  assert.equal(configVersions(bench), { shared: 2, pve1: 2, pve2: 2, pve3: 2 })
  assert.equal(tokens(bench), [1000, 1000, 1000, 1000])
  const armed = bench.events.flatMap((event) => (event.kind === 'phase' && event.phase === 'armed' ? event.hosts : []))
  assert.equal(armed.toSorted(), nodes)
  assert.equal(hostOutcomes(outcome)['pve1'], 'applied')
  const again = await bench.deploy(hasty)
  assert.equal([again.exit, again.steps], [0, []])
  assert.equal([...new Set(Object.values(hostOutcomes(again)))], ['unchanged'])
  assert.equal(states(bench), [])
})

test('a failed probe with quorum is rolled back through /etc/pve, without restarting corosync', async ({
  bench,
  base,
  hasty,
}) => {
  const outcome = await bench.deploy(withProbe(hasty, ['systemctl', 'is-active', 'missing.service']))
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.equal(configVersions(bench), { shared: 3, pve1: 3, pve2: 3, pve3: 3 })
  assert.equal(restarts(bench), [0, 0, 0])
  assert.equal(states(bench), [])
  await assertUnchanged(bench, base)
})

test('if one node is isolated, the deployer rolls back through /etc/pve with the next config_version', async ({
  bench,
  base,
  hasty,
}) => {
  latency(bench, ['pve3'], 2000)
  const outcome = await bench.deploy(hasty)
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.match(outcome.failure?.now ?? '', 'pve1: rolled back by quorate')
  assert.equal([hostOutcomes(outcome)['pve1'], hostOutcomes(outcome)['pve3']], ['reverted', 'reverted'])
  assert.equal(configVersions(bench), { shared: 3, pve1: 3, pve2: 3, pve3: 3 })
  assert.equal(restarts(bench), [0, 0, 1], 'quorate nodes wait for /etc/pve and do not restart corosync')
  await assertUnchanged(bench, base)
})

test('if the last confirmation is lost, nodes that had already confirmed get the restored file too', async ({
  bench,
  base,
  hasty,
}) => {
  let lost = false
  const connect: SshHostConnector = async (host, way) => {
    const remote = await bench.connect(host, way)
    return {
      ...remote,
      exec: (command, stdin, ms, parts) => {
        const isLast = !lost && host === 'pve1' && stdin.startsWith("main 'confirm ")
        if (!isLast) return remote.exec(command, stdin, ms, parts)
        lost = true
        return Promise.reject(
          new FailureError({ code: 'host-unreachable', what: 'lost', where: host, now: '-', next: '-' }, 4),
        )
      },
    }
  }
  const outcome = await bench.deploy(hasty, { connect })
  assert.ok(lost)
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.match(outcome.failure?.now ?? '', 'pve2: has the content that was restored')
  assert.equal(configVersions(bench), { shared: 3, pve1: 3, pve2: 3, pve3: 3 })
  await assertUnchanged(bench, base)
})

test('without quorum and deployer, each node restores its local copy, and then /etc/pve', async ({
  bench,
  base,
  hasty,
}) => {
  latency(bench, nodes, 2000)
  await deployUntilKilled(bench, hasty, 'activated')
  await until(bench, async () => (await votes(bench)).every((count) => count === 0), 'the quorum is lost')
  assert.is(configVersions(bench)['shared'], 2)
  await until(bench, async () => (await votes(bench)).every((count) => count === 3), 'the quorum is back')
  assert.equal(restarts(bench), [1, 1, 1])
  await until(bench, () => states(bench).length === 0, 'everything is reverted')
  assert.equal(configVersions(bench), { shared: 3, pve1: 3, pve2: 3, pve3: 3 })
  await assertUnchanged(bench, base)
})

test('a hanging pmxcfs does not stop a node from restoring its local copy', async ({ bench, base, hasty }) => {
  latency(bench, nodes, 2000)
  await deployUntilKilled(bench, hasty, 'activated', () => {
    for (const node of nodes) writeFileSync(join(bench.lab.folder(node), 'run/sim/pmxcfs-hangs'), '')
  })
  await until(bench, async () => (await votes(bench)).every((count) => count === 0), 'the quorum is lost')
  await until(bench, async () => (await votes(bench)).every((count) => count === 3), 'the quorum is back')
  assert.equal(configVersions(bench), { shared: 2, pve1: 3, pve2: 3, pve3: 3 })
  for (const node of nodes) rmSync(join(bench.lab.folder(node), 'run/sim/pmxcfs-hangs'))
  await until(bench, () => states(bench).length === 0, 'everything is reverted')
  assert.is(configVersions(bench)['shared'], 3)
  await assertUnchanged(bench, base)
})

test('if the node that wrote the file dies, the others regain quorum and restore /etc/pve', async ({
  bench,
  base,
  hasty,
}) => {
  latency(bench, nodes, 2000)
  await deployUntilKilled(bench, hasty, 'activated', () => void bench.lab.node('pve1').kill())
  await until(bench, () => states(bench, ['pve2', 'pve3']).length === 0, 'two are reverted')
  assert.is(configVersions(bench)['shared'], 3)
  await bench.lab.node('pve1').boot()
  await until(bench, () => states(bench).length === 0, 'the third too')
  await assertUnchanged(bench, base)
})

test('after a power cut, every node boots with the old file, and /etc/pve is restored automatically', async ({
  bench,
  base,
  hasty,
}) => {
  latency(bench, nodes, 2000)
  let off: Promise<unknown> = Promise.resolve()
  await deployUntilKilled(bench, hasty, 'activated', () => {
    off = Promise.all(nodes.map((node) => bench.lab.node(node).kill()))
  })
  await off
  await Promise.all(nodes.map((node) => bench.lab.node(node).boot()))
  assert.equal(configVersions(bench), { shared: 2, pve1: 3, pve2: 3, pve3: 3 })
  await until(bench, async () => (await votes(bench)).every((count) => count === 3), 'the quorum is there')
  await until(bench, () => states(bench).length === 0, 'everything is reverted')
  assert.is(configVersions(bench)['shared'], 3)
  await assertUnchanged(bench, base)
})

test('if the deployer dies before anything is written, no config_version changes', async ({ bench, base, hasty }) => {
  let off = Promise.resolve()
  await deployUntilKilled(bench, hasty, 'armed', () => void (off = bench.lab.node('pve2').kill()))
  await off
  await bench.lab.node('pve2').boot()
  await until(bench, () => states(bench).length === 0, 'everything is reverted')
  assert.equal(configVersions(bench), { shared: 1, pve1: 1, pve2: 1, pve3: 1 })
  await assertUnchanged(bench, base)
})

test("the deployment is refused if a node's local copy differs from /etc/pve", async ({ bench, hasty }) => {
  const file = join(bench.lab.folder('pve2'), 'etc/corosync/corosync.conf')
  writeFileSync(file, readFileSync(file, 'utf8').replace('config_version: 1', 'config_version: 7'))
  const outcome = await bench.deploy(hasty)
  assert.is(outcome.exit, 4)
  assertFailure(outcome.failure, 'shared-file-differs', [
    '/etc/corosync/corosync.conf on pve2',
    '/etc/pve/corosync.conf',
  ])
  assert.is(configVersions(bench)['shared'], 1)
  assert.equal(states(bench), [])
})

/** Adds a probe for corosync.conf to the rendering. */
function withProbe(rendering: LabRendering, run: readonly string[]): LabRendering {
  const probe = { title: 'it works', run, exit: [0], withinSeconds: 0 }
  const hosts = Object.entries(rendering.hosts).map(([host, bundle]) => {
    const parts = bundle.parts.map((part) => (part.id === 'corosync' ? { ...part, probe: [probe] } : part))
    return [host, { ...bundle, parts }] as const
  })
  return { ...rendering, hosts: Object.fromEntries(hosts) }
}

/** Sets the simulated latency in milliseconds. A node whose token timeout is shorter receives no responses. */
function latency({ lab }: TestBench, hosts: readonly string[], ms: number): void {
  for (const host of hosts) writeFileSync(join(lab.folder(host), 'run/sim/latency'), `${ms}\n`)
}

/**
 * Runs a deployment whose deployer loses all connections as soon as it reports phase `at`. `then` runs at that moment.
 */
async function deployUntilKilled(
  bench: TestBench,
  target: LabRendering,
  at: RolloutStepPhase,
  then = () => {},
): Promise<void> {
  let dead = false
  const gone = () =>
    new FailureError({ code: 'interrupted', what: 'killed', where: 'the deployer', now: 'dead', next: '-' }, 4)
  const alive = async <T>(does: () => Promise<T>): Promise<T> => {
    if (dead) throw gone()
    return does()
  }
  const connect: SshHostConnector = async (host, way) => {
    const remote = await alive(() => bench.connect(host, way))
    return {
      ...remote,
      exec: (command, stdin, ms, parts) => alive(() => remote.exec(command, stdin, ms, parts)),
      put: (files, ms) => alive(() => remote.put(files, ms)),
    }
  }
  await new Promise<void>((resolve, reject) => {
    const over = bench.deploy(target, {
      connect,
      leaseSeconds: 5,
      report: (event) => {
        if (dead || event.kind !== 'phase' || event.phase !== at) return
        dead = true
        then()
        resolve()
      },
    })
    over.then((outcome) => reject(new Error(`it ended with ${outcome.exit}: ${outcome.failure?.what}`)), reject)
  })
}

/** Asserts that the next run finds no changes and no drift, and that all nodes are in one quorum. */
async function assertUnchanged(bench: TestBench, base: LabRendering): Promise<void> {
  let outcome = await bench.deploy(base)
  while (outcome.exit === 5) {
    await bench.lab.clock.sleep(2000)
    outcome = await bench.deploy(base)
  }
  assert.is(outcome.exit, 0, JSON.stringify(outcome.failure))
  assert.equal(outcome.steps, [])
  assert.equal(await votes(bench), [3, 3, 3])
  assert.equal(tokens(bench), [null, null, null, null])
}

/**
 * Waits for a condition. The timeout is long because the simulated clock runs faster than the machine, and it only
 * serves to end a hung test.
 */
async function until({ lab }: TestBench, is: () => boolean | Promise<boolean>, what: string): Promise<void> {
  const latest = lab.clock.now() + 900_000
  while (!(await is())) {
    if (lab.clock.now() > latest) throw new Error(`not within a quarter of an hour: ${what}`)
    await lab.clock.sleep(1000)
  }
}

/** A powered-off node keeps the last /etc/pve that it saw. */
const confs = ({ lab }: TestBench) =>
  Object.entries({
    shared: `${lab.folder(nodes.find((node) => lab.node(node).reachable()) ?? 'pve1')}/etc/pve`,
    ...Object.fromEntries(nodes.map((node) => [node, `${lab.folder(node)}/etc/corosync`])),
  }).map(([name, folder]) => [name, readFileSync(join(folder, 'corosync.conf'), 'utf8')] as const)
const configVersions = (bench: TestBench): Readonly<Record<string, number>> =>
  Object.fromEntries(confs(bench).map(([name, text]) => [name, Number(/config_version: (\d+)/.exec(text)?.[1])]))
const tokens = (bench: TestBench) =>
  confs(bench)
    .map(([, text]) => (/token: (\d+)/.exec(text) ?? [null])[1] ?? null)
    .map((token) => (token === null ? null : Number(token)))

const hostOutcomes = ({ hosts }: DeployOutcome) =>
  Object.fromEntries(Object.entries(hosts).map(([host, { outcome }]) => [host, outcome]))

/** Lists the unfinished generations, for example "pve1 reverting". */
function states({ lab }: TestBench, hosts: readonly string[] = nodes): readonly string[] {
  return hosts.flatMap((host) => {
    const folder = join(lab.folder(host), 'var/lib/quorate/generations')
    return readdirSync(folder).flatMap((name) => {
      const over = ['done', 'reverted'].some((state) => existsSync(join(folder, name, state)))
      return over ? [] : [`${host} ${readdirSync(join(folder, name)).join(' ')}`]
    })
  })
}

/** How often corosync was stopped on each node. */
function restarts({ lab }: TestBench): readonly number[] {
  return nodes.map(
    (node) =>
      readFileSync(join(lab.folder(node), 'run/sim/journal'), 'utf8').split('Stopped corosync.service').length - 1,
  )
}

/** Returns the vote count that each node sees, or 0 if the node is not quorate or is powered off. */
async function votes({ connectWithin, lab }: TestBench): Promise<readonly number[]> {
  // Uses a long timeout, so that a slow response on a busy machine does not count as a lost quorum.
  const connect = connectWithin(30_000)
  return Promise.all(
    nodes.map(async (node) => {
      if (!lab.node(node).reachable()) return 0
      const { way } = reached.hosts[node]!
      const remote = await connect(node, way).catch(() => null)
      const said = await remote?.exec('corosync-quorumtool -s', '', 30_000).catch(() => null)
      remote?.close()
      if (!/^Quorate: +Yes$/m.test(said?.stdout ?? '')) return 0
      return Number(/^Total votes: +(\d+)/m.exec(said?.stdout ?? '')?.[1])
    }),
  )
}

function watchQuorum(bench: TestBench) {
  let fewest = nodes.length
  const watching = { on: true }
  const ended = (async () => {
    while (watching.on) {
      fewest = Math.min(fewest, (await votes(bench)).filter((count) => count >= 2).length)
      await bench.lab.clock.sleep(1500)
    }
  })()
  return {
    async end() {
      watching.on = false
      await ended
      return fewest
    },
  }
}

test.run()
