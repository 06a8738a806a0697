/** Deployments to a Proxmox VE cluster while a node is in maintenance, on simulated hosts. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { refuseClusterChangesInMaintenance, skipHostsInMaintenance } from '../../../scripts/lib/deploy/holds.ts'
import { assertFailure, assertRefused } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { hostFilePath, startTestBench } from '../../deployment/bench.ts'
import { guestLabFiles, renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { upkeepDemoLab } from './cluster-double.ts'
import { maintenanceRecord as record } from './record.ts'

const corosync = 'cluster: guests\nlinks: [public]\n'
const web = 'type: lxc\nvmid: 112\nnode: pve1\naddresses: { public: 192.0.2.112 }\ncreate: {}\n'
const renderLab = (changed: Readonly<Record<string, string>> = {}) =>
  renderGuestLab({
    'nodes/pve3.yaml': guestLabFiles['nodes/pve2.yaml'].replace('id: 2', 'id: 3').replace('.12', '.13'),
    'services/corosync.yaml': corosync,
    'guests/web.yaml': web,
    ...changed,
  })

test('a deployment skips the guests of a node in maintenance, and refuses to change corosync', () =>
  useAndClose(
    startTestBench(renderLab(), 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki', 'web'] }),
    async (bench) => {
      const read = (host: string, path: string) => readFileSync(hostFilePath(bench, host, path), 'utf8')
      await expectSuccess(bench.deploy(renderLab(), { adopt: true }))
      const changed = renderLab({
        'guests/wiki.yaml': guestLabFiles['guests/wiki.yaml'].replace('create: {}', 'create: { cores: 7 }'),
        'guests/web.yaml': web.replace('create: {}', 'create: { cores: 7 }'),
        'guests/blog.yaml': 'type: lxc\nvmid: 111\nnode: pve1\naddresses: { public: 192.0.2.111 }\ncreate: {}\n',
      })
      const onFirstWrite = () => {
        for (const node of ['pve1', 'pve2', 'pve3'])
          writeFileSync(hostFilePath(bench, node, 'var/lib/quorate/maintenance'), JSON.stringify(record))
        return Promise.resolve()
      }
      const overtaken = await bench.deployOnce(changed, { onFirstWrite })
      assertFailure(overtaken.failure, 'node-in-maintenance', ['pve1'])
      assert.is(overtaken.exit, 5)
      assertFailure((await bench.deployOnce(changed, { outerCommand: 'replace' })).failure, 'node-in-maintenance')

      const config = read('pve2', 'etc/pve/nodes/pve1/lxc/110.conf')
      const pve1 = await bench.connect('pve1', renderLab().hosts['pve1']!.way)
      await pve1.exec('sh', 'pct migrate 112 pve2 --restart\n', 30_000).finally(() => pve1.close())
      const movedConfig = read('pve2', 'etc/pve/nodes/pve2/lxc/112.conf')
      await bench.lab.node('pve1').kill()
      const { hosts, failure } = await bench.deployOnce(changed, { relocatesGuests: true })
      assert.is(failure, null)
      assert.equal(
        ['pve1', 'wiki', 'blog'].map((host) => hosts[host]?.detail),
        Array(3).fill('skipped (maintenance)'),
      )
      for (const host of ['pve2', 'web']) assert.match(read(host, 'etc/hosts'), 'blog')
      assert.is(read('pve2', 'etc/pve/nodes/pve2/lxc/112.conf'), movedConfig)
      assert.is(read('pve2', 'etc/pve/nodes/pve1/lxc/110.conf'), config)

      const slower = renderLab({ 'services/corosync.yaml': `${corosync}token: 10000\n` })
      assertFailure((await bench.deployOnce(slower, {})).failure, 'node-in-maintenance', ['corosync', 'pve1'])
    },
  ))

test('the HA state of a guest that quorate has stopped is not drift, and a deployment keeps it', () =>
  useAndClose(
    startTestBench(renderLab(), 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki', 'web'] }),
    async (bench) => {
      const path = hostFilePath(bench, 'pve2', 'etc/pve/ha/resources.cfg')
      const setState = (state: string) =>
        writeFileSync(path, readFileSync(path, 'utf8').replace(/(ct: 110\n(?:\t.*\n)*?\tstate )\w+/, `$1${state}`))
      const records = ['pve1', 'pve2', 'pve3'].map((node) => hostFilePath(bench, node, 'var/lib/quorate/maintenance'))
      const withHa = (restarts: number) =>
        renderLab({
          'services/proxmox.yaml': `version: 9\nha: { resources: { wiki: { state: started }, web: { restarts: ${restarts} } } }\n`,
        })
      await expectSuccess(bench.deploy(withHa(2), { adopt: true }))
      for (const file of records) writeFileSync(file, JSON.stringify({ ...record, unmovable: ['ct:110'] }))
      const listDrift = async () =>
        (await queryLabDriftStatus(withHa(2), [], bench.connect)).hosts['pve1']!.drift.map((file) => file.path)
      setState('disabled')
      assert.equal(await listDrift(), ['/etc/pve/ha/resources.cfg'])
      setState('ignored')
      assert.equal(await listDrift(), [])
      assert.is((await bench.deployOnce(withHa(3), {})).failure, null)
      for (const line of ['state ignored', 'max_restart 3']) assert.match(readFileSync(path, 'utf8'), line)

      setState('started')
      for (const file of records) rmSync(file)
      await expectSuccess(bench.deploy(withHa(3)))
      setState('ignored')
      assert.equal(await listDrift(), ['/etc/pve/ha/resources.cfg'])
      const state = hostFilePath(bench, 'pve3', 'var/lib/quorate')
      writeFileSync(`${state}/stopped-guests`, JSON.stringify([{ name: 'wiki', vmid: 110, storages: [], isHa: true }]))
      assert.equal(await listDrift(), [])
      rmSync(`${state}/stopped-guests`)
      mkdirSync(`${state}/upkeep`)
      writeFileSync(`${state}/upkeep/note`, JSON.stringify({ turn: { unmovable: ['ct:110'] } }))
      assert.equal(await listDrift(), [])
      assert.is((await bench.deployOnce(withHa(4), { only: ['pve3'] })).failure, null)
      for (const line of ['state ignored', 'max_restart 4']) assert.match(readFileSync(path, 'utf8'), line)

      setState('started')
      rmSync(`${state}/upkeep/note`)
      await expectSuccess(bench.deploy(withHa(4)))
    },
  ))

test('a VPN change is refused during a maintenance, unless --without declares the node lost', async () => {
  const { rendering } = upkeepDemoLab
  const progress = { leftOut: new Map([['pve1', { kind: 'maintenance', node: 'pve1' }]]) }
  const check = (service: string, without: readonly string[] = []) =>
    refuseClusterChangesInMaintenance(
      { renderers, without, progress } as never,
      { before: rendering, target: rendering, membershipPlan: null, assessment: { changes: [{ service }] } } as never,
    )
  await assertRefused(() => check('tinc'), 'node-in-maintenance', ['tinc'])
  check('tinc', ['pve1'])
  for (const service of ['interfaces', 'keepalived', 'dnsmasq']) check(service)
})

test('a replacement is refused for the maintenance, before its stopped guests count as unreachable', () => {
  const run = { target: renderLab(), apply: true, replacementNode: 'pve3' }
  const facts = new Map([[record.node, { host: record.node, maintenance: record, generations: [] }]])
  const inspection = { facts, unreachable: new Map([['web', 'timed out']]) }
  return assertRefused(() => skipHostsInMaintenance(run as never, inspection as never), 'node-in-maintenance')
})

test.run()
