/** hosts, resolver, sysctl and time. */
import { patchService } from '../small-lab-patches.ts'
import { basics, example } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { node } from './patches.ts'

const sysctl = (keys: string) => patchService('sysctl', keys)
const resolver = (keys: string) => patchService('resolver', keys)
const time = (keys: string) => patchService('time', keys)

export const basicsMistakes: readonly Mistake[] = [
  ['error clock-of-a-container', [basics, time('hosts: [box]')], /box is a container/],
  [
    'error clock-of-a-container',
    [time('hosts: [nodes, web], servers: [10.9.0.9]')],
    'remove web from',
    time('hosts: [nodes]'),
  ],
  ['error left-to-proxmox', [basics, sysctl('values: { all: { net.bridge.bridge-nf-call-iptables: 0 } }')], /host1/],
  [
    'error left-to-proxmox',
    [sysctl('values: { n1: { net.bridge.bridge-nf-call-iptables: 0, vm.swappiness: 10 } }')],
    'remove it',
    sysctl('values: { n1: { net.bridge.bridge-nf-call-iptables: null } }'),
  ],
  ['error name-without-address', [basics, node('host2', 'addresses: { inner: null }')], /host2 has no address/],
  [
    'error not-an-address',
    [basics, resolver('servers: [10.6.0.21, 192.0.2, 2001:db8::53]')],
    /"192.0.2" is not an IP address/,
  ],
  [
    'error not-in-a-container',
    [basics, sysctl('values: { all: { vm.swappiness: 1 } }')],
    /vm\.swappiness cannot be set on box/,
  ],
  ['error resolvers-all-of-lab', [basics, resolver('servers: [10.6.0.21]')], /of host1 .*cannot resolve names/],
  ['error resolvers-all-of-lab', [example, resolver('hosts: [all], servers: [10.0.1.9]')], /pve1/],
  ['error unknown-host', [basics, sysctl('forwarding: [nods]')], /no host and no group "nods"/],
  ['error unknown-host', [basics, sysctl('values: { host3: { vm.swappiness: 1 } }')], /no host "host3"/],
  ['error unknown-host', [basics, patchService('hosts', 'hosts: [nods]')], /no host and no group "nods"/],
  ['error unknown-host', [basics, resolver('hosts: [nods]')], /no host and no group "nods"/],
  ['error unknown-host', [basics, time('hosts: [nods]')], /no host and no group "nods"/],
  ['error unknown-network', [basics, patchService('hosts', 'network: iner')], /no network "iner"/],
]
