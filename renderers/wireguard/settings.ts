/** Derives each node's view of its VPNs from the lab. */
import { listNodes, serviceDefinition, type Lab, type PerHost } from '../renderer.ts'
import { findHostsBehindNat, groupVpnsByHost, type VpnPeer } from '../shared/network/vpn.ts'
import { listIpsInNetwork } from '../shared/network/attachments.ts'
import type { PeerInterfaceSettings } from './peers/settings.ts'
import type { WireguardService } from './schema.ts'

export type WireguardSettings = {
  readonly vpns: Readonly<Record<string, WireguardVpn>>
  /** Absent if the lab has no "peers". */
  readonly remoteAccess?: PeerInterfaceSettings
}

/** One VPN from the perspective of one host. */
export type WireguardVpn = {
  readonly network: string
  readonly interface: string
  readonly subnets: readonly string[]
  readonly mtu: number
  readonly port: number
  readonly over: string
  readonly detours: boolean
  readonly self: WireguardPeer
  readonly peers: readonly WireguardPeer[]
}

export type WireguardPeer = VpnPeer & { readonly id: number; readonly isHidden: boolean }

/** With rerouting ("detours"), node IDs are limited, because each ID determines an interface name and a port. */
export const maxDetourNodeId = 32
/** Fits into a 1500-byte link over both IPv4 and IPv6. */
export const defaultWireguardMtu = 1420

export function wireguardSettingsByHost(lab: Lab): PerHost<WireguardSettings> {
  const { over = '', networks = {} } = serviceDefinition<WireguardService>(lab, 'wireguard') ?? {}
  const vpns = Object.entries(networks).flatMap(([network, { port, keys, detours = false }]) => {
    const nodes = listNodes(lab, network).map((node) => ({
      host: node.name,
      id: node.id ?? 0,
      endpoints: listIpsInNetwork(node, over),
      addresses: node.addresses[network]?.addresses ?? [],
      ...(keys === 'secrets' ? {} : { key: 'on-host' as const }),
    }))
    const natHosts = findHostsBehindNat(nodes)
    const allPeers = nodes.map((peer): WireguardPeer => ({ ...peer, isHidden: natHosts.has(peer.host) }))
    const { interface: name, subnets = [] } = lab.networks[network] ?? {}
    const mtu = lab.networks[network]?.mtu ?? defaultWireguardMtu
    const common = { network, interface: name ?? network, subnets, mtu, port, over, detours }
    return allPeers.map((self): WireguardVpn => ({ ...common, self, peers: allPeers.filter((peer) => peer !== self) }))
  })
  return groupVpnsByHost(lab, vpns)
}

/**
 * A peer can have only one endpoint, so this returns its first address in a family that both hosts have. Returns null
 * if the peer is behind NAT and must connect first, or if there is no common family.
 */
export function peerEndpointIp(self: WireguardPeer, peer: WireguardPeer): string | null {
  if (peer.isHidden && !self.isHidden) return null
  return peer.endpoints.find((ip) => self.endpoints.some((selfIp) => selfIp.includes(':') === ip.includes(':'))) ?? null
}

/** The name of the interface that reroutes traffic through one peer. */
export function detourInterfaceName(main: string, id: number): string {
  return `${main}-${id}`
}
