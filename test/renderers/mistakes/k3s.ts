import { patchWebGuest } from '../small-lab-patches.ts'
import { trinity } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { guest, k3s, network, node } from './patches.ts'

const k3sCluster = k3s('network: lan, servers: [n1]')
const k3sInMesh = [
  network('mesh', 'carrier: physical, subnets: [10.15.0.0/24]'),
  ...[1, 2, 3].map((id) => node(`n${id}`, `addresses: { mesh: { port: en5, address: 10.15.0.${id}/32 } }`)),
  k3s('network: mesh, servers: [nodes]'),
]

export const k3sMistakes: readonly Mistake[] = [
  ['warning even-servers', [trinity, k3s('servers: [k1, k2]')], /servers \(2\), .* only 0/],
  [
    'warning even-servers',
    [k3sCluster, k3s('servers: [n1, n2]')],
    'into an agent',
    k3s('servers: [nodes]'),
    k3s('servers: [n1], agents: [n2], agentToken: true'),
  ],
  ['error k3s-agents-have-server-token', [trinity, k3s('agentToken: null')], /agents get the server token/],
  ['error k3s-agents-have-server-token', [trinity, k3s('agentToken: null')], 'secrets generate k3s.agent-token'],
  [
    'error k3s-agents-have-server-token',
    [k3sCluster, k3s('agents: [n2]')],
    'agentToken: true',
    k3s('agentToken: true'),
    k3s('agentToken: false'),
  ],
  [
    'warning k3s-datastore-unprotected',
    [k3sCluster, k3s("datastore: ['https://10.9.0.8:2379', 'http://10.9.0.9:2379']")],
    'remove "datastore"',
    k3s('datastore: null'),
    k3s("datastore: ['http://127.0.0.1:2379']"),
  ],
  [
    'warning k3s-in-container',
    [k3sCluster, k3s('servers: [web]'), patchWebGuest('create: {}')],
    'type: vm  with an "image"',
    patchWebGuest('type: vm, create: { image: local:import/debian.qcow2 }'),
  ],
  ['error k3s-pods-in-other-network', k3sInMesh, 'podInterface', k3s('podInterface: eno1'), k3s('network: lan')],
  ['error k3s-range', [trinity, k3s('pods: 10.420.0.0/16')], /10\.420\.0\.0\/16 is not a valid address range/],
  ['error k3s-range-taken', [trinity, k3s('pods: 10.0.0.0/8')], /overlaps network "apps"/],
  ['error k3s-range-taken', [trinity, k3s('services: 10.42.128.0/20')], /overlaps the range for pods/],
  [
    'error k3s-without-address',
    [trinity, guest('k2', 'addresses: { apps: null, lan: 192.0.2.22 }')],
    /k2 .* no IPv4 address/,
  ],
  ['error server-and-agent', [trinity, k3s('agents: [k1]')], /k1 is already a server/],
  ['error server-and-agent', [k3sCluster, k3s('agents: [n1, n2], agentToken: true')], 'remove n1', k3s('agents: [n2]')],
  ['error servers-on-one-node', [trinity, guest('k2', 'node: s1')], /node s1 fails, two servers are lost: k1 and k2/],
  ['error unknown-host', [trinity, k3s('servers: [control, k9]')], /no host and no group "k9"/],
  ['error unknown-host', [trinity, k3s('agents: [w9]')], /no host and no group "w9"/],
  ['error unknown-network', [trinity, k3s('network: aps')], /no network "aps"/],
  ['error unknown-virtual-address', [trinity, k3s('api: apy')], /no virtual IP "apy"/],
]
