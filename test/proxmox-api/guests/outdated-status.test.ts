/** Commands that run while the cluster's list still has a guest's previous status, on test doubles. */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { buildStatusJsonOutput } from '../../../scripts/commands/status.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { haveAllHostsAnswered } from '../../../scripts/lib/procedures/status/unanswered-hosts.ts'
import { formatDriftReport, formatLabStatus } from '../../../scripts/lib/review/text/lab-state-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import { hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { createClusterDouble } from '../../procedures/maintenance/cluster-double.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const render = (node: string) =>
  renderGuestLab({
    'guests/wiki.yaml': `type: lxc\nvmid: 110\nnode: ${node}\nos: other\naddresses: { public: 192.0.2.110 }\ncreate: { storage: tank, template: debian-13-standard }\n`,
    'services/hosts.yaml': null,
    'services/corosync.yaml': 'cluster: guests\nlinks: [public]\n',
    'services/proxmox.yaml': 'version: 9\nstorage:\n  tank: { zfspool: tank, content: [rootdir] }\n',
  })

function withRunningGuest(use: (bench: TestBench) => Promise<void>) {
  const options = { proxmox: 'clustered', uncreatedGuests: ['wiki'] } as const
  return useAndClose(startTestBench(render('pve1'), 20, renderers, options), async (bench) => {
    await expectSuccess(bench.deploy(render('pve1'), { adopt: true }))
    writeFileSync(hostFilePath(bench, 'pve2', 'run/sim/bridges'), 'vmbr0\n')
    await use(bench)
  })
}

function listAs(bench: TestBench, status: string, nodes = ['pve1', 'pve2']): void {
  for (const node of nodes) {
    const path = hostFilePath(bench, node, 'run/sim/api/cluster/resources.json')
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, JSON.stringify([{ vmid: 110, type: 'lxc', node: 'pve1', status }]))
  }
}

const stopGuest = (bench: TestBench) => rmSync(hostFilePath(bench, 'pve1', 'run/guests/110'))

test('status and drift show what the node says, and "unknown" if it cannot say', () =>
  withRunningGuest(async (bench) => {
    const queryStates = async (listed: string) => {
      listAs(bench, listed)
      const status = await queryLabDriftStatus(render('pve1'), [], bench.connect, undefined, true)
      const drift = await queryLabDriftStatus(render('pve1'), [], bench.connect)
      return [status.guests?.[0]?.state, drift.otherGuests?.['wiki']?.state]
    }
    assert.equal(await queryStates('stopped'), ['running', 'running'])
    assert.equal(await queryStates('unknown'), ['running', 'running'])
    stopGuest(bench)
    assert.equal(await queryStates('running'), ['stopped', 'stopped'])

    writeFileSync(hostFilePath(bench, 'pve1', '../.lab/bin/pct'), '#!/bin/sh\nexit 255\n')
    assert.equal(await queryStates('running'), ['unknown', 'unknown'])
  }))

test("no report believes another node's list about the guest of a node that does not answer", () =>
  withRunningGuest(async (bench) => {
    const query = (only: readonly string[], isFull = false) =>
      queryLabDriftStatus(render('pve1'), only, bench.connect, undefined, isFull)
    listAs(bench, 'running')
    assert.ok(haveAllHostsAnswered(await query(['wiki'])))

    writeFileSync(hostFilePath(bench, 'pve1', 'run/sim/cut'), '')
    for (const status of await Promise.all([query([], true), query([]), query(['wiki'])])) {
      assert.is(status.otherGuests?.['wiki']?.state, 'unknown')
      assert.not.ok(haveAllHostsAnswered(status))
      assert.match(formatLabStatus(status, 0), 'wiki  unknown, because pve1 does not report it')
      assertContract('status', buildStatusJsonOutput(status, null, null))
    }
    assert.match(formatDriftReport(await query(['wiki'])), /^wiki {2}unknown, .*\n.*1 host unreachable\n$/)
  }))

test('a container that has just started migrates with a restart, unless restarts are postponed', () =>
  withRunningGuest(async (bench) => {
    listAs(bench, 'stopped', ['pve1'])
    const held = await bench.deployOnce(render('pve2'), { relocatesGuests: true, postponeRestarts: true, apply: false })
    assert.match(JSON.stringify(held), 'wiki will not be restarted')

    await expectSuccess(bench.deployOnce(render('pve2'), { relocatesGuests: true }))
    assert.ok(existsSync(hostFilePath(bench, 'pve1', 'etc/pve/nodes/pve2/lxc/110.conf')))
    assert.ok(existsSync(hostFilePath(bench, 'pve2', 'run/guests/110')))
  }))

test('a container that has just stopped migrates, and nothing waits for it to run', () =>
  withRunningGuest(async (bench) => {
    stopGuest(bench)
    listAs(bench, 'running', ['pve1'])
    await expectSuccess(bench.deployOnce(render('pve2'), { relocatesGuests: true }))
    assert.ok(existsSync(hostFilePath(bench, 'pve1', 'etc/pve/nodes/pve2/lxc/110.conf')))
  }))

test('a maintenance shuts down a guest that has just started, and does not start one that has just stopped', async () => {
  const cluster = createClusterDouble()
  cluster.setup.listedAs = { dns1: 'stopped', idle: 'running' }
  assert.is((await cluster.run('start')).failure, null)
  assert.is(cluster.byName('dns1').status, 'stopped')
  assert.is((await cluster.run('end')).failure, null)
  assert.equal([cluster.byName('dns1').status, cluster.byName('idle').status], ['running', 'stopped'])
})

test('the end of a maintenance starts a guest that the list still has as running', async () => {
  const cluster = createClusterDouble()
  assert.is((await cluster.run('start')).failure, null)
  cluster.setup.listedAs = { dns1: 'running' }
  assert.is((await cluster.run('end')).failure, null)
  assert.is(cluster.byName('dns1').status, 'running')
})

test.run()
