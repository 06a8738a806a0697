import {
  selectServiceHosts,
  errorFinding,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
} from '../renderer.ts'
import { isIpAddress, findContainingSubnet } from '../shared/network/subnet.ts'
import { errorsForUnknownHostsInList } from '../shared/unknown-name.ts'
import type { ResolverService } from './schema.ts'

/** Reports invalid server addresses, and nodes that cannot resolve names while the lab's own resolvers are down. */
export function validateResolverService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<ResolverService>(lab, 'resolver')
  if (service === null) return []
  const { hosts, servers } = service
  const invalidServers = servers.flatMap((ip, index) => {
    if (isIpAddress(ip)) return []
    const at = serviceLabPath('resolver', 'servers', index)
    return [errorFinding('not-an-address', at, `"${ip}" is not an IP address`, 'use the IP address of the DNS server')]
  })
  return [
    ...errorsForUnknownHostsInList(lab, hosts, serviceLabPath('resolver', 'hosts')),
    ...invalidServers,
    ...(invalidServers.length > 0 ? [] : circularDependencyProblems(lab, service)),
  ]
}

/**
 * Reports nodes whose DNS depends on the lab itself. The lab is repaired from the nodes, so they need DNS for packages,
 * certificates and VPNs before any guest runs (DOMAIN §5).
 */
function circularDependencyProblems(lab: Lab, { hosts, servers }: ResolverService): readonly Finding[] {
  const node = selectServiceHosts(lab, hosts).find(({ kind }) => kind === 'node')
  if (node === undefined || servers.some((ip) => !dependsOnLab(lab, ip))) return []
  const message = `all DNS servers of ${node.name} (${servers.join(', ')}) depend on the lab, so it cannot resolve names while the lab is down`
  const help =
    "add an external DNS server, such as your provider's or a public one; it is queried only if the servers listed before it do not respond"
  return [errorFinding('resolvers-all-of-lab', serviceLabPath('resolver', 'servers'), message, help)]
}

/** Whether the address belongs to a lab host, is a virtual IP or a loopback address, or lies behind a VPN. */
function dependsOnLab(lab: Lab, ip: string): boolean {
  const networks = Object.values(lab.networks)
  const labAddresses = [
    ...Object.values(lab.hosts).flatMap(({ addresses }) =>
      Object.values(addresses).flatMap((attachment) => attachment.addresses.map((address) => address.ip)),
    ),
    ...networks.flatMap(({ router, virtual = {} }) => [...router, ...Object.values(virtual).flat()]),
  ]
  const isBehindVpn = networks.some(
    ({ carrier, subnets }) => carrier !== 'physical' && findContainingSubnet(ip, subnets) !== null,
  )
  return labAddresses.includes(ip) || isBehindVpn || /^(?:127\.|::1$)/.test(ip)
}
