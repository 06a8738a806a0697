/** Ceph's groups in plans, comments, reboots, the firewall and the failure analysis. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { Json } from '../../renderers/renderer.ts'
import { analyzeFailureScenarios } from '../../scripts/lib/analysis/analyze-failures.ts'
import { listRenderedGroups } from '../../scripts/lib/bundle/list-groups.ts'
import { describeUnacceptedGroupOutages } from '../../scripts/lib/procedures/upkeep/health-gates.ts'
import { formatExternalGroupCounts } from '../../scripts/lib/review/rollout-rows.ts'
import { listStepItems } from '../../scripts/lib/review/markdown/steps-markdown.ts'
import { formatRolloutPlan } from '../../scripts/lib/review/text/rollout-text.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import { createHostDowntimeModel } from '../../scripts/lib/rollout/safety/host-downtime.ts'
import { readLabValues, type LabValues } from '../settings/lab-files.ts'
import { requireValidLabState } from '../settings/state.ts'
import { planEdit } from '../review/everyday-lab.ts'

const base = readLabValues('ceph.yaml')
const [cephFile, firewallFile] = ['services/ceph.yaml', 'services/firewall.yaml']
const withCeph = (keys: Readonly<Record<string, Json>>, files = base): LabValues => ({
  ...files,
  [cephFile]: { network: 'storage', monitors: ['pve1', 'pve2', 'pve3'], osds: ['nodes'], ...keys },
})
const lab = withCeph({})
const without = (files: LabValues, file: string) =>
  Object.fromEntries(Object.entries(files).filter(([path]) => path !== file))
const edit = (files: LabValues, from: string, to: string): LabValues =>
  JSON.parse(JSON.stringify(files).replaceAll(from, to)) as LabValues
const jumbo = (files: LabValues) => edit(files, '["10.0.3.0/24"]', '["10.0.3.0/24"],"mtu":9000')
const overVpn: LabValues = {
  ...edit(edit(lab, '"replication":{"carrier":"physical"', '"replication":{"carrier":"tinc"'), '"port":"eno3",', ''),
  'services/tinc.yaml': { over: 'storage', networks: { replication: { port: 655, keys: 'on-host' } } },
}

function plan(from: LabValues, to: LabValues) {
  const { result } = planEdit(from, to)
  if (result.kind === 'refused') throw new Error(JSON.stringify(result.refusals))
  return result
}

const cephWaves = (from: LabValues, to: LabValues) =>
  plan(from, to)
    .rollout.waves.map((wave) =>
      wave.flatMap(({ interrupts }) => interrupts.filter((id) => id.startsWith('ceph.data'))),
    )
    .filter((wave) => wave.length > 0)
    .toSorted((a, b) => a.join().localeCompare(b.join()))
const oneByOne = [1, 2, 3, 4, 5].map((id) => [`ceph.data@pve${id}`])

test('a network change shows the monitors beside corosync, in a table, a list and a comment', () => {
  const result = plan(lab, jumbo(lab))
  const texts = [
    ...[80, 400].map((columns) => formatRolloutPlan(result, { columns, from: null, to: null, lines: () => null })),
    JSON.stringify(result.kind === 'rollout' && listStepItems(result.rollout).filter(({ rank }) => rank === 'votes')),
  ]
  for (const text of texts) {
    assert.match(text, 'ceph monitors 3 → 2 of 3')
    assert.match(text, 'ceph data 5 → 4 of 5, needs 4')
    assert.match(text, '5 → 4')
    assert.match(text, 'corosync')
  }
})

test('a new firewall, a changed firewall and a changed VPN below Ceph take one node at a time', () => {
  const flows = { web: { from: ['lan'], to: ['nodes'], tcp: [443] } }
  assert.equal(cephWaves(without(lab, firewallFile), lab), oneByOne)
  assert.equal(cephWaves(lab, { ...lab, [firewallFile]: { hosts: ['nodes'], flows } }), oneByOne)
  const vpn = withCeph({ clusterNetwork: 'replication' }, without(overVpn, firewallFile))
  assert.equal(cephWaves(vpn, edit(vpn, '["10.0.4.0/24"]', '["10.0.4.0/24"],"mtu":1300')), oneByOne)
})

test('adding, changing and removing ceph.yaml interrupts nothing, even if Ceph can spare no node', () => {
  const fragile = withCeph({ monitors: ['pve1'], osds: ['pve1', 'pve2'], clients: ['kube1'] })
  const none = without(lab, cephFile)
  for (const [from, to] of [
    [none, fragile],
    [fragile, base],
    [base, fragile],
    [fragile, none],
  ] as const) {
    const steps = plan(from, to).rollout.waves.flat()
    assert.ok(steps.length > 0)
    assert.equal(
      steps.flatMap(({ interrupts }) => interrupts),
      [],
    )
  }
})

test('a step that stops Ceph is refused even in the commit that adds ceph.yaml, unless "ceph" is accepted', () => {
  const fragile = withCeph({ monitors: ['pve1'], osds: ['pve1', 'pve2'] })
  const { before, after, changes, result } = planEdit(without(lab, cephFile), jumbo(fragile))
  const refused = result.kind === 'refused' ? result.refusals.map(({ group }) => group) : []
  assert.equal(new Set(refused), new Set(['ceph.data', 'ceph.managers', 'ceph.monitors']))
  const accepting = (...acceptOutage: string[]) =>
    planRollout(before, after, changes, renderers, { last: [], acceptOutage }).kind
  assert.equal([accepting('ceph'), accepting('ceph.data')], ['rollout', 'refused'])
})

test('a reboot counts only the groups that the node is in', () => {
  const downtime = createHostDowntimeModel(listRenderedGroups(requireValidLabState(base).rendering), {}, [])
  assert.equal(formatExternalGroupCounts(downtime('pve4').groups), [
    'ceph data 5 → 4 of 5, needs 4',
    'ceph metadata servers 2 → 1 of 2, needs 1',
  ])
})

test('upkeep refuses a reboot that stops Ceph, unless "ceph" is accepted', () => {
  const { rendering } = requireValidLabState(withCeph({ monitors: ['pve1', 'pve2'] }))
  const impact = createHostDowntimeModel(listRenderedGroups(rendering), {}, [])('pve1')
  const refusals = (...acceptOutage: string[]) => describeUnacceptedGroupOutages({ acceptOutage }, impact)
  assert.match(refusals().join(), 'ceph.monitors would drop to 1')
  assert.equal(refusals('ceph'), [])
})

test('the firewall opens the ports to the nodes in both networks, and to the listed clients', () => {
  const { settings } = requireValidLabState(base).rendering.hosts['pve1']!.services['firewall']!
  const { rules } = renderers.find(({ service }) => service === 'firewall')!.packetFilter!(settings)
  const ceph = rules.filter(({ title }) => title.startsWith('Ceph'))
  const nodes = (subnet: number) => [1, 2, 3, 4, 5].map((id) => `10.0.${subnet}.1${id}`)
  assert.equal(
    ceph.map((rule) => [rule.interface, rule.from]),
    [
      ['eno2', nodes(3)],
      [null, ['192.0.2.101']],
      ['eno3', nodes(4)],
    ],
  )
  for (const { ports } of ceph) assert.equal(ports, [3300, 6789, [6800, 7568]])
})

test('check finds a NIC that Ceph shares with corosync, below a VLAN, a bridge or a VPN', () => {
  const shared = (files: LabValues) => requireValidLabState(files).warnings.filter((text) => text.includes('recovery'))
  assert.equal(shared(lab), [])
  assert.match(shared(withCeph({ network: 'lan' })).join(), 'shares the network "lan"')
  for (const port of ['eno1.30', 'vmbr0.30'])
    assert.match(shared(edit(lab, 'eno2', port)).join(), 'shares eno1 on pve1')
  const vpn = withCeph({ network: 'replication' }, overVpn)
  assert.equal(shared(vpn), [])
  assert.match(shared(edit(vpn, '"over":"storage"', '"over":"lan"')).join(), 'shares eno1 on pve1')
})

test('a guest with a disk on Ceph stops if the monitors or OSDs fail, although its node keeps running', () => {
  const { lab: loaded, rendering } = requireValidLabState(withCeph({ osds: ['pve3', 'pve4', 'pve5'] }))
  const isGuestDown = (rbd: Json, failed: string) => {
    const kube1 = loaded.hosts['kube1']!
    const create = { storage: 'vms', image: 'local:import/debian.qcow2' }
    const onCeph = {
      ...loaded,
      hosts: { ...loaded.hosts, kube1: { ...kube1, guest: { ...kube1.guest!, create } } },
      services: { ...loaded.services, proxmox: { version: 9, storage: { vms: { rbd, content: ['images'] } } } },
    }
    const impact = analyzeFailureScenarios(onCeph, rendering, renderers).find(
      ({ kind, hosts, network }) => (kind === 'network' ? network : hosts.join()) === failed,
    )
    return impact!.groups.some(({ group, margin }) => group === 'guest@kube1' && margin < 0)
  }
  const failures = ['pve2,pve3', 'pve4,pve5', 'storage', 'pve3', 'replication']
  assert.equal(
    failures.map((failed) => isGuestDown({ pool: 'vms' }, failed)),
    [true, true, true, false, false],
  )
  assert.not(isGuestDown({ pool: 'vms', monitors: ['198.51.100.1'] }, 'pve4,pve5'))
})

test.run()
