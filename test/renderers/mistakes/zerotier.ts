import { patchService } from '../small-lab-patches.ts'
import { visited } from './labs.ts'
import type { Mistake } from './mistake.ts'

const zerotier = (keys: string) => patchService('zerotier', keys)
const webAccess = (keys: string) => zerotier(`access: { web: { ${keys} } }`)
const directoryAccess = (keys: string) => zerotier(`access: { directory: { ${keys} } }`)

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
]
