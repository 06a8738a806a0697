/**
 * Which server may replace a failed node, and what happens to its guests. Both are decided from the facts that the
 * remaining nodes report, before any change.
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { PveNodeClusterFacts, HostFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import {
  parseCorosyncNodeAddresses,
  checkNodeCanBeReplaced,
  type ReplacedNodeMembership,
} from '../../../scripts/lib/proxmox/cluster/check-node-replacement.ts'
import { classifyStrandedGuest, type Recoverability } from '../../../scripts/lib/proxmox/cluster/rescue-guests.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'

const alone: PveNodeClusterFacts = {
  isMounted: true,
  cluster: null,
  nodes: [],
  guests: {},
  confHashAfterJoin: null,
  pvecmStatus: 'none',
}
const inside = (...nodes: readonly string[]): PveNodeClusterFacts => ({ ...alone, cluster: 'K', nodes })
const all = ['pve1', 'pve2', 'pve3']

interface Scenario {
  readonly pve?: Readonly<Record<string, PveNodeClusterFacts | null>>
  readonly name?: string
  readonly online?: readonly string[]
  readonly quorate?: number
  readonly isReplacementRecorded?: boolean
}

/** Evaluates a server as the replacement for the failed node pve2. */
function checkReplacement({
  pve = {},
  name = 'pve2',
  online = ['pve1', 'pve3'],
  quorate = 1,
  isReplacementRecorded = false,
}: Scenario = {}): ReplacedNodeMembership {
  const hosts = { pve1: inside(...all), pve2: alone, pve3: inside(...all), ...pve }
  const facts = new Map(Object.entries(hosts).map(([host, each]) => [host, { host, pve: each } as HostFacts]))
  const nodelist = Object.fromEntries(all.map((node) => [node, { online: online.includes(node) ? 1 : 0 }]))
  const living = (nodename: string) => JSON.stringify({ nodename, cluster: { quorate }, nodelist })
  const members = new Map([
    ['pve1', living('pve1')],
    ['pve2', JSON.stringify({ nodename: name, version: 1 })],
    ['pve3', living('pve3')],
  ])
  return checkNodeCanBeReplaced('pve2', { facts, members, isReplacementRecorded })
}

function refused(scenario: Scenario): string {
  try {
    return `not refused: ${checkReplacement(scenario).state}`
  } catch (error) {
    if (error instanceof FailureError) return `${error.failure.code}: ${error.failure.what}; ${error.failure.next}`
    throw error
  }
}

test('a new server may replace an offline node, whether or not the cluster still lists that node', () => {
  assert.equal(checkReplacement(), { node: 'pve2', onlineNodes: ['pve1', 'pve3'], state: 'taken' })
  const two = inside('pve1', 'pve3')
  assert.is(checkReplacement({ pve: { pve1: two, pve3: two } }).state, 'free')
  assert.is(
    checkReplacement({ pve: { pve2: inside(...all) }, online: all, isReplacementRecorded: true }).state,
    'joined',
  )
})

test('no node is replaced while the others are in different clusters', () => {
  assert.match(refused({ pve: { pve3: { ...inside(...all), cluster: 'L' } } }), 'pve1, pve3 are in different clusters')
})

test('a node that may still be running is not replaced', () => {
  assert.match(refused({ pve: { pve2: inside(...all) }, online: all }), /^node-still-running: pve2 is in the cluster/)
  assert.match(refused({ online: all }), /^node-still-running: .*pve2 .*corosync on pve1, pve3 .*power off/)
})

test('a replacement server that could not join is refused before the cluster is changed', () => {
  assert.match(refused({ pve: { pve2: null } }), /^host-unsupported: .*host name pve2/)
  assert.match(refused({ name: 'debian' }), /^node-identity-mismatch: .*"debian"/)
  assert.match(refused({ pve: { pve2: { ...alone, guests: { pve2: 1 } } } }), /^node-has-guests: .*pve2/)
  assert.match(refused({ pve: { pve2: { ...inside('pve2'), cluster: 'L' } } }), 'is in another cluster')
})

test('a manually forced quorum is not enough to remove a node', () => {
  const alone3 = refused({ pve: { pve3: null }, online: ['pve1'] })
  assert.match(alone3, /^quorum-at-risk: .*2 other nodes, only pve1 /)
  assert.match(alone3, 'at least 2')
  const pair = inside('pve1', 'pve2')
  assert.is(
    checkReplacement({ pve: { pve1: pair, pve3: null }, online: ['pve1'] }).state,
    'taken',
    'in a two-node cluster, the last node is enough',
  )
})

test('no node is removed without quorum', () => {
  assert.match(refused({ quorate: 0 }), /^cluster-not-quorate: pve1, pve3 .*docs\/repair\/lost-node-or-lab\.md/)
  assert.match(refused({ pve: { pve1: alone, pve3: alone } }), 'no other node is in a cluster')
})

test("a node's addresses are read from corosync.conf, in any order of the keys", () => {
  const text =
    'nodelist {\n  node {\n    name: pve1\n    ring0_addr: 10.0.0.1\n  }\n  node {\n    ring1_addr: 2001:db8::2\n    ring0_addr: 10.0.0.2\n    nodeid: 2\n    name: pve2\n  }\n  node {\n    name: pve22\n    ring0_addr: -oProxyCommand=x\n  }\n}\n'
  assert.equal(parseCorosyncNodeAddresses(text, 'pve2'), ['2001:db8::2', '10.0.0.2'])
  assert.equal(parseCorosyncNodeAddresses(text, 'pve22'), [], 'ssh would read it as an option')
  assert.equal(parseCorosyncNodeAddresses(text, 'pve3'), [])
})

const shared = {
  storages:
    'dir: local\n\tpath /var/lib/vz\n\nlvmthin: local-lvm\n\tvgname pve\n\nnfs: nas\n\tserver 10.0.0.9\n\ndir: both\n\tpath /srv\n\tshared 1\n\nzfspool: tank\n\tpool tank\n\n',
  jobs: 'local: 110-0\n\ttarget pve1\n\tremove_job full\n\nlocal: 110-1\n\ttarget pve3\n\tsource pve2\n\nlocal: 1101-0\n\ttarget pve1\n\n',
  resources: 'ct: 150\n\tstate started\n\n',
}
const living = ['pve1', 'pve3']

const fates: readonly (readonly [
  why: string,
  id: string,
  kind: 'lxc' | 'qemu-server',
  definition: string,
  fate: Recoverability,
])[] = [
  ['a local disk', '120', 'lxc', 'rootfs: local-lvm:vm-120-disk-0,size=8G\n', { kind: 'lost', storage: 'local-lvm' }],
  ['a disk on NFS', '121', 'qemu-server', 'scsi0: nas:121/vm-121-disk-0.qcow2,size=8G\n', { kind: 'whole' }],
  [
    'a disk on a directory storage marked as shared',
    '121',
    'lxc',
    'rootfs: both:121/vm-121-disk-0.raw\n',
    { kind: 'whole' },
  ],
  ['a disk on an unknown storage', '122', 'lxc', 'rootfs: gone:vm-122-disk-0\n', { kind: 'lost', storage: 'gone' }],
  [
    'only a local ISO in its CD drive',
    '123',
    'qemu-server',
    'ide2: local:iso/debian.iso,media=cdrom\n',
    { kind: 'whole' },
  ],
  ['a bind mount', '124', 'lxc', 'rootfs: nas:124/a.raw\nmp0: /srv/data,mp=/data\n', { kind: 'lost', storage: null }],
  ['a replica', '110', 'lxc', 'rootfs: tank:subvol-110-disk-0\n', { kind: 'copied', node: 'pve3' }],
  [
    'an unreplicated mount point',
    '110',
    'lxc',
    'rootfs: tank:a\nmp0: tank:b,mp=/b,replicate=0\n',
    { kind: 'lost', storage: 'tank' },
  ],
  ['HA', '150', 'lxc', 'rootfs: local-lvm:vm-150-disk-0\n', { kind: 'managed' }],
  [
    'a local disk only in a snapshot',
    '125',
    'qemu-server',
    'scsi0: nas:a\n\n[before]\nscsi0: local-lvm:b\n',
    { kind: 'whole' },
  ],
]

for (const [why, id, kind, definition, fate] of fates) {
  test(`a dead node's guest with ${why} is classified as "${fate.kind}"`, () => {
    assert.equal(classifyStrandedGuest({ id, kind }, definition, shared, living).recoverability, fate)
  })
}

test("a dead node's guest is named after the hostname or name in its configuration", () => {
  assert.is(
    classifyStrandedGuest({ id: '1', kind: 'lxc' }, 'arch: amd64\nhostname: wiki\n', shared, living).name,
    'wiki',
  )
  assert.is(classifyStrandedGuest({ id: '1', kind: 'qemu-server' }, 'name: db\n', shared, living).name, 'db')
})

test.run()
