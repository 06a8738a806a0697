/** Finds access rules that would lead to nothing or to the wrong target, and gateways that would not work. */
import { formatDidYouMean } from '../shared/did-you-mean.ts'
import {
  hostLabPath,
  selectHosts,
  selectServiceHosts,
  virtualIps,
  serviceDefinition,
  serviceLabPath,
  warningFinding,
  type Finding,
  type Group,
  type Lab,
} from '../renderer.ts'
import { isIpAddressOrCidr, subnetsOverlap } from '../shared/network/subnet.ts'
import { requiredHostErrors, unknownHostErrors, unknownNetworkError } from '../shared/unknown-name.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { checkTunDevice } from './installation.ts'
import { checkZerotierRouter } from './router.ts'
import type { ZerotierAccessRule } from './settings.ts'
import type { ZerotierService } from './schema.ts'

export function validateZerotierService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<ZerotierService>(lab, 'zerotier')
  if (service === null) return []
  const { hosts, subnets, users = {}, access = {} } = service
  return collectFindings(serviceLabPath('zerotier'), (report) => {
    report.add(requiredHostErrors(lab, hosts, report.at('hosts').location))
    for (const [index, subnet] of subnets.entries()) checkSubnet(report.at('subnets', index), lab, subnet)
    for (const host of selectServiceHosts(lab, hosts)) checkTunDevice(report, host)
    checkZerotierRouter(report.at('router'), lab, service)
    checkSharedMembers(report.at('users'), service)
    for (const [name, rule] of Object.entries(access)) {
      checkAccessRule(report.at('access', name), Object.keys(users), name, rule)
      checkAccessTargets(report.at('access', name), lab, name, rule)
    }
  })
}

export function warnAboutMissingFailover(_lab: Lab, groups: readonly Group[]): readonly Finding[] {
  const help = groups.find(({ id }) => id === 'zerotier')?.noFailover?.help
  if (help === undefined) return []

  const message = 'ZeroTier users lose access if the gateway in their route fails, because no other gateway takes over'
  return [warningFinding('zerotier-without-failover', serviceLabPath('zerotier', 'hosts'), message, help)]
}

/** Visitor subnets must not overlap the lab's, because replies to such addresses would be misrouted. */
function checkSubnet(report: Reporter, lab: Lab, subnet: string): void {
  if (!isIpAddressOrCidr(subnet)) {
    const help = 'use the subnet shown by the ZeroTier controller, for example 10.147.17.0/24'
    return report.error('not-a-subnet', `"${subnet}" is not a subnet`, help)
  }
  for (const { name, subnets } of Object.values(lab.networks)) {
    const taken = subnets.find((other) => subnetsOverlap(other, subnet))
    if (taken === undefined) continue
    const message = `the ZeroTier subnet ${subnet} overlaps network "${name}" (${taken})`
    return report.error('visitors-in-lab-network', message, 'choose another subnet in the ZeroTier controller')
  }
}

/** A member (a machine) may belong to only one user. Otherwise it would get the other user's access too. */
function checkSharedMembers(report: Reporter, { users = {} }: ZerotierService): void {
  const help = 'remove it from one of the two users'
  const owners = new Map<string, string>()
  for (const [user, members] of Object.entries(users))
    for (const [index, member] of members.entries()) {
      const owner = owners.get(member)
      if (owner === undefined) owners.set(member, user)
      else report.at(user, index).error('member-of-two-users', `${member} already belongs to ${owner}`, help)
    }
}

function checkAccessRule(report: Reporter, users: readonly string[], name: string, rule: ZerotierAccessRule): void {
  for (const [index, user] of rule.users.entries()) {
    if (users.includes(user)) continue
    const help = formatDidYouMean(user, users, 'user')
    report.at('users', index).error('unknown-user', `there is no user "${user}"`, help)
  }
  if ((rule.tcp ?? rule.udp) !== undefined && (rule.hosts ?? rule.address) !== undefined) return
  const message = `the access rule "${name}" is missing a destination or ports`
  report.keyError('access-to-nothing', message, 'add "hosts" or "address", and "tcp" or "udp"')
}

function checkAccessTargets(report: Reporter, lab: Lab, name: string, rule: ZerotierAccessRule): void {
  const { network, hosts = [], address } = rule
  const labNetwork = lab.networks[network]
  if (labNetwork === undefined) return report.add([unknownNetworkError(lab, network, report.at('network').location)])
  report.add(unknownHostErrors(lab, hosts, report.at('hosts').location))
  for (const host of selectHosts(lab, hosts)) {
    if (host.addresses[network] !== undefined) continue
    const message = `the access rule "${name}" allows access to ${host.name} in "${network}", but ${host.name} has no address in that network`
    const help = `give ${host.name} an address in "${network}"`
    report
      .about(hostLabPath(host, 'addresses'))
      .missingAddress(host.name, network)
      .keyError('visited-without-address', message, help)
  }
  if (address === undefined || virtualIps(labNetwork, address).length > 0) return
  const names = ['router', ...Object.keys(labNetwork.virtual ?? {})]
  const help = formatDidYouMean(
    address,
    names.filter((each) => virtualIps(labNetwork, each).length > 0),
    'virtual IP',
  )
  report.at('address').error('unknown-virtual-address', `network "${network}" has no virtual IP "${address}"`, help)
}
