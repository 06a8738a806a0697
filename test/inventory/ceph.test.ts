/** Imports and deploys services/ceph.yaml on simulated hosts, whose `ceph` is a test double. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { deriveCephService, formatCephServiceFile } from '../../scripts/lib/proxmox/ceph/lab-file.ts'
import { readCephForImport } from '../../scripts/lib/inventory/import-ceph.ts'
import { buildLabFromScannedHosts } from '../../scripts/lib/inventory/inventory.ts'
import { loadImportReaders, scanHostsForImport } from '../../scripts/lib/inventory/scan-hosts.ts'
import { startTestBench, type TestBench } from '../deployment/bench.ts'
import { installSimulatedCeph } from '../deployment/labs/simulated-ceph.ts'
import type { LabValues } from '../settings/lab-files.ts'
import { renderLabValues } from '../settings/state.ts'
import { useAndClose } from '../tools/closing.ts'
import { buildLanLab } from '../definition/base-labs.ts'

const nodes = ['n1', 'n2', 'n3']
const patchNode = (id: number) => ({ addresses: { storage: { port: 'eno2', address: `10.99.0.${id}` } } })
const lab = buildLanLab(
  { name: 'ceph', platform: 'debian', nodes, patchNode },
  {
    'networks.yaml': { storage: { carrier: 'physical', subnets: ['10.99.0.0/24'] } },
    'services/interfaces.yaml': { hosts: ['nodes'] },
  },
)
const rendering = renderLabValues(lab)
const startBench = () => startTestBench(rendering, 50, renderers, { configured: true })

async function importLab({ connect }: TestBench) {
  const routes = Object.fromEntries(Object.values(rendering.hosts).map(({ host, way }) => [host, way]))
  const readers = await loadImportReaders(renderers)
  const hosts = await scanHostsForImport(routes, connect, readers)
  const reading = await readCephForImport(hosts, routes, connect)
  const location = { labPath: 'lab', schema: '../lab.schema.json' }
  const { definition, remarks } = buildLabFromScannedHosts(hosts, renderers, readers, routes, location, reading)
  return { reading, imported: definition.lab!, remarks: remarks.map(({ message }) => message).join('\n') }
}

test('import writes the layout that Ceph reports, or a remark if Ceph does not answer', async () => {
  await useAndClose(startBench(), async (bench) => {
    assert.is((await importLab(bench)).imported.services['ceph'], undefined)
    const layout = { monitors: nodes, osds: ['n1', 'n2'], managers: ['n2'], metadataServers: ['n3'] }
    const ceph = installSimulatedCeph((host) => bench.lab.folder(host), layout)
    const { imported, reading } = await importLab(bench)
    const { name } = Object.values(imported.networks).find(({ subnets }) => subnets.includes('10.99.0.0/24'))!
    assert.equal(imported.services['ceph'], { network: name, ...layout })
    if (reading.kind !== 'answered') throw new Error(reading.kind)
    assert.equal(formatCephServiceFile(deriveCephService(reading.report, [{ ip: '10.99.0.2', network: 'storage' }])), [
      'network: storage',
      'monitors: [n1, n2, n3]',
      'osds: [n1, n2]',
      'managers: [n2]',
      'metadataServers: [n3]',
    ])
    ceph.hang()
    const silent = await importLab(bench)
    assert.is(silent.imported.services['ceph'], undefined)
    assert.match(silent.remarks, /ceph.yaml was not written.*Ceph does not answer/)
  })
})

test('import writes no ceph.yaml for clients of an external cluster', async () => {
  await useAndClose(startBench(), async (bench) => {
    const folder = (host: string) => bench.lab.folder('n1').replace(/n1$/, host)
    installSimulatedCeph(folder, { monitors: ['far'], osds: ['far'], clients: nodes })
    const { imported, remarks } = await importLab(bench)
    assert.is(imported.services['ceph'], undefined)
    assert.not.match(remarks, 'Ceph')
  })
})

test('ceph.yaml can be added with a network change, then changed and removed without interrupting a monitor', async () => {
  await useAndClose(startBench(), async (bench) => {
    installSimulatedCeph((host) => bench.lab.folder(host), { monitors: nodes, osds: nodes })
    const jumbo = JSON.parse(
      JSON.stringify(lab).replace('["10.99.0.0/24"]', '["10.99.0.0/24"],"mtu":9000'),
    ) as LabValues
    const ceph = { network: 'storage', monitors: nodes, osds: nodes }
    const commits = [
      lab,
      { ...jumbo, 'services/ceph.yaml': ceph },
      { ...jumbo, 'services/ceph.yaml': { ...ceph, managers: ['n1'] } },
      jumbo,
    ]
    const interrupted: (readonly string[])[] = []
    for (const files of commits) {
      bench.events.length = 0
      const outcome = await bench.deploy(renderLabValues(files))
      assert.is(outcome.exit, 0, JSON.stringify(outcome))
      const steps = bench.events.flatMap((event) => (event.kind === 'planned' ? event.rollout.waves.flat() : []))
      interrupted.push(steps.flatMap(({ interrupts }) => interrupts.filter((id) => id.startsWith('ceph.monitors'))))
    }
    assert.equal(interrupted, [[], nodes.map((node) => `ceph.monitors@${node}`), [], []])
  })
})

test.run()
