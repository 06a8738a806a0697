/** The inbound connections of a host. Pure. */
import type { Endpoint, Socket } from './parse-sockets.ts'
import { addressKey } from './ranges.ts'
import type { HostNetwork } from './read-network.ts'

/** All connections from one address to one listening port. */
export interface Connection {
  readonly protocol: 'tcp' | 'udp'
  readonly peer: string
  readonly local: string
  readonly port: number
}

/**
 * The established connections to the host's listening ports, except those from the host itself. `others`: the lab's other hosts. A UDP server rarely
 * connects its socket, so the clients' connected sockets count as well.
 */
export function inboundConnections(own: HostNetwork, others: readonly HostNetwork[]): readonly Connection[] {
  const isOwn = addressTest(own)
  const udpClients = others.flatMap((other) =>
    other.established
      .filter(({ protocol, peer }) => protocol === 'udp' && isOwn(peer.ip) && !addressTest(other)(peer.ip))
      .map(({ protocol, local, peer }): Socket => ({ protocol, local: peer, peer: local })),
  )
  const connections = new Map<string, Connection>()
  for (const { protocol, local, peer } of [...own.established, ...udpClients]) {
    const isServed = own.listeners.some((listener) => listener.protocol === protocol && serves(listener.local, local))
    if (!isServed || isOwn(peer.ip) || peer.ip === local.ip) continue
    const connection = { protocol, peer: peer.ip, local: local.ip, port: local.port }
    connections.set(JSON.stringify(connection), connection)
  }
  return [...connections.values()]
}

function addressTest({ addresses }: HostNetwork): (ip: string) => boolean {
  const keys = new Set(addresses.map(({ ip }) => addressKey(ip)))
  return (ip) => ip.startsWith('127.') || ip === '::1' || keys.has(addressKey(ip))
}

/** ss prints "*" for a socket that accepts both families. Older versions print "[::]" for it. */
function serves(listener: Endpoint, local: Endpoint): boolean {
  if (listener.port !== local.port) return false
  return ['*', '::', local.ip].includes(listener.ip) || (listener.ip === '0.0.0.0' && !local.ip.includes(':'))
}
