/** The interfaces service's warnings, transitions and config check. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { interfaces } from '../../../renderers/interfaces/index.ts'
import type { Lab } from '../../../renderers/renderer.ts'
import { requireValidLabState } from '../../settings/state.ts'
import { buildSmallLab, listLabProblems } from '../small-lab.ts'
import { withLabValue } from '../with-lab-value.ts'
import { loadTestLab } from '../lab-folder.ts'

const example = await loadTestLab('example')
const withPort = (port: string): Lab => withLabValue(example, ['hosts', 'pve1', 'addresses', 'public', 'port'], port)
const found = (lab: Lab) => interfaces.problems(lab).map(({ rule, severity }) => `${severity} ${rule}`)

test('a virtual port that nothing creates gets a warning that says how to create it', () => {
  for (const port of ['bond0', 'bond0.20', 'vlan100', 'wg0'])
    assert.equal(found(withPort(port)), ['warning port-not-made'])
  for (const port of ['eno1', 'enp3s0f1', 'eno1.100']) assert.equal(found(withPort(port)), [])
  assert.match(interfaces.problems(withPort('wg0'))[0]?.help ?? '', /interfaces\.d\/wg0 .*ip link add/)
  assert.match(interfaces.problems(withPort('bond0'))[0]?.help ?? '', 'bond: { ports: [eno1, eno2] }')
})

test('a bond with declared ports gets no warning, nor does a VLAN on it', () => {
  const bond = { ports: ['eno1', 'eno2'], mode: 'active-backup' }
  for (const port of ['bond0', 'bond0.20'])
    assert.equal(found(withLabValue(withPort(port), ['hosts', 'pve1', 'addresses', 'public', 'bond'], bond)), [])
})

test('there is no warning if a custom file for the host or its group creates the port', () => {
  const text = 'iface bond0 inet manual\n\tbond-slaves eno1 eno2\n'
  const having = (path: string) => ({ ...withPort('bond0'), files: { ...example.files, [path]: text } })
  assert.equal(found(having('pve1/etc/network/interfaces.d/bond0')), [])
  assert.equal(found(having('nodes/etc/network/interfaces.d/bonds')), [])
  assert.equal(found(having('pve2/etc/network/interfaces.d/bond0')), ['warning port-not-made'])
})

const withService = (keys: string, ...patches: readonly string[]) =>
  buildSmallLab(`services/interfaces.yaml: { hosts: [nodes], ${keys} }`, ...patches)
const onEachNode = (stanzas: string) => `options: { ${[1, 2, 3].map((id) => `n${id}: { ${stanzas} }`).join(', ')} }`

test('the plan says if a bridge from the options becomes VLAN-aware', () => {
  const load = (keys: string) =>
    requireValidLabState(withService(`${onEachNode('vmbr1: [bridge-ports eno2]')}, ${keys}`)).lab
  assert.match(JSON.stringify(interfaces.effects?.(load(''), load('vlanAware: [vmbr1]'))), 'in use on vmbr1 stop')
})

test('an MTU under the options counts for the VLANs on that bridge', () => {
  const jumbo = 'networks.yaml: { san: { carrier: physical, bridge: vmbr0, vlan: 9, mtu: 9000 } }'
  const listRules = (mtu: number) =>
    listLabProblems(withService(onEachNode(`vmbr0: [mtu ${mtu}], eno1: [mtu ${mtu}]`), jumbo)).map(({ rule }) => rule)
  assert.equal([listRules(9000), listRules(4000)], [[], ['mtu-too-large']])
})

test('a VLAN with a larger MTU than its port only warns if that MTU is not known', () => {
  const jumbo = [
    'networks.yaml: { san: { carrier: physical, mtu: 9000, subnets: [10.9.9.0/24] } }',
    'nodes/n1.yaml: { addresses: { san: { address: 10.9.9.1, port: eno1.9 } } }',
  ]
  const findSeverity = (...more: readonly string[]) =>
    listLabProblems(buildSmallLab(...jumbo, ...more)).find(({ rule }) => rule === 'mtu-too-large')?.severity
  assert.equal([findSeverity(), findSeverity('networks.yaml: { lan: { mtu: 1500 } }')], ['warning', 'error'])
})

test('usual stanzas under the options get no warning', () => {
  for (const stanzas of [
    'bond1: [bond-slaves eno2 eno3], vmbr1: [bridge-ports bond1.40], vmbr2: [bridge-ports bond1.50]',
    'vmbr1: [bridge-ports none], vmbr2: [bridge-ports none], vmbr1.5: [address 10.5.0.1/24]',
    'vmbr1: [ovs_type OVSBridge, ovs_ports bond1 vlan7], bond1: [ovs_type OVSBond], vlan7: [ovs_type OVSIntPort]',
    'vmbr0.8: [], vmbr8: [bridge_ports vmbr0.8], vlan9: [vlan-raw-device vmbr0]',
    'eno2: [mtu 9000], eno2.6: [mtu 9000], eno3: []',
  ])
    assert.equal(listLabProblems(withService(onEachNode(stanzas))), [], stanzas)
})

/** Switching between DHCP and a static address is allowed only if ifupdown2 stops the DHCP client. */
const attachment = ['hosts', 'pve1', 'addresses', 'public']
const both = example.hosts['pve1']!.addresses['public']!
const fixed = withLabValue(example, [...attachment, 'addresses'], [{ ...both.addresses[0]! }])
const leased = withLabValue(fixed, [...attachment, 'byDhcp'], true)
const way = (before: typeof example, after: typeof example) =>
  interfaces.transition(interfaces.settings(before), interfaces.settings(after)).kind

test('switching between DHCP and a static address is refused only if another address is added or removed with it', () => {
  assert.equal(both.addresses.length, 2)
  assert.equal([way(fixed, leased), way(leased, fixed), way(fixed, example)], ['rolling', 'rolling', 'rolling'])
  assert.equal([way(example, leased), way(leased, example)], ['refuse', 'refuse'])
})

const [part] = interfaces.parts('pve1', { links: [], networks: [] })
const unwanted = part?.check?.flatMap(({ stderrNot }) => stderrNot ?? []) ?? []

/** Whether this output of ifupdown2's check counts as an error. Matches it as the deployer does (probe.ts). */
const counts = (said: string) => unwanted.some((pattern) => new RegExp(pattern, 'mi').test(said))

test('a transient socket error of ifupdown2 is ignored, but does not hide a syntax error', () => {
  const hiccup = 'error: recv() error: [Errno 22] Invalid argument'
  assert.is(counts(hiccup), false)
  assert.is(counts(`${hiccup}\nerror: /etc/network/interfaces: line4: iface eno1: invalid syntax`), true)
})

test('of the values that are out of range, only a forward delay of 0 is tolerated', () => {
  const warning = (option: string, value: number) =>
    `warning: vmbr7: ${option}: value of out range "${value}": valid attribute range: 2-255`
  assert.is(counts(warning('bridge-fd', 0)), false)
  for (const other of [warning('bridge-fd', 1), warning('bridge-fd', 300), warning('bridge-hello', 0)])
    assert.is(counts(`${other}\n${warning('bridge-fd', 0)}`), true, other)
})

test.run()
