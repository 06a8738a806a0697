/** Whether nodes are on one LAN, and which gateways their guests get there. Pure. */
import {
  ipFamily,
  isIpInSubnet,
  isPrivateAddress,
  parseCidrAddress,
  parseIpAddress,
  subnetOfInterfaceAddress,
} from '../../../../renderers/shared/network/subnet.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

/** The name by which the manual's examples refer to the LAN. */
export const lanNetworkName = 'lan'

/** The addresses of each node, in CIDR notation. */
type AddressedNodes = readonly { readonly addresses: readonly string[] }[]

export function listNodeSubnets(nodes: AddressedNodes): readonly string[] {
  const addresses = nodes.flatMap((node) => node.addresses).flatMap(parseCidrAddress)
  return unique(addresses.map(subnetOfInterfaceAddress))
}

/** The subnet that all nodes are in, preferably IPv4; null if there is none. A /32 or /128 address is in no subnet. */
export function findSharedSubnet(nodes: AddressedNodes): string | null {
  const [first = [], ...others] = nodes.map((node) => listNodeSubnets([node]))
  const shared = first.filter(
    (subnet) => !/^[\d.]+\/3[12]$|\/12[78]$/.test(subnet) && others.every((subnets) => subnets.includes(subnet)),
  )
  return shared.find((subnet) => !subnet.includes(':')) ?? shared[0] ?? null
}

/** Rented servers can share a subnet too, but its other addresses belong to other customers. */
export function isOnPrivateLan(nodes: AddressedNodes): boolean {
  const subnet = findSharedSubnet(nodes)
  return subnet !== null && isPrivateAddress(subnet.split('/')[0]!)
}

/** The first of the candidates that guests in these subnets can reach, for each address family. */
export function chooseLanGateways(candidates: readonly string[], subnets: readonly string[]): readonly string[] {
  const gateways = candidates.filter(
    (ip) => parseIpAddress(ip) !== null && [...subnets, 'fe80::/10'].some((subnet) => isIpInSubnet(ip, subnet)),
  )
  return [4, 6].flatMap((family) => gateways.find((ip) => ipFamily(ip) === family) ?? [])
}
