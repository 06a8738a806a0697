/**
 * Deploys the example lab with the production deployer, from bare hosts to a faulty change that is rolled back
 * automatically.
 */
import { cpSync, readdirSync, readFileSync, renameSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { Renderer } from '../../renderers/renderer.ts'
import { renderLabOrThrow } from '../../scripts/lib/bundle/load-lab.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { loadServiceRenderers } from '../../scripts/lib/definition/load-renderers.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { addSimulatedNics } from '../../scripts/lib/simulator/nics.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { applyDemoEdits, type DemoLabEdit } from '../../scripts/cli/demo/demo-folder.ts'
import { startTestBench, type TestBench } from '../deployment/bench.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { createTempFolder } from '../tools/folders.ts'

interface Context {
  folder: string
  renderers: readonly Renderer[]
  bench: TestBench
  /** The rendering that is currently deployed. */
  held: LabRendering
}

const test = suite<Context>('the example lab')
const nodes = ['pve1', 'pve2', 'pve3']

const smallerMtu: readonly DemoLabEdit[] = [
  { file: 'networks.yaml', from: 'subnets: [10.0.0.0/24]\n  mtu: 1400', to: 'subnets: [10.0.0.0/24]\n  mtu: 1380' },
  {
    file: 'services/dnsmasq.yaml',
    from: 'reservations:\n',
    to: "reservations:\n  vdi2: { mac: 'bc:24:11:00:00:16', address: 10.0.1.22 }\n",
  },
]
const wrongPort: readonly DemoLabEdit[] = [{ file: 'nodes/pve2.yaml', from: 'port: eno1', to: 'port: eno2' }]

test.before(async (context) => {
  context.folder = createTempFolder()
  cpSync(join(quoratePackageRoot, 'docs/examples/demo'), join(context.folder, 'lab'), { recursive: true })
  context.renderers = await loadServiceRenderers(quoratePackageRoot)
  context.held = await rendered(context)
  context.bench = await startTestBench(context.held, 12, context.renderers)
  addSimulatedNics(context.bench.lab.folder('pve2'), ['eno2'])
})
test.after(async ({ bench }) => {
  await bench?.close()
})

test('the first deployment configures all fresh hosts', async ({ bench, held }) => {
  const outcome = await expectSuccess(bench.deploy(held))
  assert.equal(hostOutcomes(outcome), {
    dns1: 'applied',
    dns2: 'applied',
    pve1: 'applied',
    pve2: 'applied',
    pve3: 'applied',
  })
  assert.equal(await votes(bench, held), [3, 3, 3])
})

test('the second run changes no file, runs no step, and reports every host as unchanged', async ({ bench, held }) => {
  const before = snapshotFiles(bench)
  bench.events.length = 0
  const outcome = await bench.deploy(held)
  assert.is(outcome.exit, 0)
  assert.is(outcome.steps.length, 0)
  assert.equal(hostOutcomes(outcome), {
    dns1: 'unchanged',
    dns2: 'unchanged',
    pve1: 'unchanged',
    pve2: 'unchanged',
    pve3: 'unchanged',
  })
  assert.not.ok(bench.events.some(({ kind }) => kind === 'phase'))
  assert.equal(snapshotFiles(bench), before)
})

test('a valid change is deployed while two of the three nodes stay quorate', async (context) => {
  const { bench } = context
  await applyDemoEdits(join(context.folder, 'lab'), smallerMtu)
  context.held = await rendered(context)
  const watch = watchQuorum(bench, context.held)
  const outcome = await bench.deploy(context.held)
  const seen = await watch.end()
  assert.is(outcome.exit, 0, JSON.stringify(outcome.failure))
  assert.equal(hostOutcomes(outcome), {
    dns1: 'applied',
    dns2: 'applied',
    pve1: 'applied',
    pve2: 'applied',
    pve3: 'applied',
  })
  assert.ok(seen.length >= 10, `${seen.length} samples`)
  assert.equal(
    seen.filter((sample) => sample.filter((count) => count >= 2).length < 2),
    [],
    'fewer than two nodes were quorate',
  )
  assert.match(readFileSync(join(bench.lab.folder('pve2'), 'etc/tinc/cluster/tinc-up'), 'utf8'), '1380')
})

test("a change that cuts a host off is rolled back byte for byte by the host's timer", async (context) => {
  const { bench, held } = context
  const before = snapshotFiles(bench)
  await applyDemoEdits(join(context.folder, 'lab'), wrongPort)
  bench.events.length = 0
  const watch = watchQuorum(bench, context.held)
  const outcome = await bench.deploy(await rendered(context))
  const seen = await watch.end()
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.equal(hostOutcomes(outcome), {
    dns1: 'unchanged',
    dns2: 'unchanged',
    pve1: 'unchanged',
    pve2: 'reverted',
    pve3: 'unchanged',
  })
  assert.match(outcome.failure?.now ?? '', 'rolled back by its rollback timer')
  assert.equal(contents(snapshotFiles(bench)), contents(before))
  assert.equal(
    seen.filter((sample) => sample.filter((count) => count >= 2).length < 2),
    [],
  )
  assert.equal(await votes(bench, held), [3, 3, 3])
})

test('a missing package is reported with its host and the install command, and nothing is written', async (context) => {
  const { bench, held } = context
  const [name, path] = Object.entries(
    held.hosts['pve2']?.parts.find(({ service }) => service === 'keepalived')?.needs.packages ?? {},
  )[0]!
  const file = join(bench.lab.folder('pve2'), path)
  renameSync(file, `${file}.gone`)
  const before = snapshotFiles(bench)
  const outcome = await bench.deploy(await rendered(context))
  renameSync(`${file}.gone`, file)
  assert.is(outcome.exit, 4)
  assert.is(outcome.failure?.next, `on pve2: apt-get install ${name}; then deploy again`)
  assert.is(outcome.failure?.now, 'nothing was changed on any host')
  assert.equal(snapshotFiles(bench), before)
})

/** Renders the lab's folder with the edits made so far. */
function rendered({ folder, renderers }: Context): Promise<LabRendering> {
  return renderLabOrThrow(join(folder, 'lab'), folder, renderers, { note: () => {}, colour: false, warnings: false })
}

function hostOutcomes({ hosts }: DeployOutcome) {
  return Object.fromEntries(Object.entries(hosts).map(([host, { outcome }]) => [host, outcome]))
}

/**
 * Returns the contents and timestamp of every file that a deployment could write, by path. Excludes the state in
 * /var/lib/quorate.
 */
function snapshotFiles({ lab }: TestBench): Readonly<Record<string, string>> {
  const files: Record<string, string> = {}
  for (const host of ['dns1', 'dns2', ...nodes]) {
    const etc = join(lab.folder(host), 'etc')
    for (const entry of readdirSync(etc, { recursive: true, withFileTypes: true })) {
      const path = join(entry.parentPath, entry.name)
      // pmxcfs generates .members, and its version counts every node that leaves or rejoins.
      if (!entry.isFile() || path === join(etc, 'pve/.members')) continue
      const { mtimeMs, mode } = statSync(path)
      files[path.slice(etc.length - host.length - 4)] = `${mtimeMs} ${mode.toString(8)} ${readFileSync(path, 'base64')}`
    }
  }
  return files
}

/** Drops the timestamps. A rollback gives files new ones, because daemons check them. */
function contents(files: Readonly<Record<string, string>>) {
  return Object.fromEntries(Object.entries(files).map(([path, text]) => [path, text.slice(text.indexOf(' '))]))
}

/** Returns the vote count that each node sees, or 0 if the node is not quorate or is unreachable. */
async function votes({ connect, lab }: TestBench, ways: LabRendering): Promise<readonly number[]> {
  return Promise.all(
    nodes.map(async (node) => {
      const { way } = ways.hosts[node]!
      if (!lab.node(node).reachable()) return 0
      const remote = await connect(node, way).catch(() => null)
      const said = await remote?.exec('corosync-quorumtool -s', '', 5000).catch(() => null)
      remote?.close()
      if (!/^Quorate: +Yes$/m.test(said?.stdout ?? '')) return 0
      return Number(/^Total votes: +(\d+)/m.exec(said?.stdout ?? '')?.[1])
    }),
  )
}

function watchQuorum(bench: TestBench, ways: LabRendering) {
  const samples: (readonly number[])[] = []
  const watching = { on: true }
  const ended = (async () => {
    while (watching.on) {
      samples.push(await votes(bench, ways))
      await bench.lab.clock.sleep(1500)
    }
  })()
  return {
    async end() {
      watching.on = false
      await ended
      return samples
    },
  }
}

test.run()
