import { patchService } from '../small-lab-patches.ts'
import { visited } from './labs.ts'
import type { Mistake } from './mistake.ts'

const zerotier = (keys: string) => patchService('zerotier', keys)
const webAccess = (keys: string) => zerotier(`access: { web: { ${keys} } }`)
const directoryAccess = (keys: string) => zerotier(`access: { directory: { ${keys} } }`)
const router = (network: string, address: string) => zerotier(`router: { network: ${network}, address: ${address} }`)

const gateways = zerotier(`id: 93afae59630d1f1d, subnets: [172.25.8.0/22], hosts: [nodes], users: { eve: [0a1b2c3d4e] },
  access: { web: { users: [eve], network: lan, hosts: [web], tcp: [443] } }`)
const lanRouter = [
  'networks.yaml: { lan: { router: 10.9.0.254 } }',
  patchService('keepalived', 'routers: { lan: { network: lan, id: 7, priorities: { n1: 250, n2: 230, n3: 210 } } }'),
]
const virtualRouter = [
  'networks.yaml: { lan: { gateway: 10.9.0.254, virtual: { zerotier: 10.9.0.9 } } }',
  patchService(
    'keepalived',
    'routers: { back: { network: lan, address: zerotier, id: 7, priorities: { n1: 250, n2: 230 } } }',
  ),
  zerotier('router: { network: lan, follows: zerotier, address: 172.25.8.1 }'),
]
const following = router('lan', '172.25.8.1')
const tunDevice = (entry: string) => `guests/web.yaml: { create: { devices: { ${entry} } } }`

export const zerotierMistakes: readonly Mistake[] = [
  ['error access-to-nothing', [visited, directoryAccess('tcp: null')], /"directory" is missing a destination/],
  ['error access-to-nothing', [visited, webAccess('address: null')], /"web" is missing a destination/],
  ['error member-of-two-users', [visited, zerotier('users: { ben: [87c29dbef6] }')], /already belongs to anna/],
  ['error not-a-subnet', [visited, zerotier('subnets: [10.147.17.0/42, fd80:56c2:e21c::/48]')], /is not a subnet/],
  ['error unknown-host', [visited, zerotier('hosts: [home2]')], /no host and no group "home2"/],
  ['error unknown-host', [visited, directoryAccess('hosts: [people9]')], /no group "people9"/],
  ['error unknown-network', [visited, webAccess('network: iner')], /no network "iner"/],
  ['error unknown-user', [visited, webAccess('users: [ana, ben]')], /no user "ana"/],
  ['error unknown-virtual-address', [visited, webAccess('address: wep')], /no virtual IP "wep"/],
  [
    'error visited-without-address',
    [visited, directoryAccess('network: lan')],
    /people1 in "lan", but people1 has no address/,
  ],
  [
    'error visitors-in-lab-network',
    [visited, zerotier('subnets: [10.4.0.0/16, fd80:56c2:e21c::/48]')],
    /overlaps network "inner" \(10\.4\.0/,
  ],
  ['error unknown-network', [visited, router('iner', '10.147.17.1')], /no network "iner"/],
  [
    'error zerotier-router-address',
    [gateways, ...lanRouter, router('lan', '10.9.0.9')],
    'address: 172.25.8.1',
    following,
  ],
  ['error zerotier-router-address', [gateways, ...lanRouter, router('lan', '172.25.11.255')], /not a host address/],
  ['error zerotier-router-missing', [gateways, following], 'add  follows: zerotier', virtualRouter, lanRouter],
  [
    'error zerotier-router-not-gateway',
    [gateways, ...lanRouter, following, zerotier('hosts: [n1, n2]')],
    'add n3 to "hosts"',
    zerotier('hosts: [n1, n2, n3]'),
  ],
  [
    'acceptable zerotier-tun-mode',
    [gateways, zerotier('hosts: [web]'), tunDevice('/dev/net/tun: {}')],
    '/dev/net/tun: { mode: "0666" }',
    tunDevice('/dev/net/tun: { mode: "0666" }'),
  ],
  [
    'warning zerotier-without-failover',
    [gateways],
    '{ network: lan, follows: zerotier, address: 172.25.8.1 }',
    virtualRouter,
  ],
  [
    'warning zerotier-without-failover',
    [gateways, ...lanRouter],
    'router: { network: lan, address: 172.25.8.1 }',
    following,
    zerotier('hosts: [n1]'),
  ],
]
