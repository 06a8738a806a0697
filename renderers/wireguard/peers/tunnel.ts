/** The tunnel that all peers share: its port, addresses and keys, and where peers connect to each node. */
import { createHash } from 'node:crypto'
import { serviceDefinition, type Lab, type SecretPlaceholder, type Host } from '../../renderer.ts'
import type { WireguardService } from '../schema.ts'
import { isIpAddress, isPrivateAddress } from '../../shared/network/subnet.ts'
import { sortedEntries } from '../../shared/collections.ts'
import { formatAddress, parseAddressSpan } from './address-set.ts'

export type PeerDefinition = NonNullable<WireguardService['peers']>[string]

export type PeerTunnel = Required<Omit<NonNullable<WireguardService['remoteAccess']>, 'dns'>> & {
  readonly dns?: readonly string[]
}

const defaults = {
  // Below the port that "quorate init" gives a VPN, so that it is also outside the range of its detours.
  port: 51800,
  subnet: '10.213.0.0/16',
  // The minimum for IPv6. It fits mobile networks, and every VPN between the nodes.
  mtu: 1280,
  keys: 'on-host',
  endpoints: {},
} as const

/** The last 32 bits of an IPv6 address in the tunnel are its IPv4 address. */
export const tunnelIpv6Subnet = 'fd71:7065:6572::/64'

export function readPeerTunnel(lab: Lab): PeerTunnel {
  return { ...defaults, ...serviceDefinition<WireguardService>(lab, 'wireguard')?.remoteAccess }
}

/** Sorted by name. */
export function listPeerDefinitions(lab: Lab): readonly (readonly [string, PeerDefinition])[] {
  return sortedEntries(serviceDefinition<WireguardService>(lab, 'wireguard')?.peers ?? {})
}

/** Every node has this address, so a peer finds the node that it is connected to there. */
export function nodeTunnelAddress({ subnet }: PeerTunnel): string {
  return formatAddress(4, parseAddressSpan(subnet).first + 1n)
}

/** Depends only on the peer's own name and the subnet. Changing this function would invalidate all profiles. */
export function peerTunnelAddress({ subnet }: PeerTunnel, name: string, { address }: PeerDefinition): string {
  if (address !== undefined) return address
  const { first, last } = parseAddressSpan(subnet)
  const hash = BigInt(createHash('sha256').update(name).digest().readUInt32BE())
  return formatAddress(4, first + 2n + (hash % (last - first - 2n)))
}

export function toTunnelIpv6Address(ipv4: string): string {
  return formatAddress(6, parseAddressSpan(tunnelIpv6Subnet).first + parseAddressSpan(ipv4).first)
}

export function nodeKeyPlaceholder(
  node: string,
  keys: PeerTunnel['keys'],
  half: 'private' | 'public',
): SecretPlaceholder {
  const origin = keys === 'on-host' ? { madeOn: node } : {}
  return { secret: `wireguard.peers.${node}`, kind: 'x25519-key-pair', half, ...origin }
}

export interface NodeEndpoint {
  /** An IP address or a DNS name. Empty if the node has no address. */
  readonly address: string
  readonly port: number
}

export function findNodeEndpoint(lab: Lab, { endpoints, port }: PeerTunnel, node: Host): NodeEndpoint {
  const override = Object.hasOwn(endpoints, node.name) ? endpoints[node.name] : undefined
  if (override !== undefined) return parseEndpoint(override, port)
  const publicAddresses = listPublicAddresses(lab, node)
  const ipv4 = publicAddresses.find((ip) => !ip.includes(':'))
  const managementAddress = node.addresses[lab.management.network]?.addresses[0]?.ip
  return { address: ipv4 ?? node.reachedAt ?? publicAddresses[0] ?? managementAddress ?? '', port }
}

function parseEndpoint(text: string, defaultPort: number): NodeEndpoint {
  const [, bracketed, plain, port] = /^(?:\[(.*)\]|([^:]*))(?::(\d+))?$/.exec(text) ?? []
  return { address: bracketed ?? plain ?? text, port: port === undefined ? defaultPort : Number(port) }
}

export function formatEndpoint({ address, port }: NodeEndpoint): string {
  return `${address.includes(':') ? `[${address}]` : address}:${port}`
}

/**
 * The addresses that stay outside the tunnel for the sake of this node's endpoint. A profile that routed its own endpoint
 * would not work, and one that routed another node's would make a deployment from the peer depend on the tunnel.
 */
export function listEndpointAddresses(lab: Lab, tunnel: PeerTunnel, node: Host): readonly string[] {
  const { address } = findNodeEndpoint(lab, tunnel, node)
  const publicAddresses = listPublicAddresses(lab, node)
  // A DNS name may resolve to any of the public addresses.
  return !isIpAddress(address) || publicAddresses.includes(address) ? publicAddresses : [address]
}

/** Those of the management network come first. */
function listPublicAddresses({ networks, management }: Lab, node: Host): readonly string[] {
  return Object.values(node.addresses)
    .filter(({ network }) => networks[network]?.carrier === 'physical')
    .filter(({ network, gateways }) => network === management.network || gateways.length > 0)
    .toSorted((a, b) => Number(b.network === management.network) - Number(a.network === management.network))
    .flatMap(({ addresses }) => addresses.map(({ ip }) => ip))
    .filter((ip) => !isPrivateAddress(ip))
}
