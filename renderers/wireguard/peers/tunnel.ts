/** The tunnel that all peers share: its port, its addresses and its keys, with their defaults. */
import { createHash } from 'node:crypto'
import { serviceDefinition, type Lab, type SecretPlaceholder } from '../../renderer.ts'
import type { WireguardService } from '../schema.ts'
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
  const { peers = {} } = serviceDefinition<WireguardService>(lab, 'wireguard') ?? {}
  return Object.entries(peers).toSorted(([a], [b]) => (a < b ? -1 : 1))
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
