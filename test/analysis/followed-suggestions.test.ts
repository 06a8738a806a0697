/** Follows each suggestion of `failures`: the lab passes `check`, the finding ends, and no failure gets worse. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { analyzeFailureScenarios } from '../../scripts/lib/analysis/analyze-failures.ts'
import { failureScenarioDisplayName } from '../../scripts/lib/analysis/failure-scenario.ts'
import { requireValidLabState } from '../settings/state.ts'
import { buildSmallLab, listLabProblems } from '../renderers/small-lab.ts'
import {
  addGuest,
  addNode,
  addSecondNetwork,
  addVpn,
  patchNode,
  patchService,
  patchWebGuest,
} from '../renderers/small-lab-patches.ts'

const proxmox = (keys: string) => patchService('proxmox', keys)
const corosync = (keys: string) => patchService('corosync', keys)
const cluster = corosync('cluster: small, links: [lan]')
const twoNodes = [cluster, 'nodes/n3.yaml: null']
const oneNode = [...twoNodes, 'nodes/n2.yaml: null']
const debian = ['lab.yaml: { platform: debian }', 'services/proxmox.yaml: null']
const device = corosync('device: { host: 10.9.0.9, network: lan }')
const twoLinks = [cluster, ...addSecondNetwork(), corosync('links: [lan, back]')]
const memory = [1, 2, 3].map((id) => patchNode(id, 'memory: 16GiB')).concat(patchWebGuest('memory: 4GiB'))
const nas = (keys = '') =>
  proxmox(`storage: { nas: { nfs: { server: 10.9.0.9, export: /b }, content: [images, rootdir], ${keys} } }`)
const zfs = proxmox('storage: { tank: { zfspool: tank, content: [images, rootdir] } }')
const resource = (keys: string, guest = 'web') => proxmox(`ha: { resources: { ${guest}: { ${keys} } } }`)
const ha = [...twoLinks, ...memory, nas(), resource('storage: nas')]
const placement = (nodes: string, only = true) =>
  proxmox(`ha: { placement: { home: { guests: [web], nodes: { ${nodes} }, only: ${only} } } }`)
const apart = [
  addGuest('db', 1, 'n2', 'memory: 1GiB'),
  resource('storage: nas', 'db'),
  proxmox('antiAffinity: { pair: [web, db] }'),
]
const together = proxmox('antiAffinity: null')
const secondGuest = [addGuest('web2', 2, 'n2', 'work: web'), patchWebGuest('work: web')]
const etcd = (hosts: string) =>
  patchService('etcd', `cluster: small, network: lan, clients: anybody, hosts: [${hosts}]`)
const k3s = (keys: string) => patchService('k3s', `network: lan, ${keys}`)
const group = (guests: string, minimum: number) =>
  patchService('groups', `db: { guests: [${guests}], minimum: ${minimum}, probe: { port: 80 } }`)
const servers = (keys: string) =>
  patchService('haproxy', `backends: { app: { network: lan, port: 3000, servers: { ${keys} } } }`)
const proxy = patchService(
  'haproxy',
  'hosts: [nodes], frontends: { www: { backend: app, listen: [{ network: lan, port: 80 }] } }',
)
const ceph = (keys: string) => patchService('ceph', keys)
const cephCluster = ceph('network: lan, monitors: [nodes], osds: [nodes]')
const create = (keys: string) => patchWebGuest(`create: { ${keys} }`)
const createVm = (keys: string) => patchWebGuest(`type: vm, create: { existing: true, ${keys} }`)
const detours = (carrier: string) => patchService(carrier, 'networks: { vpn: { detours: true } }')
const rented = [
  'guests/web.yaml: null',
  'networks.yaml: { lan: { subnets: null, bridge: null } }',
  ...[1, 2, 3].map((id) => patchNode(id, `addresses: { lan: { address: 198.51.100.${id}/24 } }`)),
]
const threeMembers = 'at least three members with one vote each'

/** `failure` and `message` select the finding. Each fix ends it by itself. */
type Row = readonly [
  failure: string,
  message: string,
  lab: readonly string[],
  help: string | RegExp,
  ...fixes: (readonly string[])[],
]

const rows: readonly Row[] = [
  [
    'n1',
    'the only node',
    oneNode,
    'add two nodes, or one node and a quorum device',
    [addNode(2), addNode(3)],
    [addNode(2), device],
  ],
  ['n1', 'corosync loses', twoNodes, /twoNode: true .* quorum device/, [corosync('twoNode: true')], [device]],
  ['n1', 'corosync loses', [...twoNodes, ...debian], 'twoNode: true', [corosync('twoNode: true')], [device]],
  ...['n1: 2', 'n1: 2, n2: 2'].map((votes): Row => [
    'n1',
    'corosync loses',
    [...twoNodes, corosync(`votes: { ${votes} }`)],
    threeMembers,
    [corosync('votes: null'), addNode(3)],
  ]),
  ['n1', 'corosync loses', [cluster, corosync('votes: { n1: 3 }')], threeMembers, [corosync('votes: null')]],
  [
    'n1',
    'corosync loses',
    [...twoNodes, device, corosync('votes: { n1: 3 }, device: { algorithm: lms, votes: 1 }')],
    threeMembers,
    [corosync('votes: null')],
  ],
  ['n1', 'etcd loses', [etcd('n1')], threeMembers, [etcd('nodes')]],
  ['n1', 'etcd loses', [etcd('n1, n2')], threeMembers, [etcd('nodes')]],
  ['n1', 'k3s.server loses', [k3s('servers: [n1]')], threeMembers, [k3s('servers: [nodes]')]],
  [
    'n2',
    'provides k3s.agent',
    [k3s('servers: [n1], agents: [n2], agentToken: true')],
    'give k3s.agent a second host',
    [k3s('agents: [n2, n3]')],
  ],
  [
    'web',
    'provides slapd',
    [patchService('slapd', 'hosts: [web], network: lan, base: dc=small')],
    'give slapd a second host',
    [patchService('slapd', 'hosts: [web, n2]')],
  ],
  ['web', 'provides haproxy.app', [proxy, servers('web: {}')], 'give haproxy.app a second host', [servers('n2: {}')]],
  [
    'web',
    'provides guests.web',
    [patchWebGuest('work: web')],
    'second guest on another node, with  work: web',
    secondGuest,
  ],
  ['n1', 'on the same node', [...secondGuest, addGuest('web2', 2, 'n1')], 'move web2 to another node', secondGuest],
  [
    'n1',
    'needs all of its 2 hosts',
    [addGuest('a', 1, 'n1'), group('web, a', 2)],
    'add a host to groups.db, and put all its hosts on different nodes',
    [addGuest('a', 1, 'n2'), addGuest('b', 2, 'n3'), group('web, a, b', 2)],
  ],
  [
    'n1',
    'on the same node',
    [addGuest('a', 1, 'n1'), addGuest('b', 2, 'n1'), group('web, a, b', 2)],
    'on different nodes',
    [addGuest('a', 1, 'n2'), addGuest('b', 2, 'n3')],
  ],
  [
    'n1',
    'too few hosts',
    [addGuest('a', 1, 'n1'), addGuest('b', 2, 'n2'), group('web, a, b', 2)],
    'add hosts that do not depend on n1',
    [addGuest('c', 3, 'n3'), group('web, a, b, c', 2)],
  ],
  [
    'n1',
    'web runs only',
    [...twoLinks, ...memory, zfs, create('storage: tank')],
    'survives: { node: 15m }',
    [patchWebGuest('survives: { node: 15m }')],
    secondGuest,
  ],
  [
    'n1',
    'web runs only',
    [...twoNodes, ...addSecondNetwork([1, 2]), corosync('links: [lan, back]'), device, zfs],
    'survives: { node: 15m }',
    [patchWebGuest('survives: { node: 15m }')],
    secondGuest,
  ],
  // In these labs, "survives" would be an error, would not help, or would start the guest twice.
  ...[
    [],
    twoNodes,
    [...twoNodes, corosync('twoNode: true')],
    [cluster, ...debian],
    [cluster, ...addSecondNetwork([1]), patchWebGuest('addresses: { back: 10.9.5.20 }')],
    [cluster, create('devices: { /dev/ttyUSB0: {} }')],
  ].map((lab): Row => ['n1', 'web runs only', lab, /^set up a second guest/, secondGuest]),
  ['web', 'can fail by itself', ha, /^set up a second guest/, secondGuest],
  ['the "lan" network', 'corosync depends', [cluster, 'guests/web.yaml: null'], '"links"', twoLinks],
  [
    'the "lan" network',
    'corosync depends',
    [...twoNodes, device, 'guests/web.yaml: null'],
    '"links"',
    [...addSecondNetwork([1, 2]), corosync('links: [lan, back]')],
  ],
  ['n1', 'ceph.monitors', [cephCluster, ceph('monitors: [n1]')], 'on three nodes', [cephCluster]],
  [
    'n1',
    'ceph.data',
    [cephCluster, ceph('osds: [n1, n2], size: 2, minSize: 2')],
    '3 nodes with pools of size 3',
    [cephCluster, ceph('size: 3')],
  ],
  ['n1', 'ceph.data', [cephCluster, ceph('minSize: 3')], '4 nodes with pools of size 4', [addNode(4), ceph('size: 4')]],
  ['n1', 'ceph.managers', [cephCluster, ceph('managers: [n1]')], 'another node', [ceph('managers: [n1, n2]')]],
  ['n1', 'ceph.mds', [cephCluster, ceph('metadataServers: [n1]')], 'another node', [ceph('metadataServers: [n1, n2]')]],
  ['n1', 'which storage', [...ha, resource('storage: null')], 'storage: NAME', [resource('storage: nas')]],
  [
    'n1',
    'which storage',
    [...ha, resource('storage: null'), create('storage: nas'), proxmox('storage: null')],
    'describe it under "storage"',
    [nas()],
  ],
  [
    'n1',
    'no access',
    [...ha, zfs, resource('storage: tank')],
    'shared storage that n2 can use',
    [resource('storage: nas')],
  ],
  ['n1', 'no access', [...ha, nas('nodes: [n1, n3]')], 'shared storage that n2 can use', [nas('nodes: [n1, n2, n3]')]],
  ['n1', 'no other node', [...ha, placement('n1: 1')], 'add another node to its placement', [placement('n2: 1')]],
  [
    'n1',
    'no other node',
    [...ha, ...apart, placement('n1: 1')],
    'add another node to its placement',
    [placement('n3: 1')],
  ],
  [
    'n1',
    'kept apart',
    [...ha, ...apart, placement('n1: 1, n2: 1')],
    'highest priority',
    [placement('n3: 1')],
    [together],
  ],
  [
    'n1',
    'kept apart',
    [...ha, ...apart, 'nodes/n3.yaml: null', device],
    /^add a node, or/,
    [addNode(3), ...addSecondNetwork(), corosync('device: null'), ...memory],
    [together],
  ],
  [
    'n1',
    'not connected',
    [
      ...ha,
      'networks.yaml: { dmz: { carrier: physical, bridge: vmbr2, subnets: [10.9.6.0/24] } }',
      patchNode(1, 'addresses: { dmz: { port: eno3, address: 10.9.6.1 } }'),
      patchWebGuest('addresses: { dmz: 10.9.6.20 }'),
    ],
    'give n2 an address in "dmz"',
    [patchNode(2, 'addresses: { dmz: { port: eno3, address: 10.9.6.2 } }')],
  ],
  ['n1', 'how much memory n2', [...ha, patchNode(2, 'memory: null')], 'memory: 64GiB', [patchNode(2, 'memory: 64GiB')]],
  [
    'n1',
    'how much memory web',
    [...ha, patchWebGuest('memory: null')],
    'memory: 4GiB',
    [patchWebGuest('memory: 4GiB')],
  ],
  [
    'n1',
    'needs 4',
    [...ha, patchNode(2, 'memory: 4GiB')],
    'more memory',
    [patchNode(2, 'memory: 8GiB')],
    [placement('n1: 2, n3: 1')],
  ],
  [
    'n1',
    'the device',
    [...ha, create('devices: { /dev/ttyUSB0: {} }')],
    'remove the device',
    [create('devices: null')],
  ],
  [
    'n1',
    'bind mount',
    [...ha, create('bindMounts: { /data: { source: /srv/data } }')],
    'shared: true',
    [create('bindMounts: { /data: { shared: true } }')],
  ],
  [
    'n1',
    'the disk',
    [...ha, createVm('nodeDisks: { scsi1: { device: /dev/disk/by-id/ata-a } }')],
    'a disk on a storage',
    [createVm('nodeDisks: null, disks: { scsi1: { disk: 8GiB, storage: nas } }')],
  ],
  [
    'n1',
    'PCI device 01',
    [...ha, createVm("pci: [{ address: '01:00.0' }]")],
    'resource mapping',
    [createVm('pci: [{ mapping: gpu }]'), placement('n1: 1, n2: 1')],
  ],
  ['n1', 'mapped PCI', [...ha, createVm('pci: [{ mapping: gpu }]')], 'only: true', [placement('n1: 1, n2: 1')]],
  ...['tinc', 'wireguard'].flatMap((carrier): Row[] => [
    [
      'the link n1-n2',
      'cannot reroute',
      [cluster, ...addVpn(carrier), corosync('links: [vpn]')],
      /^set {2}detours: true/,
      [detours(carrier)],
    ],
    [
      'the link n1-n2',
      'cannot reroute',
      [...addVpn(carrier, [1, 2]), etcd('n1, n2'), patchService('etcd', 'network: vpn')],
      'add a third node',
      [...addVpn(carrier), detours(carrier)],
    ],
    [
      'the link n1-n2',
      'cannot reroute',
      [cluster, ...rented],
      'through a VPN',
      [...addVpn(carrier), detours(carrier), corosync('links: [lan, vpn]')],
    ],
  ]),
]

function analyze(patches: readonly string[]) {
  const values = buildSmallLab(...patches)
  const { lab, rendering } = requireValidLabState(values)
  const impacts = analyzeFailureScenarios(lab, rendering, renderers, ['node', 'guest', 'carrier', 'network', 'line'])
  return {
    rules: listLabProblems(values).map(({ rule }) => rule),
    failures: impacts.map((impact) => ({
      name: failureScenarioDisplayName(impact),
      kind: impact.kind,
      isOutage: impact.outcome === 'outage',
      findings: [...impact.fixes, ...impact.restarts.flatMap(({ fix }) => fix ?? [])],
    })),
  }
}

for (const [index, [failure, message, lab, help, ...fixes]] of rows.entries()) {
  test(`${index}: if ${failure} fails, following ${String(help)} resolves "${message}"`, () => {
    const select = ({ failures }: ReturnType<typeof analyze>) =>
      failures
        .flatMap(({ name, findings }) => (name === failure ? findings : []))
        .filter((finding) => finding.message.includes(message))
    const before = analyze(lab)
    assert.match(select(before)[0]?.help ?? `not found in ${JSON.stringify(before)}`, help)
    for (const fix of fixes) {
      const after = analyze([...lab, ...fix])
      assert.equal(select(after), [], fix.join('\n'))
      assert.equal(
        after.rules.filter((rule) => !before.rules.includes(rule)),
        [],
        fix.join('\n'),
      )
      const harmless = before.failures.filter(({ isOutage }) => !isOutage).map(({ name }) => name)
      const worse = after.failures.filter(({ name, isOutage }) => isOutage && harmless.includes(name))
      assert.equal(worse, [], fix.join('\n'))
    }
  })
}

test('a lab with one node gets one suggestion for the failure of that node', () => {
  const [failure] = analyze(oneNode).failures.filter(({ kind }) => kind === 'node')
  assert.is(failure?.findings.length, 1)
})

test.run()
