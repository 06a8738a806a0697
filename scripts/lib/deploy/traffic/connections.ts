/** Lists the connections to a host: those that its sockets show, and those that Ceph or a mesh will open. Pure. */
import type { PortOrRange, AcceptRule } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { SocketEndpoint, SocketTableEntry, HostNetwork, LiveHostRoute } from './read-network.ts'
import { ipKey, containsPorts, isWithinSubnet, toPortRange } from './ranges.ts'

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
export function inboundConnections(network: HostNetwork, others: readonly HostNetwork[]): InboundConnection[] {
  const isLocal = localAddressMatcher(network)
  const udpClients = others.flatMap((other) =>
    other.established
      .filter(({ protocol, peer }) => protocol === 'udp' && isLocal(peer.ip) && !localAddressMatcher(other)(peer.ip))
      .map(({ protocol, local, peer }): SocketTableEntry => ({ protocol, local: peer, peer: local })),
  )
  const connections = new Map<string, InboundConnection>()
  for (const { protocol, local, peer } of [...network.established, ...udpClients]) {
    const isServed = network.listeners.some((each) => each.protocol === protocol && listensOn(each.local, local))
    if (!isServed || isLocal(peer.ip) || peer.ip === local.ip) continue
    const connection = { protocol, peer: peer.ip, local: local.ip, port: local.port }
    connections.set(JSON.stringify(connection), connection)
  }
  return [...connections.values()]
}

function localAddressMatcher({ addresses }: HostNetwork): (ip: string) => boolean {
  const keys = new Set(addresses.map(({ ip }) => ipKey(ip)))
  return (ip) => ip.startsWith('127.') || ip === '::1' || keys.has(ipKey(ip))
}

/** ss prints "*" for a socket that accepts both families. Older versions print "[::]" for it. */
function listensOn(listener: SocketEndpoint, local: SocketEndpoint): boolean {
  if (listener.port !== local.port) return false
  return ['*', '::', local.ip].includes(listener.ip) || (listener.ip === '0.0.0.0' && !local.ip.includes(':'))
}

/** The ports of monitors, then those of OSDs, managers and metadata servers ("Network Configuration Reference"). */
export const cephPorts: readonly PortOrRange[] = [3300, 6789, [6800, 7568]]

export function isCephConnection({ cephNetworks }: HostNetwork, { protocol, port }: InboundConnection): boolean {
  return cephNetworks !== null && protocol === 'tcp' && containsPorts(cephPorts, port)
}

export function listCephListeners(listeners: HostNetwork['listeners']) {
  return listeners.filter(({ protocol, local }) => protocol === 'tcp' && containsPorts(cephPorts, local.port))
}

/**
 * Returns the connections that the other nodes will open to a node that has /etc/pve/ceph.conf, because Ceph's daemons
 * connect on demand. `nodes` lists the addresses of each other node, management address first. If no daemon listens yet,
 * the first port of each range is used. If the lab describes Ceph (`isDescribed`), only a node with a listening daemon
 * expects connections, and only in its own networks.
 */
export function expectedCephConnections(
  { cephNetworks, listeners, addresses }: HostNetwork,
  nodes: readonly (readonly string[])[],
  isDescribed: boolean,
): readonly InboundConnection[] {
  if (cephNetworks === null) return []
  const isInCephNetwork = (ip: string) => cephNetworks.some((net) => isWithinSubnet(ip, net))
  const peers = nodes.flatMap((ips) => (cephNetworks.length === 0 ? ips.slice(0, 1) : ips.filter(isInCephNetwork)))
  const open = listCephListeners(listeners)
  if (isDescribed && open.length === 0) return []
  const ports = open.length > 0 ? open.map(({ local }) => local.port) : cephPorts.map((range) => toPortRange(range)[0])
  return unique(peers).flatMap((peer) => {
    if (addresses.some(({ ip }) => ip === peer)) return []
    const shared = cephNetworks.filter((net) => isWithinSubnet(peer, net))
    const routed = addresses.find(({ ip }) => shared.some((net) => isWithinSubnet(ip, net)))
    const local = (addresses.find(({ subnet }) => isWithinSubnet(peer, subnet)) ?? routed)?.ip ?? ''
    if (isDescribed && local === '') return []
    return unique(ports).map((port): InboundConnection => ({ protocol: 'tcp', peer, local, port }))
  })
}

/**
 * In a mesh without a switch, a host route chooses the link to each neighbour. Returns the connections that a rule
 * allows for the neighbour, but on another interface than the route's. The sockets do not show them all, because
 * corosync does not connect its UDP sockets.
 */
export function expectedMeshConnections(route: LiveHostRoute, rules: readonly AcceptRule[]): InboundConnection[] {
  const { peer, interface: name } = route
  return rules
    .filter((rule) => (rule.interface ?? name) !== name && rule.from?.some((from) => isWithinSubnet(peer, from)))
    .flatMap(({ protocol, ports }) => ports.map((port) => ({ protocol, peer, local: '', port: toPortRange(port)[0] })))
}
