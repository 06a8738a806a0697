/** Deployments to simulated nodes that run the `ceph` test double. The lab does not mention Ceph. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import type { DeployRequest } from '../../../scripts/lib/engine/request.ts'
import { useAndClose } from '../../tools/closing.ts'
import { hostFilePath, readHostFile, startDeployedBench, type TestBench } from '../../deployment/bench.ts'
import { buildGitLabFiles, startGitLab } from '../../deployment/labs/git-lab.ts'
import { installSimulatedCeph } from '../../deployment/labs/simulated-ceph.ts'
import { cephLabNodes, firewallFile, renderCephLab } from './ceph-lab.ts'

const cephLabLayout = {
  monitors: cephLabNodes,
  osds: cephLabNodes,
  subnet: '192.0.2.0/24',
  addresses: { n1: '192.0.2.11', n2: '192.0.2.12', n3: '192.0.2.13' },
}
const [before, after] = [renderCephLab(firewallFile(80)), renderCephLab(firewallFile(81))]

type SimulatedCeph = ReturnType<typeof installSimulatedCeph>

function withCeph(use: (bench: TestBench, ceph: SimulatedCeph) => Promise<void>): Promise<void> {
  return useAndClose(startDeployedBench(before, 20, renderers), (bench) =>
    use(
      bench,
      installSimulatedCeph((host) => bench.lab.folder(host), cephLabLayout),
    ),
  )
}

function listChangedNodes(bench: TestBench): readonly string[] {
  return cephLabNodes.filter((node) => readHostFile(bench, node, '/etc/quorate/firewall.shut.nft').includes('{ 81 }'))
}

/** Calls `act` when the step that closes the node's ports reaches the phase. That is the node's second step. */
function onPhase(bench: TestBench, node: string, phase: string, act: () => void): Pick<DeployRequest, 'report'> {
  let count = 0
  const report = (event: DeployEvent) => {
    bench.events.push(event)
    if (event.kind === 'phase' && event.phase === phase && event.hosts.includes(node) && (count += 1) === 2) act()
  }
  return { report }
}

test('a wave changes one Ceph node at a time and checks all its OSDs at once, and the run suggests a ceph.yaml', () =>
  withCeph(async (bench, ceph) => {
    const { exit, failure, snippets } = await bench.deploy(after)
    assert.is(exit, 0, JSON.stringify(failure))
    const phases = bench.events.flatMap((event) =>
      event.kind === 'phase' && ['gated', 'confirmed'].includes(event.phase) ? [event] : [],
    )
    assert.equal(
      phases.slice(6).map(({ hosts, detail }) => detail || `${hosts.join()} confirmed`),
      cephLabNodes.flatMap((node) => [`Ceph can spare ${node}`, `${node} confirmed`]),
    )
    assert.equal(
      [...new Set(ceph.listCalls().flatMap((call) => /osd ok-to-stop (.*)/.exec(call)?.[1] ?? []))],
      ['0 1', '2 3', '4 5'],
    )
    assert.equal(snippets?.[0]?.lines, ['network: lan', 'monitors: [n1, n2, n3]', 'osds: [n1, n2, n3]'])
  }))

test('a run is refused before any change if Ceph is degraded, and passes with the suggested option', () =>
  withCeph(async (bench, ceph) => {
    ceph.breakDaemon('osd.5')
    const { exit, failure } = await bench.deploy(after)
    assert.equal([exit, failure?.code], [4, 'ceph-not-ready'])
    assert.not.ok(bench.events.some(({ kind }) => kind === 'phase'))
    const acceptOutage = /--accept-outage (.*)$/.exec(failure?.next ?? '')?.[1]?.split(' ') ?? []
    assert.is((await bench.deploy(after, { acceptOutage })).exit, 0)
  }))

test('an unresponsive Ceph blocks only the steps that affect it, unless the outage is accepted', () =>
  withCeph(async (bench, ceph) => {
    ceph.hang()
    const { failure } = await bench.deploy(after)
    assert.is(failure?.code, 'ceph-not-ready')
    assert.match(failure?.what ?? '', 'timed out after 15 s')
    const page = {
      'services/custom.yaml': 'web: { title: A page, hosts: [all], layer: monitoring, files: [/etc/page] }\n',
      'files/all/etc/page': 'hello\n',
    }
    assert.is((await bench.deploy(renderCephLab({ ...firewallFile(80), ...page }))).exit, 0)
    assert.is((await bench.deploy(after, { acceptOutage: ['ceph'] })).exit, 0)
    assert.equal(listChangedNodes(bench), cephLabNodes)
  }))

test('a step is rolled back if an OSD then accepts no new connection, although Ceph reports no problem', () =>
  withCeph(async (bench) => {
    const close = () => writeFileSync(hostFilePath(bench, 'n3', '/run/sim/closed-ports'), '192.0.2.12/6804\n')
    const { exit, failure } = await bench.deploy(after, onPhase(bench, 'n2', 'activated', close))
    assert.equal([exit, failure?.code], [3, 'ceph-not-recovered'], JSON.stringify(failure))
    assert.match(failure?.what ?? '', 'n3 cannot connect to osd.2 (192.0.2.12 port 6804)')
    assert.equal(listChangedNodes(bench), [])
  }))

test('a step is refused if Ceph has broken since the run began, and the earlier steps are still rolled back', () =>
  withCeph(async (bench, ceph) => {
    const breakOsd = onPhase(bench, 'n1', 'staged', () => ceph.breakDaemon('osd.5'))
    const { failure } = await bench.deploy(after, breakOsd)
    assert.is(failure?.code, 'ceph-not-ready', JSON.stringify(failure))
    assert.match(failure?.now ?? '', 'all hosts are in their previous state')
  }))

test('the next step waits until Ceph has recovered from the previous one', () =>
  withCeph(async (bench, ceph) => {
    const { report } = onPhase(bench, 'n1', 'activated', () => ceph.addCheck('PG_DEGRADED'))
    let changedWhileWaiting: readonly string[] = []
    const recover = (event: DeployEvent) => {
      report(event)
      if (event.kind !== 'waiting' || !event.detail.includes('PG_DEGRADED')) return
      changedWhileWaiting = listChangedNodes(bench)
      ceph.clearChecks()
    }
    assert.is((await bench.deploy(after, { report: recover })).exit, 0)
    assert.equal(changedWhileWaiting, ['n1'])
  }))

test('a run is rolled back even if Ceph has stopped responding', () =>
  withCeph(async (bench, ceph) => {
    const { exit, failure } = await bench.deploy(
      after,
      onPhase(bench, 'n2', 'activated', () => ceph.hang()),
    )
    assert.equal([exit, failure?.code], [3, 'ceph-not-recovered'], JSON.stringify(failure))
    assert.equal(listChangedNodes(bench), [])
  }))

test('with a degraded Ceph, --at may go to an earlier commit, also in a clone without refs, but not to a later one', () => {
  const files = (port: number) => ({ ...buildGitLabFiles(cephLabNodes, '{}\n', {}), ...firewallFile(port) })
  return useAndClose(startGitLab(files(80)), async (lab) => {
    const [earlier, later] = [await lab.commit(files(80)), await lab.commit(files(81))]
    assert.is((await lab.deploy()).exit, 0)
    installSimulatedCeph((host) => lab.hosts.folder(host), cephLabLayout).breakDaemon('osd.5')
    lab.repository.git('update-ref', '-d', 'refs/quorate/deployed')
    const back = await lab.deploy({ at: earlier })
    assert.is(back.exit, 0, back.note)
    assert.match(back.out + back.note, 'OSD_DOWN')
    assert.match((await lab.deploy({ at: later })).note, 'it is not safe to interrupt Ceph')
  })
})

test('the time limit ends the wait for Ceph', () =>
  withCeph(async (bench, ceph) => {
    const breakOsd = onPhase(bench, 'n1', 'confirmed', () => ceph.breakDaemon('osd.5'))
    const { failure } = await bench.deploy(after, { ...breakOsd, stopAt: bench.lab.clock.now() + 300_000 })
    assert.is(failure?.code, 'time-limit-reached', JSON.stringify(failure))
  }))

test('ceph is never run on nodes that have only the program, a client configuration or empty daemon folders', () =>
  withCeph(async (bench, ceph) => {
    for (const node of cephLabNodes) rmSync(hostFilePath(bench, node, '/var/lib/ceph'), { recursive: true })
    mkdirSync(hostFilePath(bench, 'n1', '/var/lib/ceph/osd/ceph-0'), { recursive: true })
    const { exit, warnings } = await bench.deploy(after)
    assert.equal([exit, warnings, ceph.listCalls()], [0, undefined, []])
  }))

test.run()
