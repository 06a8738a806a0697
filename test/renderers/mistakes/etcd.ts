import { patchService } from '../small-lab-patches.ts'
import { trinity } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { guarded, k3sWithAgent, node } from './patches.ts'

const etcd = (keys: string) => patchService('etcd', keys)
const etcdCluster = etcd('cluster: small, network: lan, hosts: [nodes], clients: anybody')

export const etcdMistakes: readonly Mistake[] = [
  ['warning clients-unauthenticated', [trinity, etcd('clients: null')], /anyone who can reach its members in "apps"/],
  [
    'warning clients-unauthenticated',
    [etcdCluster, etcd('clients: null')],
    'clients: members',
    etcdCluster,
    [guarded, etcd('clients: members')],
  ],
  ['error election-too-short', [trinity, etcd('election: 700')], /700 ms, .* heartbeat interval \(150 ms\)/],
  ['warning even-members', [trinity, etcd('hosts: [s1, s2]')], /members \(2\), .* only 0/],
  ['warning even-members', [etcdCluster, etcd('hosts: [n1, n2]')], 'add or remove', etcdCluster, etcd('hosts: [n1]')],
  [
    'error member-without-address',
    [trinity, node('s2', 'addresses: { apps: null }')],
    /s2 .* no IPv4 address in "apps"/,
  ],
  [
    'error members-on-one-node',
    [trinity, etcd('hosts: [s1, s2, k1]')],
    /node s1 fails, two members are lost: k1 and s1/,
  ],
  [
    'acceptable port-in-use',
    [k3sWithAgent, etcd('cluster: small, network: lan, hosts: [n1], clients: anybody')],
    'different hosts',
    etcd('hosts: [n2]'),
  ],
  ['error unknown-host', [trinity, etcd('hosts: [nodes, s9]')], /no host and no group "s9"/],
  ['error unknown-network', [trinity, etcd('network: aps')], /no network "aps"/],
]
