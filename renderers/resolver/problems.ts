import { hostsOf, mistake, serviceOf, servicePlace, type Finding, type Lab } from '../renderer.ts'
import { isAddress, subnetOf } from '../shared/network/subnet.ts'
import { unknownMembers } from '../shared/unknown-name.ts'
import type { ResolverService } from './schema.ts'

/** Servers that are none, and nodes that know no name while the lab's own resolvers are away. */
export function problems(lab: Lab): readonly Finding[] {
  const service = serviceOf<ResolverService>(lab, 'resolver')
  if (service === null) return []
  const { hosts, servers } = service
  const wrong = servers.flatMap((ip, index) => {
    if (isAddress(ip)) return []
    const at = servicePlace('resolver', 'servers', index)
    return [mistake('not-an-address', at, `"${ip}" is not an IP address`, 'give the address of the DNS server')]
  })
  return [
    ...unknownMembers(lab, hosts, servicePlace('resolver', 'hosts')),
    ...wrong,
    ...(wrong.length > 0 ? [] : dependent(lab, service)),
  ]
}

/** A node fixes the lab: it needs names for its packages, certificates and VPNs before any guest runs (DOMAIN §5). */
function dependent(lab: Lab, { hosts, servers }: ResolverService): readonly Finding[] {
  const node = hostsOf(lab, hosts).find(({ kind }) => kind === 'node')
  if (node === undefined || servers.some((ip) => !isOfLab(lab, ip))) return []
  const message = `${node.name} could not look up any name while the lab's own DNS servers are down: ${servers.join(', ')} all depend on the lab`
  const help =
    "add one that does not, such as your provider's or a public one; it is asked only if those before it do not answer"
  return [mistake('resolvers-all-of-lab', servicePlace('resolver', 'servers'), message, help)]
}

/** A host's, one that moves between hosts, or behind a VPN. */
function isOfLab(lab: Lab, ip: string): boolean {
  const networks = Object.values(lab.networks)
  const taken = [
    ...Object.values(lab.hosts).flatMap(({ addresses }) =>
      Object.values(addresses).flatMap((attachment) => attachment.addresses.map((address) => address.ip)),
    ),
    ...networks.flatMap(({ router, virtual = {} }) => [...router, ...Object.values(virtual).flat()]),
  ]
  const isBehindVpn = networks.some(({ carrier, subnets }) => carrier !== 'physical' && subnetOf(ip, subnets) !== null)
  return taken.includes(ip) || isBehindVpn || /^(?:127\.|::1$)/.test(ip)
}
