/** Decides which of a lab's addresses the internet can reach. Pure. */
import { listNodes, type Host, type Lab, type Network } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { listIpsInNetwork } from '../../../../renderers/shared/network/attachments.ts'
import {
  findContainingSubnet,
  ipFamily,
  isPrivateAddress,
  subnetOfInterfaceAddress,
} from '../../../../renderers/shared/network/subnet.ts'

export interface PublicAddress {
  readonly ip: string
  readonly network: string
  /** A virtual IP, which the host may or may not hold. */
  readonly isVirtual: boolean
}

/** Returns a function that lists the public addresses of a host. */
export function createPublicAddressLookup(lab: Lab): (host: Host) => readonly PublicAddress[] {
  const all = Object.values(lab.networks)
  const management = all.filter(({ name }) => name === lab.management.network)
  const isRented = management.some((network) => !isLan(lab, network) && hasRoutableNode(lab, network))
  // No router is in front of rented servers, and they route the global addresses of their guests' VPN.
  const reachable = all.filter((network) =>
    network.carrier === 'physical' ? isRented || !isLan(lab, network) : isRented && network.router.length > 0,
  )

  return (host) => {
    const addresses: PublicAddress[] = []
    for (const { name: network, router, virtual = {} } of reachable) {
      if (!Object.hasOwn(host.addresses, network)) continue
      for (const ip of listIpsInNetwork(host, network)) addresses.push({ ip, network, isVirtual: false })
      for (const ip of [...router, ...Object.values(virtual).flat()]) addresses.push({ ip, network, isVirtual: true })
    }
    return addresses.filter(({ ip }) => !isPrivateAddress(ip))
  }
}

function hasRoutableNode(lab: Lab, { name }: Network): boolean {
  return listNodes(lab, name).some((node) => listIpsInNetwork(node, name).some((ip) => !isPrivateAddress(ip)))
}

/** RFC 5737 and RFC 3849. */
const documentationSubnets = ['192.0.2.0/24', '198.51.100.0/24', '203.0.113.0/24', '2001:db8::/32']

/**
 * A LAN is behind a router, which also filters its global IPv6 addresses. It is known by its private IPv4 subnet.
 * Documentation addresses stand for either kind. They are taken for a LAN if the network lists its subnets and the nodes
 * share one, because each rented server has its own.
 */
function isLan(lab: Lab, { name, subnets: listed }: Network): boolean {
  const nodes = listNodes(lab, name)
  const addresses = nodes.flatMap((node) => node.addresses[name]!.addresses).filter(({ family }) => family === 4)
  const nodeSubnets = unique(addresses.map(subnetOfInterfaceAddress))
  const isShared = nodeSubnets.length <= 1
  if (listed.length === 0) return nodes.length > 1 && isShared && nodeSubnets.some(isPrivateAddress)

  const ipv4 = listed.filter((subnet) => ipFamily(subnet) === 4)
  const isLocal = (subnet: string) =>
    isPrivateAddress(subnet) || (isShared && findContainingSubnet(subnet, documentationSubnets) !== null)
  return (ipv4.length > 0 ? ipv4 : listed).every(isLocal)
}
