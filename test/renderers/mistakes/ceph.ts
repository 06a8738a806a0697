import { addNode, addSecondNetwork } from '../small-lab-patches.ts'
import { everyday } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { ceph, cephCluster, cluster, corosync, guest, network } from './patches.ts'

const withCeph = [everyday, cephCluster]

export const cephMistakes: readonly Mistake[] = [
  ['error ceph-daemon-on-guest', [...withCeph, ceph('osds: [all]')], /docker is a guest/],
  ['error ceph-min-size-above-size', [...withCeph, ceph('size: 1')], /minSize \(2\) is larger/],
  ['warning ceph-needs-every-node', [...withCeph, ceph('monitors: [pve1, pve2]')], /pve1 or pve2 fails.*both monitors/],
  ['warning ceph-needs-every-node', [...withCeph, ceph('osds: [pve1, pve2]')], /need 2 replicas/],
  ['warning ceph-needs-every-node', [...withCeph, ceph('size: 2')], /size and minSize are both 2/],
  ['warning ceph-needs-every-node', [cephCluster, ceph('monitors: [n1]')], 'three nodes', cephCluster],
  ['warning ceph-needs-every-node', [cephCluster, ceph('osds: [n1, n2]')], 'at least 3 nodes', cephCluster],
  [
    'warning ceph-needs-every-node',
    [cephCluster, ceph('osds: [n1, n2], size: 2, minSize: 2')],
    '--size 3',
    [cephCluster, ceph('size: 3')],
  ],
  ['warning ceph-needs-every-node', [cephCluster, ceph('size: 2, minSize: 2')], '--size 3', ceph('size: 3')],
  ['warning ceph-shares-corosync-link', withCeph, /shares the network "lan"/],
  [
    'warning ceph-shares-corosync-link',
    [cephCluster, cluster],
    'highest priority',
    [...addSecondNetwork(), corosync('links: [lan, { network: back, priority: 20 }]')],
  ],
  [
    'warning ceph-shares-corosync-link',
    [cephCluster, cluster, ...addSecondNetwork(), corosync('links: [lan, back]')],
    'lower priority than "back"',
    corosync('links: [{ network: lan, priority: 10 }, { network: back, priority: 20 }]'),
  ],
  ['warning ceph-single-replica', [...withCeph, ceph('minSize: 1')], /single disk/],
  [
    'warning ceph-single-replica',
    [cephCluster, ceph('size: 2, minSize: 1')],
    'size: 3  and  minSize: 2',
    ceph('size: 3, minSize: 2'),
  ],
  [
    'error client-without-address',
    [
      ...withCeph,
      ceph('clients: [docker]'),
      guest('docker', 'addresses: { lan: { dhcp: true, address: null, gateway: null } }'),
    ],
    /docker has no known/,
  ],
  [
    'error member-without-address',
    [...withCeph, network('back', 'carrier: physical, subnets: [10.9.5.0/24]'), ceph('network: back')],
    /pve2 runs Ceph/,
  ],
  [
    'error member-without-address',
    [
      addNode(4),
      ...addSecondNetwork(),
      ceph('network: lan, clusterNetwork: back, monitors: [n1, n2, n3], osds: [nodes]'),
    ],
    'or remove the node',
    addSecondNetwork([4]),
    ceph('osds: [n1, n2, n3]'),
  ],
  ['error unknown-client', [...withCeph, ceph('clients: [dokcer]')], /"dokcer" is not a host/],
  ['error unknown-host', [...withCeph, ceph('managers: [pve9]')], /no group "pve9"/],
  ['error unknown-network', [...withCeph, ceph('clusterNetwork: lam')], /no network "lam"/],
]
