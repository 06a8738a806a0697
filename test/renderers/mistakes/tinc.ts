import { addVpn, patchService } from '../small-lab-patches.ts'
import { example, pair } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { cluster, labKeys, listen, network, node, proxy } from './patches.ts'

const publicAddress = (name: string, address: string) =>
  node(name, `addresses: { public: { address: ${address}, gateway: null } }`)
const tinc = (keys: string) => patchService('tinc', keys)
const clusterVpn = (keys: string) => tinc(`networks: { cluster: { ${keys} } }`)
const servicesVpn = (keys: string) => tinc(`networks: { services: { ${keys} } }`)
const vpnPort = (carrier: string, port: number) => patchService(carrier, `networks: { vpn: { port: ${port} } }`)
const vpn = (keys: string) => tinc(`networks: { vpn: { ${keys} } }`)

export const tincMistakes: readonly Mistake[] = [
  ['error bridged-router', [example, servicesVpn('mode: router')], /bridge vmbr1/],
  [
    'error bridged-router',
    [...addVpn('tinc'), vpn('mode: router'), 'networks.yaml: { vpn: { bridge: vmbr1 } }'],
    'mode: switch',
    vpn('mode: switch'),
    'networks.yaml: { vpn: { bridge: null } }',
  ],
  [
    'warning detours-unsaid',
    [example, clusterVpn('additions: false, detours: true')],
    /"detours" has no effect in the VPN "cluster"/,
  ],
  [
    'warning detours-unsaid',
    [...addVpn('tinc'), vpn('detours: true, additions: false')],
    'remove "detours"',
    vpn('detours: null, options: { IndirectData: "yes", PingInterval: 2, PingTimeout: 2 }'),
  ],
  ['error key-of-nobody', [example, clusterVpn('keys: { dns: on-host }')], /"dns" is not a node with an address in/],
  ['warning mtu-too-large', [example, network('cluster', 'mtu: 9000')], /too large for "public"/],
  ['warning mtu-too-large', [...addVpn('tinc'), network('lan', 'mtu: 1450')], 'mtu: 1450', network('vpn', 'mtu: 1450')],
  ['error network-not-carried', [example, tinc('networks: { services: null }')], /"services" is tinc, but/],
  ['warning no-detour', [pair, tinc('networks: { mesh: { detours: true } }')], /no third node/],
  ['warning no-detour', [...addVpn('tinc', [1, 2]), vpn('detours: true')], 'remove "detours"', vpn('detours: null')],
  [
    'error no-way-to-peer',
    [example, labKeys('management: { network: services }'), node('pve2', 'addresses: { public: null }')],
    /pve2.*no address in "public"/,
  ],
  [
    'warning nodes-apart',
    [example, publicAddress('pve3', '192.168.1.13/24'), publicAddress('pve2', '192.168.2.12/24')],
    /cannot connect directly/,
  ],
  ['error not-a-vpn', [example, tinc('networks: { public: { port: 700 } }')], /is physical, not tinc/],
  [
    'error not-a-vpn',
    [...addVpn('tinc'), tinc('networks: { lan: { port: 7001 } }')],
    'remove "lan" here',
    tinc('networks: { lan: null }'),
  ],
  ['acceptable port-in-use', [...proxy, ...addVpn('tinc'), vpnPort('tinc', 80)], 'another port', listen('port: 81')],
  ...['tinc', 'wireguard'].map((name): Mistake => [
    'acceptable port-in-use',
    [cluster, ...addVpn(name), vpnPort(name, 5405)],
    'another port',
    vpnPort(name, 7000),
  ]),
  ['error port-taken', [example, servicesVpn('port: 655')], /"cluster" already uses port 655/],
  [
    'warning port-untold',
    [example, clusterVpn('port: 700, additions: false, options: { Port: 700 }')],
    /pve1 listens on port 700/,
  ],
  [
    'warning port-untold',
    [...addVpn('tinc', [1]), vpn('additions: false, options: { Port: 7000 }')],
    'remove "Port"',
    vpn('options: null'),
  ],
  ['error tinc-option-reserved', [example, clusterVpn('options: { Mode: hub }')], /"Mode" cannot be set/],
  ['error unknown-network', [example, tinc('networks: { clutser: { port: 700 } }')], /no network "clutser"/],
  [
    'error unknown-tinc-option',
    [example, clusterVpn('options: { PingIntervall: 5 }')],
    /"PingIntervall" is not a tinc\.conf variable/,
  ],
  ['error unknown-tinc-option', [example, clusterVpn('options: { ConectTo: x }')], /"ConectTo" .* silently ignore/],
  ['error vpn-on-a-guest', [example, servicesVpn('keys: { dns1: on-host }')], /tinc runs on nodes only/],
  ['error vpn-over-vpn', [example, tinc('over: services')], /is itself a tinc VPN/],
]
