/** Derives a host's inbound connections from its sockets. Pure. */
import type { SocketEndpoint, SocketTableEntry } from './parse-sockets.ts'
import { canonicalIpAddressKey } from './address-and-port-ranges.ts'
import type { HostSocketsAndAddresses } from './read-network.ts'

/** Represents all connections from one address to one listening port. */
export interface InboundConnection {
  readonly protocol: 'tcp' | 'udp'
  readonly peer: string
  readonly local: string
  readonly port: number
}

/**
 * Returns the established connections to the host's listening ports, except those from the host itself. A UDP server
 * rarely connects its socket, so the connected UDP sockets of the lab's other hosts (`others`) count as well.
 */
export function inboundConnections(
  network: HostSocketsAndAddresses,
  others: readonly HostSocketsAndAddresses[],
): readonly InboundConnection[] {
  const isLocal = localAddressMatcher(network)
  const udpClients = others.flatMap((other) =>
    other.established
      .filter(({ protocol, peer }) => protocol === 'udp' && isLocal(peer.ip) && !localAddressMatcher(other)(peer.ip))
      .map(({ protocol, local, peer }): SocketTableEntry => ({ protocol, local: peer, peer: local })),
  )
  const connections = new Map<string, InboundConnection>()
  for (const { protocol, local, peer } of [...network.established, ...udpClients]) {
    const isServed = network.listeners.some(
      (listener) => listener.protocol === protocol && listensOn(listener.local, local),
    )
    if (!isServed || isLocal(peer.ip) || peer.ip === local.ip) continue
    const connection = { protocol, peer: peer.ip, local: local.ip, port: local.port }
    connections.set(JSON.stringify(connection), connection)
  }
  return [...connections.values()]
}

function localAddressMatcher({ addresses }: HostSocketsAndAddresses): (ip: string) => boolean {
  const keys = new Set(addresses.map(({ ip }) => canonicalIpAddressKey(ip)))
  return (ip) => ip.startsWith('127.') || ip === '::1' || keys.has(canonicalIpAddressKey(ip))
}

/** ss prints "*" for a socket that accepts both families. Older versions print "[::]" for it. */
function listensOn(listener: SocketEndpoint, local: SocketEndpoint): boolean {
  if (listener.port !== local.port) return false
  return ['*', '::', local.ip].includes(listener.ip) || (listener.ip === '0.0.0.0' && !local.ip.includes(':'))
}
