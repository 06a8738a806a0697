/** The reports of the operations that rename, migrate, stop and start guests, on two simulated nodes. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { formatContainer, formatStorages, renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { checkReports, onBench } from './check-reports.ts'

const request = { relocatesGuests: true, adopt: true }

function withDeployed(lab: LabRendering, use: (bench: TestBench) => Promise<void>): Promise<void> {
  const options = { proxmox: 'clustered', uncreatedGuests: Object.keys(lab.guests ?? {}) } as const
  return useAndClose(startTestBench(lab, 30, renderers, options), async (bench) => {
    const storages = 'dir: local\n\tpath /var/lib/vz\n\tcontent import,snippets,vztmpl\n'
    writeFileSync(hostFilePath(bench, 'pve1', 'etc/pve/storage.cfg'), storages)
    await expectSuccess(bench.deployOnce(lab, request))
    for (const node of ['pve1', 'pve2']) writeFileSync(hostFilePath(bench, node, 'run/sim/bridges'), 'vmbr0\n')
    await use(bench)
  })
}

function renderOneGuest(name: string, keys: object): LabRendering {
  return renderGuestLab({
    'guests/wiki.yaml': null,
    [`guests/${name}.yaml`]: JSON.stringify({ vmid: 110, addresses: { public: '192.0.2.110' }, ...keys }),
    'services/hosts.yaml': null,
    'services/corosync.yaml': 'cluster: guests\nlinks: [public]\n',
    'services/proxmox.yaml': 'version: 9\nstorage:\n  tank: { zfspool: tank, content: [rootdir] }\n',
  })
}

test('a rename, and a migration that waits for a step, are reported', () => {
  const container = { type: 'lxc', node: 'pve1', create: { storage: 'tank' } }
  return withDeployed(renderOneGuest('wiki', container), async (bench) => {
    await checkReports(onBench(bench, renderOneGuest('docs', container), request), {
      'record-relocation:docs': 'done',
      'relocate-guest:docs': 'done',
      'finish-relocations:all nodes': 'done',
    })

    writeWithFolders(hostFilePath(bench, 'pve1', 'etc/pve/ha/resources.cfg'), 'ct: 110\n\tstate started\n')
    const withHa = renderOneGuest('docs', { ...container, node: 'pve2', survives: { node: '15m' } })
    await checkReports(onBench(bench, withHa, { ...request, acceptOutage: ['watchdog'] }), {
      'migrate-guest:docs': 'done',
    })
  })
})

test("a VM's cloud-init drive and vendor file are reported only if they were missing", () => {
  const create = { image: 'local:import/debian.qcow2', cloudInit: { packages: ['htop'] } }
  const render = (node: string, tags?: readonly string[]) =>
    renderOneGuest('wiki', { type: 'vm', os: 'other', node, tags, create })
  return withDeployed(render('pve1'), async (bench) => {
    // As a run leaves it that is killed during a migration.
    const path = hostFilePath(bench, 'pve1', 'etc/pve/nodes/pve1/qemu-server/110.conf')
    const [, slot, drive] = /^(\w+): (\S+-cloudinit)/m.exec(readFileSync(path, 'utf8'))!
    writeFileSync(path, readFileSync(path, 'utf8').replace(drive!, 'none'))
    writeWithFolders(hostFilePath(bench, 'pve1', 'etc/pve/quorate/relocations/110'), `move - ${slot}\n`)
    await checkReports(onBench(bench, render('pve1'), request), { 'restore-cloud-init:wiki': 'done' })

    rmSync(hostFilePath(bench, 'pve2', 'var/lib/vz/snippets/quorate-110-vendor.yaml'))
    await checkReports(onBench(bench, render('pve1', ['web']), request), { 'vendor-files:all nodes': 'done' })

    await checkReports(onBench(bench, render('pve2'), request), {
      'relocate-guest:wiki': 'done',
      'vendor-files:all nodes': 'nothing-to-do',
    })
  })
})

test("the guests that are stopped and started for their storage's server are reported, also after a failure", () => {
  const render = (features: string) =>
    renderGuestLab({
      'services/hosts.yaml': null,
      'services/proxmox.yaml': formatStorages(),
      'guests/nas.yaml': formatContainer(100, 'pve1', `storage: local-zfs, features: [${features}]`),
      'guests/wiki.yaml': formatContainer(110, 'pve2', 'storage: share'),
      'guests/shop.yaml': formatContainer(120, 'pve1', 'storage: share'),
    })
  return withDeployed(render('nesting'), async (bench) => {
    await checkReports(onBench(bench, render('keyctl')), {
      'stop-dependants:nas': 'done',
      'start-dependants:nas': 'done',
    })

    const fault = hostFilePath(bench, 'pve2', 'run/sim/fails-to-start')
    const repair = () => rmSync(fault, { force: true })
    writeFileSync(fault, 'wiki\n')
    const failed = { 'start-dependants:nas': 'failed', 'stop-dependants-for-rollback:nas': 'done' } as const
    await checkReports(onBench(bench, render('nesting')), failed, 4)

    const recordPath = hostFilePath(bench, 'pve1', 'var/lib/quorate/stopped-guests')
    const record = readFileSync(recordPath, 'utf8')
    const repairAfterPlan = ({ kind }: DeployEvent) => {
      if (kind === 'planned') repair()
    }
    await checkReports(onBench(bench, render('keyctl'), { report: repairAfterPlan }), {
      'resume-dependants:pve1': 'failed',
      'start-left-dependants:pve1': 'done',
    })

    writeFileSync(recordPath, record)
    rmSync(hostFilePath(bench, 'pve2', 'run/guests/110'))
    await checkReports(onBench(bench, render('keyctl')), { 'resume-dependants:pve1': 'done' })

    writeFileSync(fault, 'wiki\n')
    const repairInRollback = (event: DeployEvent) => {
      if (event.kind === 'phase' && event.isRollback) repair()
    }
    const undone = { 'start-dependants-for-rollback:nas': 'done' } as const
    await checkReports(onBench(bench, render('nesting'), { report: repairInRollback }), undone, 3)
  })
})

test.run()
