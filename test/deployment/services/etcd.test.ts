/** Forms an etcd cluster from simulated hosts that each ran standalone, then changes it one member at a time. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { etcd } from '../../../renderers/etcd/index.ts'
import { renderers } from '../../../renderers/index.ts'
import type { Json } from '../../../renderers/renderer.ts'
import { mapValues } from '../../../renderers/shared/collections.ts'
import { layers } from '../../../renderers/shared/model/part.ts'
import type { LabRendering, PartManifest } from '../../../scripts/lib/bundle/rendering.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import { renderDebianLab } from '../../definition/base-labs.ts'
import { customItemFiles, failingItem } from '../labs/custom-items.ts'
import { withLabValue } from '../../renderers/with-lab-value.ts'
import { loadTestLab } from '../../renderers/lab-folder.ts'
import { expectRollout } from '../../rollout/lab.ts'
import { startTestBench, startDeployedBench, type TestBench } from '../bench.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const trinity = await loadTestLab('trinity')
const { k1: _1, k2: _2, k3: _3, w1: _4, ...nodes } = trinity.hosts
/** Only the nodes, with etcd on their initial network. */
const rendering = (more: Readonly<Record<string, Json>> = {}) => {
  const lab = { ...trinity, hosts: nodes, services: { etcd: trinity.services['etcd'] as Json } }
  const settings = { ...(lab.services.etcd as object), network: 'lan', ...more }
  return renderLab(withLabValue(lab, ['services', 'etcd'], settings), [etcd], {}).rendering
}

async function runOnHost({ connect, lab }: TestBench, host: string, command: string): Promise<string> {
  const remote = await connect(host, known.hosts[host]!.way)
  const { stdout } = await remote.exec(command, '', 10_000)
  remote.close()
  await lab.clock.sleep(1000)
  return stdout
}

const known = rendering()
const names = Object.keys(nodes)

test('etcd members that ran standalone after the package installation form one cluster', () =>
  useAndClose(startTestBench(known, 20, [etcd]), async (bench) => {
    for (const host of names) await runOnHost(bench, host, 'systemctl start etcd')
    await expectSuccess(bench.deploy(known))
    for (const [index, host] of names.entries()) {
      const list = await runOnHost(bench, host, `etcdctl --endpoints=http://192.0.2.1${index + 1}:2379 member list`)
      assert.equal(
        [...list.matchAll(/started, (s\d)/g)].map(([, name]) => name),
        names,
      )
    }
  }))

test('an etcd cluster can be removed member by member, although the rest loses its majority', () =>
  useAndClose(startDeployedBench(known, 20, [etcd]), async (bench) => {
    const hosts = Object.entries(known.hosts).map(([host, bundle]) => {
      return [host, { ...bundle, parts: [], groups: [], services: {} }] as const
    })
    const without = { ...known, hosts: Object.fromEntries(hosts) }
    await expectSuccess(bench.deploy(without, { acceptOutage: ['etcd'] }))
    for (const host of names) assert.match(await runOnHost(bench, host, 'systemctl is-active etcd'), 'inactive')
  }))

const privateAddresses = Object.fromEntries(
  [1, 2, 3].map((id) => [`nodes/n${id}.yaml`, { addresses: { public: { address: `10.0.0.${id}/24` } } }]),
)
const renderNodes = (files: Readonly<Record<string, string>>) => renderDebianLab(3, privateAddresses, files)
const etcdFile = { 'services/etcd.yaml': '{ cluster: lab, hosts: [nodes], network: public, clients: members }\n' }
const failing = customItemFiles({ last: failingItem })

async function readStates(bench: TestBench, unit: string): Promise<readonly string[]> {
  const states = Object.values(renderNodes({}).hosts).map(async ({ host, way }) => {
    const remote = await bench.connect(host, way)
    const { stdout } = await remote.exec(`systemctl is-active ${unit}`, '', 10_000)
    remote.close()
    return stdout.trim()
  })
  return [...new Set(await Promise.all(states))]
}

test('a failed run stops the etcd cluster that it has started', () =>
  useAndClose(startTestBench(renderNodes(etcdFile), 20, renderers), async (bench) => {
    const { exit, failure, hosts } = await bench.deploy(renderNodes({ ...etcdFile, ...failing }))
    assert.is(exit, 3, JSON.stringify(failure))
    assert.is(hosts['n2']?.outcome, 'reverted')
    assert.equal(await readStates(bench, 'etcd'), ['inactive'])
    await expectSuccess(bench.deploy(renderNodes({})))
  }))

const corosyncFile = (keys = '') => ({ 'services/corosync.yaml': `{ cluster: lab, links: [public], ${keys} }\n` })

/** No layer of a custom item comes after corosync's. */
function renderFailingLast(files: Readonly<Record<string, string>>): LabRendering {
  const lab = renderNodes({ ...files, ...failing })
  const moveToEnd = (part: PartManifest) => (part.id === 'custom.last' ? { ...part, layer: layers.revoking } : part)
  return { ...lab, hosts: mapValues(lab.hosts, (bundle) => ({ ...bundle, parts: bundle.parts.map(moveToEnd) })) }
}

test('so it does after a change to corosync', () =>
  useAndClose(startTestBench(renderNodes({ ...etcdFile, ...corosyncFile() }), 20, renderers), async (bench) => {
    await expectSuccess(bench.deploy(renderNodes(corosyncFile())))
    const { exit, failure } = await bench.deploy(
      renderFailingLast({ ...etcdFile, ...corosyncFile('pingInterval: 200') }),
    )
    assert.is(exit, 3, JSON.stringify(failure))
    assert.equal([await readStates(bench, 'etcd'), await readStates(bench, 'corosync')], [['inactive'], ['active']])
  }))

test('a failed run does not dissolve the corosync cluster that it has started', () =>
  useAndClose(startTestBench(renderNodes(corosyncFile()), 20, renderers), async (bench) => {
    const { exit, failure } = await bench.deploy(renderFailingLast(corosyncFile()))
    assert.is(exit, 4, JSON.stringify(failure))
    assert.equal(await readStates(bench, 'corosync'), ['active'])
  }))

test('etcd members restart one at a time, while the other two stay up', () => {
  const { waves } = expectRollout(known, rendering({ heartbeat: 200 }), {}, [etcd])
  assert.equal(
    waves.map((wave) => wave.map(({ interrupts, groups }) => [...interrupts, groups[0]?.during, groups[0]?.needs])),
    names.map((host) => [[`etcd@${host}`, `port:2379@${host}`, 2, 2]]),
  )
})

test.run()
