import { patchNode } from '../small-lab-patches.ts'
import { example } from './labs.ts'
import type { Mistake } from './mistake.ts'
import {
  custom,
  customFile,
  ha,
  interfaces,
  iot,
  iotPort,
  managed,
  network,
  node,
  proxmox,
  separateSites,
} from './patches.ts'

const interfaceOptions = (keys: string, hosts = 'nodes') => interfaces(`hosts: [${hosts}], options: { ${keys} }`)
const aware = (host: string, line = 'mtu 1500') =>
  interfaceOptions(`${host}: { vmbr0: [bridge-vlan-aware yes, ${line}] }`)
const wanGateway = (id: number) => patchNode(id, `addresses: { wan: { gateway: 192.168.${id}.254 } }`)
const iotVlan = 'networks.yaml: { iot: { carrier: physical, bridge: vmbr0, vlan: 30, subnets: [10.9.30.0/24] } }'
const tagged = [iotVlan, 'guests/web.yaml: { addresses: { iot: 10.9.30.20 } }']
const n1 = (stanzas: string) => interfaceOptions(`n1: { ${stanzas} }`)
const onSecondBridge = (keys = '') => [
  iot(`bridge: vmbr1, ${keys}`),
  'guests/web.yaml: { addresses: { iot: 10.9.30.20 } }',
]
const secondBridge = (lines = '') => n1(`vmbr1: [bridge-ports eno2, ${lines}]`)
const awareLines = 'bridge-vlan-aware yes, bridge-vids 2-4094'
const iotBond = (bond: string) => patchNode(1, `addresses: { iot: { bond: ${bond} } }`)
const bondLines = 'bond-slaves eno2 eno3, bond-miimon 100, bond-mode active-backup, bond-primary eno2'
const plainLines = 'bridge-stp off, bridge-fd 0'

export const interfacesMistakes: readonly Mistake[] = [
  ['error interfaces-of-a-guest', [example, interfaces('hosts: [all]')], /dns1.* is a guest/],
  ['acceptable mtu-too-large', [managed, iot('mtu: 9000'), iotPort('eno1.30')], 'mtu: 1500', iot('mtu: 1500')],
  ['warning no-effect', [aware('n2'), interfaceOptions('', 'n1')], 'add n2 to "hosts"', interfaceOptions('', 'n1, n2')],
  ['error no-route', [example, node('pve2', 'addresses: { public: { gateway: null } }')], /cannot reach pve1/],
  ['warning no-route', [managed, ...separateSites, wanGateway(2)], '"gateway:"', wanGateway(1)],
  [
    'warning port-not-made',
    [example, node('pve1', 'addresses: { public: { port: bond0 } }')],
    /ports of "bond0", so pve1 will lose/,
  ],
  [
    'warning port-not-made',
    [managed, patchNode(1, 'addresses: { lan: { port: bond0 } }')],
    'bond: { ports: [eno1, eno2] }',
    patchNode(1, 'addresses: { lan: { bond: { ports: [eno1, eno2] } } }'),
  ],
  [
    'warning port-not-made',
    [managed, iot(''), iotPort('vlan30')],
    'vlan-raw-device eno1',
    [
      ...customFile('/etc/network/interfaces.d/vlan30', 'onChange: [{ run: [ifreload, -a] }]'),
      custom('mine: { layer: interfaces }'),
      String.raw`files/nodes/etc/network/interfaces.d/vlan30: "iface vlan30 inet manual\n  vlan-raw-device eno1\n"`,
    ],
  ],
  [
    'warning port-not-set-up',
    [example, node('pve1', 'addresses: { public: { port: eno1.20 } }'), 'services/interfaces.yaml: null'],
    /not create eno1\.20 on pve1/,
  ],
  ['warning port-not-set-up', [iot(''), iotPort('eno1.30')], 'hosts: [nodes]', managed],
  [
    'warning unknown-bridge',
    [interfaceOptions('n1: { vmbr7: [bridge-stp on] }')],
    'bridge-ports none',
    interfaceOptions('n1: { vmbr7: [bridge-stp on, bridge-ports none] }'),
  ],
  ['error unknown-host', [example, interfaces('hosts: [ndoes]')], /no host and no group "ndoes"/],
  [
    'acceptable unknown-host',
    [aware('nodes')],
    'each node: n1, n2, n3',
    [interfaceOptions('nodes: null'), aware('n1')],
  ],
  ['acceptable unknown-host', [aware('n11')], 'n1', [interfaceOptions('n11: null'), aware('n1')]],
  [
    'warning vlan-not-on-bridge',
    [...tagged, aware('n1', 'bridge-vids 2-29 300'), aware('n2')],
    'bridge-vids 2-29 300 30',
    aware('n1', 'bridge-vids 2-29 300 30'),
    aware('n1', 'bridge_vids 2-4094'),
    aware('n1', 'bridge-pvid 30'),
    interfaceOptions('n1: { eno1: [bridge-vids 30] }'),
  ],
  [
    'warning vlan-not-on-bridge',
    [...tagged, ha, aware('n2')],
    'bridge-vids 30',
    aware('n2', 'bridge-vids 30'),
    proxmox('ha: { placement: { home: { guests: [web], nodes: { n1: 1, n3: 1 }, only: true } } }'),
  ],
  [
    'warning vlan-not-on-bridge',
    [iotVlan, 'nodes/n1.yaml: { addresses: { iot: { port: vmbr0.30, address: 10.9.30.1 } } }', aware('n1')],
    'bridge-vids 30',
    aware('n1', 'bridge-vids 30'),
  ],
  [
    'error vlan-port',
    [
      example,
      network('iot', 'carrier: physical, bridge: vmbr0, vlan: 20'),
      node('pve1', 'addresses: { iot: { port: vmbr0.20, address: 10.20.0.2/24 } }'),
    ],
    /vmbr0 is not VLAN-aware on pve1/,
  ],
  [
    'warning port-not-made',
    [managed, ...onSecondBridge('vlan: 30'), iotPort('vmbr1.30')],
    `n1: { vmbr1: [bridge-ports eno2, ${plainLines}, ${awareLines}] }`,
    secondBridge(`${plainLines}, ${awareLines}`),
    [secondBridge(), interfaces('vlanAware: [vmbr1]')],
  ],
  [
    'warning port-not-made',
    [n1('vmbr1.30: [address 10.9.30.1/24]')],
    'vmbr1: [bridge-ports eno2',
    secondBridge(awareLines),
  ],
  [
    'warning port-not-made',
    [n1('vmbr1: [bridge-ports bond1]')],
    'bond1: [bond-slaves eno2 eno3',
    n1('bond1: [bond-slaves eno2 eno3]'),
  ],
  [
    'warning unknown-bridge',
    [managed, ...onSecondBridge()],
    `vmbr1: [bridge-ports eno2, ${plainLines}]`,
    secondBridge(plainLines),
    iot('bridge: vnet1'),
  ],
  [
    'warning unknown-bridge',
    [managed, ...onSecondBridge('vlan: 30'), iotPort('eno7.30')],
    'vmbr1: [bridge-ports eno7,',
    n1('vmbr1: [bridge-ports eno7]'),
  ],
  [
    'error unknown-bridge',
    [managed, iot('bridge: vmbr1, vlan: 30'), interfaces('vlanAware: [vmbr1]')],
    'vmbr1: [bridge-ports',
    secondBridge(),
  ],
  [
    'warning no-effect',
    [
      iot('bridge: vmbr1'),
      iotPort('eno2'),
      interfaceOptions('n2: { vmbr1: [bridge-ports eno2] }'),
      interfaces('vlanAware: [vmbr1]'),
    ],
    'options of vmbr1 on n2',
    interfaceOptions(`n2: { vmbr1: [bridge-ports eno2, ${awareLines}] }`),
  ],
  ['acceptable port-taken', [n1('vmbr1: [bridge-ports eno1]')], 'another NIC', secondBridge()],
  [
    'acceptable vlan-port',
    [...onSecondBridge('vlan: 30'), iotPort('vmbr1.30'), secondBridge()],
    'vlanAware: [vmbr1]',
    interfaces('vlanAware: [vmbr1]'),
  ],
  [
    'acceptable vlan-port',
    [...tagged, n1('eno1.30: [address 10.9.30.1/24]')],
    'use vmbr0.30 instead of eno1.30, and add  vlanAware: [vmbr0]',
    [n1('eno1.30: null, vmbr0.30: [address 10.9.30.1/24]'), interfaces('vlanAware: [vmbr0]')],
  ],
  [
    'warning vlan-not-on-bridge',
    [n1('vmbr0: [bridge-vlan-aware yes, bridge-vids 20], vmbr0.30: [address 10.9.30.1/24]')],
    'bridge-vids 20 30',
    aware('n1', 'bridge-vids 20 30'),
  ],
  [
    'acceptable mtu-too-large',
    [...onSecondBridge('mtu: 9000'), secondBridge()],
    '"mtu 9000" in the options of vmbr1 and eno2',
    n1('vmbr1: [bridge-ports eno2, mtu 9000], eno2: [mtu 9000]'),
    n1('eno2: [mtu 9000]'),
  ],
  [
    'acceptable mtu-too-large',
    [iot('mtu: 9000'), iotPort('vmbr1.30'), secondBridge(awareLines)],
    'lower the MTU of vmbr1.30',
    secondBridge(`${awareLines}, mtu 9000`),
  ],
  [
    'acceptable mtu-too-large',
    [...onSecondBridge('mtu: 9000'), n1('vmbr1: [bridge-ports eno2.30], eno2: [mtu 1500]')],
    'lower the MTU of web',
    n1('eno2: [mtu 9000]'),
  ],
  [
    'acceptable port-taken',
    [iot('bridge: vmbr1, vlan: 30'), iotPort('eno2'), secondBridge(awareLines)],
    'write  port: vmbr1.30',
    iotPort('vmbr1.30'),
  ],
  [
    'acceptable port-taken',
    [managed, iot('bridge: vmbr1, vlan: 30'), iotPort('vmbr1.30'), iotBond('{ ports: [eno2, eno3] }')],
    `n1: { bond0: [${bondLines}], vmbr1: [bridge-ports bond0, ${plainLines}, ${awareLines}] }`,
    [iotBond('null'), n1(`bond0: [${bondLines}], vmbr1: [bridge-ports bond0, ${plainLines}, ${awareLines}]`)],
  ],
  [
    'warning port-not-made',
    [managed, iot('bridge: vmbr1, vlan: 30'), iotPort('vmbr1.30')],
    'vmbr1: [bridge-ports',
    [iot('bridge: vnet1'), iotPort('vnet1.30')],
  ],
  [
    'warning port-not-made',
    [n1('vmbr1: [bridge-ports bond1]')],
    'with the NICs of the bond',
    n1('bond1: [bond-ports eno2 eno3]'),
  ],
  ['warning no-route', [managed, ...separateSites, wanGateway(2)], '"gateway:"', n1('eno2: [gateway 192.168.1.254]')],
]
