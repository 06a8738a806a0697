/** Where peers connect to each node. */
import type { Host, Lab } from '../../renderer.ts'
import { isIpAddress, isPrivateAddress } from '../../shared/network/subnet.ts'
import type { PeerTunnel } from './tunnel.ts'

export interface NodeEndpoint {
  /** An IP address or a DNS name. Empty if the node has no address. */
  readonly address: string
  readonly port: number
}

export function findNodeEndpoint(lab: Lab, { endpoints, port }: PeerTunnel, node: Host): NodeEndpoint {
  const override = Object.hasOwn(endpoints, node.name) ? endpoints[node.name] : undefined
  if (override !== undefined) return parseEndpoint(override, port)
  const publicAddresses = listPublicAddresses(lab, node)
  const candidates = [
    ...publicAddresses.filter((ip) => !ip.includes(':')),
    node.reachedAt,
    ...publicAddresses,
    node.addresses[lab.management.network]?.addresses[0]?.ip,
  ]
  return { address: candidates.find((address) => address !== undefined) ?? '', port }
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
    .filter(({ network, gateways }) => {
      return networks[network]?.carrier === 'physical' && (network === management.network || gateways.length > 0)
    })
    .toSorted((a, b) => Number(b.network === management.network) - Number(a.network === management.network))
    .flatMap(({ addresses }) => addresses.map(({ ip }) => ip))
    .filter((ip) => !isPrivateAddress(ip))
}
