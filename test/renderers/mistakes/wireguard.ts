import { addVpn, patchNode, patchService } from '../small-lab-patches.ts'
import { example, remote, tunnel } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { dhcp, guest, iot, iotPort, k3s, k3sWithAgent, network, node, reserved, separateSites } from './patches.ts'

const wireguard = (keys: string) => patchService('wireguard', keys)
const remoteAccess = (keys: string) => wireguard(`remoteAccess: { ${keys} }`)
const endpoints = remoteAccess('endpoints: { n1: a.example.org, n2: b.example.org, n3: c.example.org }')
const peer = (reach: string) => wireguard(`peers: { phone: { publicKey: ${'E'.repeat(43)}=, reach: [${reach}] } }`)
const laptop = `{ publicKey: ${'A'.repeat(42)}E=, reach: [nodes] }`
const ipv6 = [
  "networks.yaml: { lan: { subnets: [10.9.0.0/24, 'fd09::/64'] } }",
  ...[1, 2, 3].map((id) => `nodes/n${id}.yaml: { addresses: { lan: { address: 'fd09::${id}' } } }`),
]

export const wireguardMistakes: readonly Mistake[] = [
  ['error corosync-vpn', [example, peer('cluster')], /corosync's VPN/],
  [
    'error endpoint-taken',
    [tunnel, peer('nodes'), remoteAccess('endpoints: { n1: a.example, n2: a.example }')],
    /same endpoint as n1/,
  ],
  ['error key-taken', [remote, wireguard(`peers: { phone: ${laptop} }`)], /same key as laptop/],
  [
    'warning mtu-too-large',
    [...addVpn('wireguard'), network('lan', 'mtu: 1450')],
    'mtu: 1390',
    network('vpn', 'mtu: 1390'),
  ],
  [
    'warning mtu-too-large',
    [...addVpn('wireguard'), ...ipv6, network('lan', 'mtu: 1492')],
    'mtu: 1412',
    network('vpn', 'mtu: 1412'),
  ],
  ['error name-of-a-detour', [tunnel, network('public', 'bridge: fast-2')], /fast-2 .* through n2/],
  [
    'warning name-of-a-detour',
    [...addVpn('wireguard'), wireguard('networks: { vpn: { detours: true } }'), iot('bridge: vpn-9'), iotPort('eno2')],
    'for example vpn9',
    iot('bridge: vpn9'),
  ],
  ['error no-detours', [tunnel, node('n2', 'id: 33')], /32 or less/],
  [
    'error no-detours',
    [...addVpn('wireguard'), network('vpn', 'mtu: 1200'), wireguard('networks: { vpn: { detours: true } }')],
    'remove "detours"',
    wireguard('networks: { vpn: { detours: null } }'),
  ],
  ['warning no-peers', [tunnel, wireguard('remoteAccess: {}')], /has no effect/],
  [
    'warning no-peers',
    [...addVpn('wireguard'), endpoints],
    'remove this key',
    wireguard('remoteAccess: null'),
    peer('lan'),
  ],
  ['warning no-peers', [wireguard('over: lan')], 'delete this file', 'services/wireguard.yaml: null'],
  [
    'warning nodes-apart',
    [
      ...separateSites,
      patchNode(3, 'addresses: { wan: { port: eno2, address: 203.0.113.3/24 } }'),
      ...addVpn('wireguard'),
      wireguard('over: wan'),
    ],
    'public address',
    patchNode(1, 'addresses: { wan: { address: 198.51.100.1/24 } }'),
  ],
  [
    'error not-an-endpoint',
    [remote, remoteAccess('endpoints: { home: vpn.example.com:70000 }')],
    /not a valid endpoint/,
  ],
  ['error outside-subnet', [remote, wireguard('peers: { laptop: { address: 10.9.0.2 } }')], /not available to peers/],
  ['warning private-endpoint', [remote, remoteAccess('endpoints: { home: null }')], /private address 192.168.7.11/],
  [
    'warning private-endpoint',
    ['nodes/n2.yaml: null', 'nodes/n3.yaml: null', peer('lan')],
    'ADDRESS:PORT',
    wireguard("remoteAccess: { endpoints: { n1: '198.51.100.1:51820' } }"),
  ],
  ['error routed-only', [tunnel, network('fast', 'bridge: vmbr2')], /cannot have a bridge/],
  [
    'error routed-only',
    [...addVpn('wireguard'), network('vpn', 'bridge: vmbr1')],
    'remove "bridge"',
    network('vpn', 'bridge: null'),
  ],
  ['error subnets-overlap', [remote, remoteAccess('subnet: 192.168.0.0/16')], /overlaps 192.168.7.0\/24/],
  [
    'warning subnets-overlap',
    [k3sWithAgent, k3s('pods: 10.60.0.0/16'), peer('lan'), endpoints, remoteAccess('subnet: 10.60.9.0/24')],
    'subnet: SUBNET',
    remoteAccess('subnet: 10.42.0.0/24'),
  ],
  [
    'error target-is-two',
    [remote, guest('wiki', 'tags: [lan]'), wireguard('peers: { laptop: { reach: [lan] } }')],
    /ambiguous/,
  ],
  [
    'warning target-without-address',
    [remote, wireguard('peers: { laptop: { reach: [10.213.0.9] } }')],
    /no address that peers can reach/,
  ],
  ['warning target-without-address', [endpoints, dhcp(), peer('all')], 'address: ADDRESS', reserved, peer('lan')],
  ['error unknown-target', [remote, wireguard('peers: { laptop: { reach: [wikki] } }')], /"wikki" is not/],
]
