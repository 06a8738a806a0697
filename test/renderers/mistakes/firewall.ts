import { patchWebGuest } from '../small-lab-patches.ts'
import { example, walled } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { dhcp, firewall, guarded, guest, k3sWithAgent, network, node, reserved } from './patches.ts'

const webFlow = (keys: string) => firewall(`flows: { web: { ${keys} } }`)
const flow = (from: string, to: string) => firewall(`flows: { app: { from: [${from}], to: [${to}], tcp: [3000] } }`)
const forwardGit = (keys: string) => [
  example,
  firewall(
    'hosts: [all], management: [203.0.113.0/24], forwards: { git: { hosts: [nodes], tcp: [2222], guest: dns1, port: 22 } }',
  ),
  firewall(`forwards: { git: { ${keys} } }`),
]
const forward = (keys: string) => firewall(`forwards: { app: { guest: web, hosts: [nodes], ${keys} } }`)

export const firewallMistakes: readonly Mistake[] = [
  ['warning docker-unfiltered', [guarded, k3sWithAgent], /k3s publishes on n1 bypass the firewall/],
  ['warning docker-unfiltered', [guarded, k3sWithAgent], 'remove "docker: false"', firewall('docker: null')],
  ['error firewall-without-hosts', [walled, firewall('hosts: null')], /"hosts" is missing/],
  ['error flow-of-nothing', [walled, webFlow('tcp: null')], /"web" allows no traffic/],
  ['warning flow-to-unguarded', [walled, firewall('hosts: [gate1, names1]')], /"gate2" has no firewall/],
  [
    'warning flow-to-unguarded',
    [guarded, flow('lan', 'web')],
    'add "web" to "hosts:"',
    firewall('hosts: [nodes, web]'),
  ],
  ['warning forward-exposes-port', forwardGit(''), /opens tcp 22 of dns1 to anywhere/],
  [
    'warning forward-exposes-port',
    [firewall('hosts: [all], docker: false'), flow('n2', 'web'), forward('tcp: [3000]')],
    '"from:"',
    forward('from: [192.0.2.7]'),
  ],
  ['warning forward-hides-mail-sender', forwardGit('tcp: [25]'), /open relay/],
  [
    'warning forward-hides-mail-sender',
    [guarded, forward('tcp: [25]')],
    'gateway: [10.9.0.1]',
    forward('keepClientAddress: false'),
    [
      firewall('forwards: { app: { hosts: [n1] } }'),
      patchWebGuest('addresses: { lan: { address: 10.9.0.20, gateway: [10.9.0.1] } }'),
    ],
  ],
  ['error forward-port-in-use', forwardGit('tcp: [22]'), /tcp 22 cannot be forwarded/],
  ['error forward-range-to-port', forwardGit('tcp: [3000-3010]'), /single port 22/],
  [
    'error forward-range-to-port',
    [guarded, forward('tcp: [5000-5010], port: 80')],
    'remove "port:"',
    forward('port: null'),
  ],
  ['error forward-replies-bypass-node', forwardGit('keepClientAddress: true'), /bypass the node/],
  ['error forward-without-node', forwardGit('hosts: [dns2]'), /names no node/],
  ['error forward-without-route', forwardGit('from: [2001:db8::/32]'), /only IPv6 addresses/],
  ['error management-carried', [example, firewall('hosts: [all], management: [services]')], /only from services/],
  [
    'error no-way-to-host',
    [
      example,
      network('iot', 'carrier: physical, bridge: vmbr0, vlan: 20, subnets: [10.20.0.0/24]'),
      guest('dns2', 'type: vm, create: {}, addresses: { services: null, iot: 10.20.0.5 }'),
      firewall('hosts: [all], management: [198.51.100.0/24]'),
    ],
    /dns2 has no gateway/,
  ],
  ['error not-a-range', [walled, webFlow('tcp: [443, 8010-8000]')], /8010-8000 is not a valid port range/],
  ['error not-a-range', [walled, webFlow('tcp: [443, 8000-80000]')], /8000-80000 is not a valid port range/],
  ['error source-is-two', [walled, node('gate1', 'tags: [lan]')], /"lan" is ambiguous/],
  [
    'warning source-without-address',
    [guarded, dhcp(), flow('all', 'nodes')],
    'address: ADDRESS',
    reserved,
    flow('lan', 'nodes'),
  ],
  ['error unknown-host', [walled, firewall('hosts: [gate3]')], /no host and no group "gate3"/],
  ['error unknown-source', [walled, webFlow('from: [lann]')], /"lann" is not a network, host, group/],
  [
    'error unknown-source',
    [walled, firewall('management: [203.0.113.0/33, 2001:db8:7::/64, lan]')],
    /not a .* address or subnet/,
  ],
]
