/** Ceph's gate, with scripted answers of the `ceph` program. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { compareCephWithLab } from '../../../scripts/lib/proxmox/ceph/lab-file.ts'
import { findCephObstacles, type CephAcceptance } from '../../../scripts/lib/proxmox/ceph/may-stop.ts'
import type { CephCandidate } from '../../../scripts/lib/proxmox/ceph/report.ts'
import { readCephCluster } from '../../../scripts/lib/proxmox/ceph/read-cluster.ts'
import { findCephFootprint, findCephNodesTouchedByStep } from '../../../scripts/lib/proxmox/ceph/touched-nodes.ts'
import type { HostWrite } from '../../../scripts/lib/rollout/rollout.ts'
import { fakeSession } from '../../deployment/raw-calls.ts'
import { cephLabNodes, firewallFile, renderCephLab } from './ceph-lab.ts'

/** A number is an exit code, a string is printed as it is, and anything else is printed as JSON. */
type Answers = Readonly<Record<string, unknown>>

const members: readonly CephCandidate[] = cephLabNodes.map((host) => ({
  host,
  ceph: { daemons: [`mon.${host}`], subnets: ['192.0.2.0/24'] },
}))

function healthyAnswers(names: readonly string[] = cephLabNodes): Answers {
  const ip = (index: number) => `192.0.2.1${index + 1}`
  return {
    quorum_status: {
      quorum_names: names,
      monmap: { mons: names.map((name, at) => ({ name, addr: `${ip(at)}:6789/0` })) },
    },
    health: { status: 'HEALTH_OK', checks: {} },
    'osd dump': {
      osds: [0, 1, 2, 3, 4, 5].map((osd) => ({ osd, up: 1, in: 1, public_addr: `${ip(osd % 3)}:6801/7` })),
    },
    'osd tree': { nodes: names.map((name, index) => ({ name, type: 'host', children: [index, index + 3] })) },
    'mgr dump': { available: true, active_name: names[0], standbys: [{ name: names[1] }] },
    'fs dump': { standbys: [{ name: names[2] }], filesystems: [] },
    'config-key ls': ['mgr/telemetry/report_id'],
    'osd ok-to-stop': { ok_to_stop: true },
    'mon ok-to-stop': '',
    'mds ok-to-stop': '',
  }
}

function scriptCeph(overrides: Answers = {}, failingHost = '') {
  const answers = { ...healthyAnswers(), ...overrides }
  const calls: string[] = []
  const session = fakeSession((host, verb, args, input) => {
    const [, command = ''] = /^run ceph --connect-timeout 10 (.*) --format json$/.exec(input[0]?.join(' ') ?? '') ?? []
    assert.equal([verb, args.map(String)], ['ask', ['15']])
    calls.push(command)
    const answer = host === failingHost ? 1 : answers[command.replace(/(?<=ok-to-stop) .*/, '')]
    const stdout = typeof answer === 'string' ? answer : JSON.stringify(answer)
    const fields = typeof answer === 'number' ? [String(answer), '-'] : ['0', btoa(stdout) || '-']
    return Promise.resolve({ records: [['ended', ...fields, '-']], refused: null })
  })
  return { session, calls }
}

async function ask(answers: Answers, nodes = ['n1'], accepted: Partial<CephAcceptance> = {}, candidates = members) {
  const { session, calls } = scriptCeph(answers)
  const reading = await readCephCluster(session, candidates)
  const acceptance = { acceptOutage: [], acceptedChecks: [], ...accepted }
  const obstacles = await findCephObstacles(session, reading, nodes, acceptance)
  return { reading, calls, outages: obstacles.map(({ outage }) => outage) }
}

function health(name: string, { severity = 'HEALTH_WARN', muted = false, message = 'text' } = {}): Answers {
  return { health: { status: severity, checks: { [name]: { severity, muted, summary: { message } } } } }
}

test('one ok-to-stop query covers all daemons of a type on the nodes, with short host names or FQDNs', async () => {
  for (const suffix of ['', '.lab.example']) {
    const { calls, outages } = await ask(healthyAnswers(cephLabNodes.map((node) => node + suffix)), ['n1', 'n3'])
    assert.equal(outages, [])
    assert.equal(calls.slice(-3), [
      `mon ok-to-stop n1${suffix} n3${suffix}`,
      'osd ok-to-stop 0 2 3 5',
      `mds ok-to-stop n3${suffix}`,
    ])
  }
})

test('daemons that are not named after their node are found by their data on the node', async () => {
  const nodes = [{ host: 'n1', ceph: { daemons: ['mon.b', 'osd.1'], subnets: [] } }]
  const { calls } = await ask(healthyAnswers(['a', 'b', 'c']), ['n1'], {}, nodes)
  assert.equal(calls.slice(-2), ['mon ok-to-stop b', 'osd ok-to-stop 1'])
})

const verdicts: readonly (readonly [string, Answers, string | null, (readonly string[])?])[] = [
  ['the OSDs are needed', { 'osd ok-to-stop': 16 }, 'ceph.data'],
  ['osd ok-to-stop prints garbage', { 'osd ok-to-stop': '<html>' }, 'ceph.data'],
  ['osd ok-to-stop times out', { 'osd ok-to-stop': 124 }, 'ceph.data'],
  ['the monitor is needed', { 'mon ok-to-stop': 16 }, 'ceph.monitors'],
  ['the metadata server is needed', { 'mds ok-to-stop': 16 }, 'ceph.mds', ['n3']],
  ['the standby manager stops too', {}, 'ceph.managers', ['n1', 'n2']],
  ['a bulk restart is running', { 'config-key ls': ['pve/ceph-bulk-restart/lock/osd'] }, 'ceph'],
  ['an unknown check is raised', health('SOMETHING_NEW'), 'ceph'],
  ['a normally harmless check has the severity HEALTH_ERR', health('RECENT_CRASH', { severity: 'HEALTH_ERR' }), 'ceph'],
  ['recovery is switched off', health('OSDMAP_FLAGS', { message: 'noout,norecover flag(s) set' }), 'ceph'],
  ['the status is HEALTH_ERR but no check is listed', { health: { status: 'HEALTH_ERR', checks: {} } }, 'ceph'],
  ['no monitor is listed', { quorum_status: { quorum_names: [], monmap: { mons: [] } } }, 'ceph'],
  ['the checks are a list', { health: { status: 'HEALTH_OK', checks: [] } }, 'ceph'],
  ['the state of an OSD is missing', { 'osd dump': { osds: [{ osd: 0 }] } }, 'ceph'],
  ['only noout is set', health('OSDMAP_FLAGS', { message: 'noout flag(s) set' }), null],
  ['a check is harmless', health('RECENT_CRASH'), null],
  ['a check is muted', health('OSD_FULL', { severity: 'HEALTH_ERR', muted: true }), null],
]
for (const [title, answers, outage, nodes] of verdicts) {
  test(`the gate ${outage === null ? 'passes' : 'refuses until the outage is accepted'} if ${title}`, async () => {
    assert.equal((await ask(answers, nodes?.slice())).outages, outage === null ? [] : [outage])
    assert.equal((await ask(answers, nodes?.slice(), { acceptOutage: [outage ?? 'ceph'] })).outages, [])
  })
}

test('accepting one health check or one outage does not accept any other', async () => {
  const answers = { ...health('OSD_NEARFULL'), 'mon ok-to-stop': 16 }
  assert.equal((await ask(answers, ['n1'], { acceptedChecks: ['OSD_NEARFULL'] })).outages, ['ceph.monitors'])
  assert.equal((await ask(answers, ['n1'], { acceptOutage: ['ceph.monitors'] })).outages, ['ceph.data'])
  const others = { acceptedChecks: ['OSD_FULL'], acceptOutage: ['corosync'] }
  assert.equal((await ask(health('OSD_NEARFULL'), ['n1'], others)).outages, ['ceph.data'])
})

test('the gate refuses after a failure, a timeout or garbage in any part of the report', async () => {
  for (const command of Object.keys(healthyAnswers()).filter((name) => !name.endsWith('ok-to-stop')))
    for (const answer of [1, 124, '', '{"status":', 'null', {}, [7]])
      assert.equal((await ask({ [command]: answer })).outages, ['ceph'], `${command}: ${JSON.stringify(answer)}`)
})

test('another member is asked if the first one fails', async () => {
  const reading = await readCephCluster(scriptCeph({}, 'n1').session, members)
  assert.is(reading.kind === 'answered' && reading.report.queriedNode, 'n2')
})

test('a lab without Ceph makes no call, and clients and leftover configurations are not members', async () => {
  assert.equal((await ask({}, ['n1'], {}, [{ host: 'n1' }])).calls, [])
  const configured = { host: 'n1', ceph: { daemons: [], subnets: [] } }
  assert.is((await ask(healthyAnswers(['a', 'b', 'c']), ['n1'], {}, [configured])).reading.kind, 'none')
  assert.is((await ask({ quorum_status: 1 }, ['n1'], {}, [configured])).reading.kind, 'none')
  assert.is(
    (await ask({ quorum_status: 1 }, ['n1'], {}, [{ ...configured, isListed: true }])).reading.kind,
    'no-answer',
  )
})

test("a step touches Ceph if it changes a member's Ceph network or firewall, also while Ceph does not answer", async () => {
  const target = renderCephLab(firewallFile(80))
  for (const answers of [{}, { quorum_status: 124 }]) {
    const footprint = findCephFootprint((await ask(answers)).reading, members, target)
    const touched = ({ interrupts = [] as string[], part = 'custom.x', path = '/etc/x', acts = [] as object[] }) => {
      const write = { host: 'n2', changes: [{ path }], acts } as unknown as HostWrite
      return findCephNodesTouchedByStep({ interrupts, parts: [part], writes: [write] }, footprint, {
        target,
        renderers,
      })
    }
    assert.equal(touched({ interrupts: ['net:lan@n1', 'net:lan@n3', 'net:lan@guest'] }), ['n1', 'n3'])
    assert.equal(touched({ interrupts: ['net:backup@n2', 'corosync@n2'] }), [])
    assert.equal(touched({ part: 'firewall.shut' }), ['n2'])
    assert.equal(touched({ part: 'firewall.open', acts: [{ unit: 'quorate-firewall.service', do: 'reload' }] }), [])
    assert.equal(touched({ acts: [{ run: ['ifreload', '-a'] }] }), ['n2'])
    assert.equal(touched({ acts: [{ unit: 'nftables.service', do: 'reload' }] }), ['n2'])
    assert.equal(touched({ path: '/etc/pve/firewall/cluster.fw' }), cephLabNodes)
  }
})

test('a ceph.yaml that differs from the cluster gets a warning, with a suggested file that resolves it', async () => {
  const { reading } = await ask({})
  const compare = (text: string) => compareCephWithLab(reading, renderCephLab({ 'services/ceph.yaml': text }))
  const { warnings, snippets } = compare('network: backup\nmonitors: [n1]\nosds: [nodes]\n')
  assert.match(
    warnings.join(),
    'network: backup in the lab, but lan in the cluster; monitors: n1 in the lab, but n1, n2, n3',
  )
  assert.equal(compare(snippets[0]?.lines.join('\n') ?? ''), { warnings: [], snippets: [] })
})

test.run()
