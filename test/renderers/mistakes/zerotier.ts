import { patchService } from '../small-lab-patches.ts'
import { visited } from './labs.ts'
import type { Mistake } from './mistake.ts'

const zerotier = (keys: string) => patchService('zerotier', keys)

export const zerotierMistakes: readonly Mistake[] = [
  ['error unknown-host', [visited, zerotier('hosts: [home2]')], /no host and no group "home2"/],
  ['error not-a-subnet', [visited, zerotier('subnets: [10.147.17.0/42, fd80:56c2:e21c::/48]')], /is not a subnet/],
  [
    'error visitors-in-lab-network',
    [visited, zerotier('subnets: [10.4.0.0/16, fd80:56c2:e21c::/48]')],
    /overlaps network "inner" \(10\.4\.0/,
  ],
  ['error member-of-two-users', [visited, zerotier('users: { ben: [87c29dbef6] }')], /already belongs to anna/],
  ['error unknown-user', [visited, zerotier('access: { web: { users: [ana, ben] } }')], /no user "ana"/],
  [
    'error access-to-nothing',
    [visited, zerotier('access: { directory: { tcp: null } }')],
    /"directory" is missing a destination/,
  ],
  [
    'error access-to-nothing',
    [visited, zerotier('access: { web: { address: null } }')],
    /"web" is missing a destination/,
  ],
  ['error unknown-network', [visited, zerotier('access: { web: { network: iner } }')], /no network "iner"/],
  ['error unknown-host', [visited, zerotier('access: { directory: { hosts: [people9] } }')], /no group "people9"/],
  [
    'error visited-without-address',
    [visited, zerotier('access: { directory: { network: lan } }')],
    /people1 in "lan", but people1 has no address/,
  ],
  ['error unknown-virtual-address', [visited, zerotier('access: { web: { address: wep } }')], /no virtual IP "wep"/],
]
