import { nodesIn, serviceOf, type Lab, type PerHost } from '../renderer.ts'
import { behindNat, byHost, endpointsOf, type VpnPeer } from '../shared/network/vpn.ts'
import type { WireguardService } from './schema.ts'

export type WireguardSettings = { readonly vpns: Readonly<Record<string, Vpn>> }

/** One VPN as one host sees it. */
export type Vpn = {
  readonly network: string
  readonly interface: string
  readonly subnets: readonly string[]
  readonly mtu: number
  readonly port: number
  readonly over: string
  readonly detours: boolean
  readonly self: Peer
  readonly peers: readonly Peer[]
}

export type Peer = VpnPeer & { readonly id: number; readonly isHidden: boolean }

/** With detours a node's id numbers an interface and a port. */
export const highestId = 32
/** What a line of 1500 bytes leaves, over IPv4 and IPv6. */
const unsaidMtu = 1420

export function settings(lab: Lab): PerHost<WireguardSettings> {
  const { over = '', networks = {} } = serviceOf<WireguardService>(lab, 'wireguard') ?? {}
  const vpns = Object.entries(networks).flatMap(([network, { port, keys, detours = false }]) => {
    const found = nodesIn(lab, network).map((node) => ({
      host: node.name,
      id: node.id ?? 0,
      endpoints: endpointsOf(node, over),
      addresses: node.addresses[network]?.addresses ?? [],
      ...(keys === 'secrets' ? {} : { key: 'on-host' as const }),
    }))
    const hidden = behindNat(found)
    const all = found.map((peer): Peer => ({ ...peer, isHidden: hidden.has(peer.host) }))
    const { interface: name, mtu, subnets = [] } = lab.networks[network] ?? {}
    const common = { network, interface: name ?? network, subnets, mtu: mtu ?? unsaidMtu, port, over, detours }
    return all.map((self): Vpn => ({ ...common, self, peers: all.filter((peer) => peer !== self) }))
  })
  return byHost(lab, vpns)
}

/** A peer has one endpoint: its first in a family that both have. Null where it has to speak first, or where they have none in common. */
export function endpointFor(self: Peer, peer: Peer): string | null {
  if (peer.isHidden && !self.isHidden) return null
  return peer.endpoints.find((ip) => self.endpoints.some((own) => own.includes(':') === ip.includes(':'))) ?? null
}
