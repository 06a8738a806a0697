import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { analyzeFailureScenarios, type FailureImpact } from '../../scripts/lib/analysis/analyze-failures.ts'
import { renderVariant, type VariantEdits } from './variant.ts'

async function analyzeVariant(edits: VariantEdits = {}, name?: string): Promise<readonly FailureImpact[]> {
  const { lab, rendering } = await renderVariant(edits, name)
  return analyzeFailureScenarios(lab, rendering, renderers)
}

function findFailure(failures: readonly FailureImpact[], name: string): FailureImpact {
  const found = failures.find(({ hosts, carrier }) => (carrier ?? hosts.join(' ')) === name)
  if (found === undefined) throw new Error(`${name} does not fail`)
  return found
}

/** Formats each group as "corosync 2/2": members remaining / members needed. */
function formatGroups({ groups }: FailureImpact): readonly string[] {
  return groups.map((group) => `${group.group} ${group.left}/${group.needs}`)
}

test('a node failure reports the remaining members of each group, and where the virtual IPs move', async () => {
  const failures = await analyzeVariant()
  const { outcome, moves, down, groups } = findFailure(failures, 'pve1')
  assert.equal([outcome, moves], ['no-margin', [{ address: '10.0.1.1', from: 'pve1', to: 'pve2' }]])
  assert.equal(groups[0], { group: 'corosync', kind: 'quorum', before: 3, left: 2, needs: 2, margin: 0 })
  assert.equal(formatGroups(findFailure(failures, 'pve1')), ['corosync 2/2', 'dnsmasq 1/1', 'keepalived.services 2/1'])
  assert.ok(down.includes('net:services@dns1'), 'the guests fail with their node')
  assert.equal(findFailure(failures, 'pve2').moves, [], 'a standby router has no virtual IP')
})

test('a failed VPN daemon affects only the groups that use that VPN', async () => {
  const failures = await analyzeVariant()
  assert.equal(formatGroups(findFailure(failures, 'tinc.cluster@pve3')), ['corosync 2/2'])
  assert.equal(formatGroups(findFailure(failures, 'tinc.services@pve1')), ['dnsmasq 1/1', 'keepalived.services 2/1'])
})

test('a failed network takes down the groups that have no other network, and is reported once', async () => {
  const { lab, rendering, definition } = await renderVariant()
  const failures = analyzeFailureScenarios(lab, rendering, renderers, ['network'])
  const [services, cluster] = ['services', 'cluster'].map((name) => failures.find(({ network }) => network === name))
  assert.equal([services?.outcome, cluster?.outcome, failures.length], ['outage', 'outage', 2])
  assert.equal(
    cluster?.groups.map((group) => [group.group, group.left]),
    [['corosync', 0]],
  )
  assert.equal(
    cluster?.fixes.map(definition.locate).map(({ file, line, message }) => [`${file}:${line}`, message]),
    [['lab/networks.yaml:7', 'corosync depends on a single network, "cluster"']],
  )
})

test('failures are sorted by severity, with single-host outages before two-node outages', async () => {
  const failures = await analyzeVariant({ 'guests/dns2.yaml': [['node: pve2', 'node: pve1']] })
  const outcomes = failures.map(({ outcome, kind }) => (kind === 'two-nodes' ? `${outcome}, two` : outcome))
  const order = ['outage', 'outage, two', 'no-margin', 'fine']
  assert.equal([...new Set(outcomes)], order)
  assert.equal(
    outcomes,
    outcomes.toSorted((a, b) => order.indexOf(a) - order.indexOf(b)),
  )
})

interface Point {
  readonly edits?: VariantEdits
  readonly lab?: string
  readonly fails: string
  readonly place: string
  readonly message: string
}

const points: Readonly<Record<string, Point>> = {
  'redundant guests on the same node': {
    edits: { 'guests/dns2.yaml': [['node: pve2', 'node: pve1']] },
    fails: 'pve1',
    place: 'lab/guests/dns2.yaml:5',
    message: 'dns1 and dns2, which provide dnsmasq, are on the same node',
  },
  'one resolver': {
    edits: { 'guests/dns2.yaml': null, 'services/dnsmasq.yaml': [[/ {2}dns2:\n.*\n/, '']] },
    fails: 'dns1',
    place: 'lab/services/dnsmasq.yaml:2',
    message: 'only dns1 provides dnsmasq',
  },
  'one router': {
    edits: { 'services/keepalived.yaml': [[/ {6}pve2: 230\n {6}pve3: 210\n/, '']] },
    fails: 'tinc.services@pve1',
    place: 'lab/services/keepalived.yaml:3',
    message: 'only pve1 provides keepalived.services',
  },
  'a guest without a redundant partner': {
    edits: { 'guests/web1.yaml': 'type: lxc\nvmid: 110\nnode: pve3\naddresses: { services: 10.0.1.60 }\n' },
    fails: 'pve3',
    place: 'lab/guests/web1.yaml:3',
    message: 'web1 runs only on pve3, and no other guest in the lab does the same work',
  },
  'two votes': {
    edits: { 'nodes/n3.yaml': null },
    lab: 'test/labs/trio',
    fails: 'n1',
    place: 'lab/services/corosync.yaml:2',
    message: 'corosync loses quorum if n1 fails',
  },
  'the only server of a proxy backend': {
    lab: 'test/labs/front',
    fails: 'files1',
    place: 'lab/services/haproxy.yaml:32',
    message: 'only files1 provides haproxy.files',
  },
}

for (const [title, { edits, lab: name, fails, place, message }] of Object.entries(points)) {
  test(`a single point of failure is reported with the line to fix: ${title}`, async () => {
    const { lab, rendering, definition } = await renderVariant(edits, name)
    const { outcome, fixes } = findFailure(analyzeFailureScenarios(lab, rendering, renderers), fails)
    const found = fixes.map(definition.locate).map((one) => [`${one.file}:${one.line}`, one.message])
    assert.equal([outcome, found], ['outage', [[place, message]]])
  })
}

test('guests with the same "work" count as redundant', async () => {
  const desk = (vmid: number, node: string) =>
    `type: vm\nvmid: ${vmid}\nnode: ${node}\nwork: desk\naddresses: { services: 10.0.1.${vmid - 50} }\n`
  const both = { 'guests/desk1.yaml': desk(110, 'pve1'), 'guests/desk2.yaml': desk(111, 'pve3') }
  const { outcome, groups } = findFailure(await analyzeVariant(both), 'pve3')
  const desks = groups.find(({ group }) => group === 'guests.desk')
  assert.equal([outcome, desks?.left, desks?.needs], ['no-margin', 1, 1])
  assert.is(findFailure(await analyzeVariant({ 'guests/desk1.yaml': desk(110, 'pve1') }), 'pve1').outcome, 'outage')
})

test('the servers of a proxy backend count as redundant, including one outside the lab', async () => {
  const failures = await analyzeVariant({}, 'test/labs/front')
  assert.equal(
    [findFailure(failures, 'wiki1').outcome, formatGroups(findFailure(failures, 'wiki1'))],
    ['fine', ['haproxy.wiki 2/1']],
  )
})

test.run()
