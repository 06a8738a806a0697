import { remedyForName } from '../shared/nearest.ts'
import {
  hostPlace,
  hostsOf,
  mistake,
  mistakenKey,
  movingAddresses,
  serviceOf,
  servicePlace,
  type Finding,
  type Lab,
} from '../renderer.ts'
import { isSubnet, overlap } from '../shared/network/subnet.ts'
import { unknownMembers, unknownNetwork } from '../shared/unknown-name.ts'
import { trafficOf, type Access } from './definition.ts'
import type { ZerotierService } from './schema.ts'

/** Visitors who would reach nothing, or something else than was meant. */
export function problems(lab: Lab): readonly Finding[] {
  const service = serviceOf<ZerotierService>(lab, 'zerotier')
  if (service === null) return []
  const { hosts, users = {}, access = {} } = service
  return [
    ...unknownMembers(lab, hosts, servicePlace('zerotier', 'hosts')),
    ...subnets(lab, service),
    ...shared(users),
    ...Object.entries(access).flatMap(([name, one]) => ofAccess(lab, users, name, one)),
  ]
}

/** Whoever has an address of the lab's would be asked for it, and the answers would go astray. */
function subnets(lab: Lab, service: ZerotierService): readonly Finding[] {
  const taken = Object.values(lab.networks).flatMap((network) =>
    network.subnets.map((subnet) => ({ name: network.name, subnet })),
  )
  return service.subnets.flatMap((subnet, index) => {
    const at = servicePlace('zerotier', 'subnets', index)
    if (!isSubnet(subnet)) {
      return [
        mistake(
          'not-a-subnet',
          at,
          `"${subnet}" is not a subnet`,
          'write it as the controller does, for example 10.147.17.0/24',
        ),
      ]
    }
    const other = taken.find((one) => overlap(one.subnet, subnet))
    if (other === undefined) return []
    const message = `visitors have addresses in ${subnet}, and network "${other.name}" has ${other.subnet}`
    const help = 'let the controller of the ZeroTier network use other addresses'
    return [mistake('visitors-in-lab-network', at, message, help)]
  })
}

/** What one of them may, the other one's machine could do. */
function shared(users: NonNullable<ZerotierService['users']>): readonly Finding[] {
  const all = Object.entries(users).flatMap(([user, members]) =>
    members.map((member, index) => ({ user, member, index })),
  )
  return all.flatMap(({ user, member, index }, place) => {
    const other = all.slice(0, place).find((one) => one.member === member)
    if (other === undefined) return []
    const message = `${member} already belongs to ${other.user}`
    return [
      mistake(
        'member-of-two-users',
        servicePlace('zerotier', 'users', user, index),
        message,
        'remove it from one of the two',
      ),
    ]
  })
}

function ofAccess(lab: Lab, users: object, name: string, one: Access): readonly Finding[] {
  const at = (...path: readonly (string | number)[]) => servicePlace('zerotier', 'access', name, ...path)
  const strangers = one.users.flatMap((user, index) =>
    Object.hasOwn(users, user)
      ? []
      : [
          mistake(
            'unknown-user',
            at('users', index),
            `there is no user "${user}"`,
            remedyForName(user, Object.keys(users), 'user'),
          ),
        ],
  )
  const idle = trafficOf(one).length === 0 || (one.hosts === undefined && one.address === undefined)
  return [
    ...strangers,
    ...(idle
      ? [
          mistakenKey(
            'access-to-nothing',
            at(),
            `"${name}" leads nowhere`,
            'add "hosts" or "address", and "tcp" or "udp"',
          ),
        ]
      : []),
    ...(lab.networks[one.network] === undefined
      ? [unknownNetwork(lab, one.network, at('network'))]
      : reached(lab, name, one)),
  ]
}

function reached(lab: Lab, name: string, { network, hosts = [], address }: Access): readonly Finding[] {
  const at = (...path: readonly (string | number)[]) => servicePlace('zerotier', 'access', name, ...path)
  const away = hostsOf(lab, hosts).filter((host) => host.addresses[network] === undefined)
  const moving = lab.networks[network]
  return [
    ...unknownMembers(lab, hosts, at('hosts')),
    ...away.map((host) => {
      const message = `visitors of "${name}" are to reach ${host.name} in "${network}", where it has no address`
      return mistakenKey('visited-without-address', hostPlace(host, 'addresses'), message, `give ${host.name} one`)
    }),
    ...(address === undefined || movingAddresses(moving, address).length > 0
      ? []
      : [
          mistake(
            'unknown-virtual-address',
            at('address'),
            `network "${network}" has no virtual address "${address}"`,
            remedyForName(address, ['router', ...Object.keys(moving?.virtual ?? {})], 'virtual address'),
          ),
        ]),
  ]
}
