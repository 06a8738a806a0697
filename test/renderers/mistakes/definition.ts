/** Hosts and networks. The full texts of these problems are in test/errors/. */
import { addSecondNetwork, addVpn, patchNode, patchWebGuest } from '../small-lab-patches.ts'
import type { Mistake } from './mistake.ts'
import { dhcp, iot, iotPort, managed, network, reserved } from './patches.ts'

const attach = (id: number, name: string, keys: string) => patchNode(id, `addresses: { ${name}: { ${keys} } }`)
const onVpn = (keys: string) => attach(1, 'vpn', `address: 10.9.1.1, ${keys}`)

export const definitionMistakes: readonly Mistake[] = [
  [
    'error address-outside-network',
    [patchWebGuest('addresses: { lan: [10.9.0.20, "fd00::20"] }')],
    'remove the address',
    patchWebGuest('addresses: { lan: 10.9.0.20 }'),
    network('lan', 'subnets: [10.9.0.0/24, "fd00::/64"]'),
  ],
  [
    'error bond-not-physical',
    [...addVpn('tinc'), onVpn('bond: { ports: [eno2, eno3] }')],
    'remove "bond:"',
    onVpn('bond: null'),
  ],
  [
    'error debian-with-other-os',
    [patchWebGuest('type: vm, os: other, debian: 13')],
    'remove "debian"',
    patchWebGuest('debian: null'),
    patchWebGuest('os: null'),
  ],
  [
    'warning defaults-unused',
    ['guest-defaults.yaml: { tags: { small: { memory: 1GiB } } }'],
    'tags: [small]',
    patchWebGuest('tags: [small]'),
    'guest-defaults.yaml: null',
  ],
  [
    'error dhcp-address',
    [...addSecondNetwork(), attach(1, 'back', 'dhcp: true, address: [10.9.5.1, 10.9.5.9]')],
    'remove "dhcp:"',
    attach(1, 'back', 'dhcp: null'),
    attach(1, 'back', 'address: 10.9.5.1'),
  ],
  [
    'error dhcp-address',
    [dhcp('address: [10.9.0.20, 10.9.0.21]')],
    'only the reserved address',
    reserved,
    patchWebGuest('addresses: { lan: { dhcp: null } }'),
  ],
  [
    'error dhcp-gateway',
    [dhcp('address: 10.9.0.20, gateway: 10.9.0.254')],
    'remove the gateway',
    dhcp('gateway: null'),
    patchWebGuest('addresses: { lan: { dhcp: null } }'),
  ],
  ['error dhcp-not-physical', [...addVpn('tinc'), onVpn('dhcp: true')], 'remove "dhcp:"', onVpn('dhcp: null')],
  [
    'error interface-of-physical',
    [network('lan', 'interface: eno1')],
    'remove this line',
    network('lan', 'interface: null'),
  ],
  [
    'error line-not-physical',
    [...addVpn('tinc'), onVpn('line: { latency: 5 }')],
    'remove "line:"',
    onVpn('line: null'),
  ],
  [
    'acceptable loopback-interface',
    [iot(''), iotPort('lo')],
    '10.9.30.1/32',
    patchNode(1, 'addresses: { iot: { address: 10.9.30.1/32 } }'),
    iotPort('eno2'),
  ],
  [
    'warning memory-overcommitted',
    [patchNode(1, 'memory: 4GiB'), patchWebGuest('memory: 8GiB')],
    'less memory',
    patchWebGuest('memory: 2GiB'),
    patchWebGuest('node: n2'),
  ],
  ['error port-not-physical', [...addVpn('tinc'), onVpn('port: eno2')], 'remove "port:"', onVpn('port: null')],
  [
    'error two-default-gateways',
    [...addSecondNetwork(), attach(1, 'lan', 'gateway: 10.9.0.254'), attach(1, 'back', 'gateway: 10.9.5.254')],
    'remove one of the two',
    attach(1, 'lan', 'gateway: null'),
    attach(1, 'back', 'gateway: null'),
  ],
  [
    'error vlan-not-physical',
    [...addVpn('tinc'), network('vpn', 'bridge: vmbr1, vlan: 30')],
    'remove "vlan"',
    network('vpn', 'vlan: null'),
  ],
  [
    'error vlan-without-bridge',
    [managed, iot('vlan: 30')],
    'bridge: vmbr0',
    iot('bridge: vmbr0'),
    [iot('vlan: null'), iotPort('eno1.30')],
  ],
]
