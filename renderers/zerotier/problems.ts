import { formatDidYouMeanHelp } from '../shared/did-you-mean.ts'
import {
  hostLabPath,
  selectHosts,
  errorFinding,
  keyErrorFinding,
  virtualIps,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
} from '../renderer.ts'
import { isIpAddressOrCidr, subnetsOverlap } from '../shared/network/subnet.ts'
import { errorsForUnknownHostsInList, unknownNetworkError } from '../shared/unknown-name.ts'
import { zerotierRuleAllowedPorts, type ZerotierAccessRule } from './definition.ts'
import type { ZerotierService } from './schema.ts'

/** Finds access rules that would lead to nothing or to the wrong target. */
export function validateZerotierService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<ZerotierService>(lab, 'zerotier')
  if (service === null) return []
  const { hosts, users = {}, access = {} } = service
  return [
    ...errorsForUnknownHostsInList(lab, hosts, serviceLabPath('zerotier', 'hosts')),
    ...checkSubnets(lab, service),
    ...checkSharedMembers(users),
    ...Object.entries(access).flatMap(([name, entry]) => checkAccessRule(lab, users, name, entry)),
  ]
}

/** Visitor subnets must not overlap the lab's, because replies to such addresses would be misrouted. */
function checkSubnets(lab: Lab, service: ZerotierService): readonly Finding[] {
  const taken = Object.values(lab.networks).flatMap((network) =>
    network.subnets.map((subnet) => ({ name: network.name, subnet })),
  )
  return service.subnets.flatMap((subnet, index) => {
    const at = serviceLabPath('zerotier', 'subnets', index)
    if (!isIpAddressOrCidr(subnet)) {
      return [
        errorFinding(
          'not-a-subnet',
          at,
          `"${subnet}" is not a subnet`,
          'use the subnet shown by the ZeroTier controller, for example 10.147.17.0/24',
        ),
      ]
    }
    const other = taken.find((entry) => subnetsOverlap(entry.subnet, subnet))
    if (other === undefined) return []
    const message = `the ZeroTier subnet ${subnet} overlaps network "${other.name}" (${other.subnet})`
    const help = 'choose another subnet in the ZeroTier controller'
    return [errorFinding('visitors-in-lab-network', at, message, help)]
  })
}

/**
 * A ZeroTier member (a machine) may belong to only one user. Otherwise one user's machine would get the other user's
 * access.
 */
function checkSharedMembers(users: NonNullable<ZerotierService['users']>): readonly Finding[] {
  const memberships = Object.entries(users).flatMap(([user, members]) =>
    members.map((member, index) => ({ user, member, index })),
  )
  return memberships.flatMap(({ user, member, index }, position) => {
    const other = memberships.slice(0, position).find((entry) => entry.member === member)
    if (other === undefined) return []
    const message = `${member} already belongs to ${other.user}`
    return [
      errorFinding(
        'member-of-two-users',
        serviceLabPath('zerotier', 'users', user, index),
        message,
        'remove it from one of the two users',
      ),
    ]
  })
}

function checkAccessRule(lab: Lab, users: object, name: string, rule: ZerotierAccessRule): readonly Finding[] {
  const at = (...path: readonly (string | number)[]) => serviceLabPath('zerotier', 'access', name, ...path)
  const unknownUsers = rule.users.flatMap((user, index) =>
    Object.hasOwn(users, user)
      ? []
      : [
          errorFinding(
            'unknown-user',
            at('users', index),
            `there is no user "${user}"`,
            formatDidYouMeanHelp(user, Object.keys(users), 'user'),
          ),
        ],
  )
  const isIncomplete =
    zerotierRuleAllowedPorts(rule).length === 0 || (rule.hosts === undefined && rule.address === undefined)
  return [
    ...unknownUsers,
    ...(isIncomplete
      ? [
          keyErrorFinding(
            'access-to-nothing',
            at(),
            `the access rule "${name}" is missing a destination or ports`,
            'add "hosts" or "address", and "tcp" or "udp"',
          ),
        ]
      : []),
    ...(lab.networks[rule.network] === undefined
      ? [unknownNetworkError(lab, rule.network, at('network'))]
      : checkAccessTargets(lab, name, rule)),
  ]
}

function checkAccessTargets(
  lab: Lab,
  name: string,
  { network, hosts = [], address }: ZerotierAccessRule,
): readonly Finding[] {
  const at = (...path: readonly (string | number)[]) => serviceLabPath('zerotier', 'access', name, ...path)
  const unattached = selectHosts(lab, hosts).filter((host) => host.addresses[network] === undefined)
  const labNetwork = lab.networks[network]
  return [
    ...errorsForUnknownHostsInList(lab, hosts, at('hosts')),
    ...unattached.map((host) => {
      const message = `the access rule "${name}" allows access to ${host.name} in "${network}", but ${host.name} has no address in that network`
      return keyErrorFinding(
        'visited-without-address',
        hostLabPath(host, 'addresses'),
        message,
        `give ${host.name} an address in "${network}"`,
      )
    }),
    ...(address === undefined || virtualIps(labNetwork, address).length > 0
      ? []
      : [
          errorFinding(
            'unknown-virtual-address',
            at('address'),
            `network "${network}" has no virtual IP "${address}"`,
            formatDidYouMeanHelp(address, ['router', ...Object.keys(labNetwork?.virtual ?? {})], 'virtual IP'),
          ),
        ]),
  ]
}
