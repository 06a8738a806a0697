import { addVpn, patchService } from '../small-lab-patches.ts'
import { example, pair } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { cluster, labKeys, listen, mtu, network, node, proxy, tincVpn, vpn, vpnPort } from './patches.ts'

const publicAddress = (name: string, address: string) =>
  node(name, `addresses: { public: { address: ${address}, gateway: null } }`)
const tinc = (keys: string) => patchService('tinc', keys)
const tincKeys = (keys: string) => tinc(`networks: { vpn: { ${keys} } }`)

export const tincMistakes: readonly Mistake[] = [
  [
    'warning nodes-apart',
    [example, publicAddress('pve3', '192.168.1.13/24'), publicAddress('pve2', '192.168.2.12/24')],
    /cannot connect directly/,
  ],
  ['error unknown-network', [example, tinc('networks: { clutser: { port: 700 } }')], /no network "clutser"/],
  [
    'error vpn-on-a-guest',
    [example, tinc('networks: { services: { keys: { dns1: on-host } } }')],
    /tinc runs on nodes only/,
  ],
  ['error not-a-vpn', [example, tinc('networks: { public: { port: 700 } }')], /is physical, not tinc/],
  [
    'error not-a-vpn',
    [...tincVpn, tinc('networks: { lan: { port: 7001 } }')],
    'remove "lan" here',
    tinc('networks: { lan: null }'),
  ],
  ['error vpn-over-vpn', [example, tinc('over: services')], /is itself a tinc VPN/],
  ['error port-taken', [example, tinc('networks: { services: { port: 655 } }')], /"cluster" already uses port 655/],
  [
    'error key-of-nobody',
    [example, tinc('networks: { cluster: { keys: { dns: on-host } } }')],
    /"dns" is not a node with an address in/,
  ],
  [
    'error unknown-tinc-option',
    [example, tinc('networks: { cluster: { options: { PingIntervall: 5 } } }')],
    /"PingIntervall" is not a tinc\.conf variable/,
  ],
  ['error bridged-router', [example, tinc('networks: { services: { mode: router } }')], /bridge vmbr1/],
  [
    'error bridged-router',
    [...addVpn('tinc'), tincKeys('mode: router'), 'networks.yaml: { vpn: { bridge: vmbr1 } }'],
    'mode: switch',
    tincKeys('mode: switch'),
    'networks.yaml: { vpn: { bridge: null } }',
  ],
  [
    'warning port-untold',
    [example, tinc('networks: { cluster: { port: 700, additions: false, options: { Port: 700 } } }')],
    /pve1 listens on port 700/,
  ],
  [
    'warning port-untold',
    [...addVpn('tinc', [1]), tincKeys('additions: false, options: { Port: 7000 }')],
    'remove "Port"',
    tincKeys('options: null'),
  ],
  [
    'warning detours-unsaid',
    [example, tinc('networks: { cluster: { additions: false, detours: true } }')],
    /"detours" has no effect in the VPN "cluster"/,
  ],
  [
    'warning detours-unsaid',
    [...addVpn('tinc'), tincKeys('detours: true, additions: false')],
    'remove "detours"',
    tincKeys('detours: null, options: { IndirectData: "yes", PingInterval: 2, PingTimeout: 2 }'),
  ],
  ['warning no-detour', [pair, tinc('networks: { mesh: { detours: true } }')], /no third node/],
  [
    'warning no-detour',
    [...addVpn('tinc', [1, 2]), tincKeys('detours: true')],
    'remove "detours"',
    tincKeys('detours: null'),
  ],
  [
    'error unknown-tinc-option',
    [example, tinc('networks: { cluster: { options: { ConectTo: x } } }')],
    /"ConectTo" .* silently ignore/,
  ],
  [
    'error tinc-option-reserved',
    [example, tinc('networks: { cluster: { options: { Mode: hub } } }')],
    /"Mode" cannot be set/,
  ],
  [
    'error no-way-to-peer',
    [example, labKeys('management: { network: services }'), node('pve2', 'addresses: { public: null }')],
    /pve2.*no address in "public"/,
  ],
  ['error network-not-carried', [example, tinc('networks: { services: null }')], /"services" is tinc, but/],
  ['warning mtu-too-large', [example, network('cluster', 'mtu: 9000')], /too large for "public"/],
  ['warning mtu-too-large', [...vpn('tinc'), mtu('lan', 1450)], 'mtu: 1450', mtu('vpn', 1450)],
  ['warning port-in-use', [...proxy, ...vpn('tinc', 80)], 'another port', listen('port: 81')],
  ...['tinc', 'wireguard'].map((name): Mistake => [
    'warning port-in-use',
    [cluster, ...vpn(name, 5405)],
    'another port',
    vpnPort(name, 7000),
  ]),
]
