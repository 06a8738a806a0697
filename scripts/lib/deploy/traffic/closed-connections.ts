/** Finds the connections to a host that its new packet filter would no longer accept. Pure. */
import type { AcceptRule } from '../../../../renderers/renderer.ts'
import type { AddressBook, LabHostMatchedByIp } from './address-book.ts'
import {
  expectedCephConnections,
  isCephConnection,
  listCephListeners,
  inboundConnections,
  expectedMeshConnections,
  type InboundConnection,
} from './connections.ts'
import { matchingAcceptRules, type PacketFilterChange, type InboundTraffic } from './packet-filter.ts'
import { ipKey, containsPorts, isWithinSubnet, toPortRange, isSameIp } from './ranges.ts'
import type { HostNetwork, LiveHostRoute, HostNetworks } from './read-network.ts'

export interface ClosedConnection extends InboundConnection {
  readonly host: string
  /** Null for a client outside the lab. */
  readonly client: LabHostMatchedByIp | null
  /** True if this change deliberately removes the flow, this port or this client from the lab. */
  readonly isIntended: boolean
  readonly isCeph: boolean
  /** False for a connection that Ceph or a neighbour in a mesh is expected to open. */
  readonly isEstablished: boolean
}

export interface ClosingHost extends PacketFilterChange {
  /** Whether the host's filter is currently active. */
  readonly isEnforced: boolean
  /** Whether the rollout may move the host's addresses to other interfaces. */
  readonly movesAddresses: boolean
  readonly sshPorts: readonly number[]
  /** The hosts of the lab that the deployer's SSH connection may come from. */
  readonly deployerHosts: readonly string[]
  /** Whether the lab has services/ceph.yaml. */
  readonly isCephDescribed: boolean
}

/** `networks` has the reports of all hosts, including the one that closes ports. */
export function findClosedConnections(
  closing: ClosingHost,
  networks: HostNetworks,
  book: AddressBook,
): ClosedConnection[] {
  const { host, before, after, isCephDescribed } = closing
  const network = networks.get(host)
  if (network === undefined) return []
  const others = [...networks.values()].filter((other) => other !== network)
  const established = inboundConnections(network, others)
  const ceph =
    network.cephNetworks === null ? [] : expectedCephConnections(network, book.otherNodes(host), isCephDescribed)
  const routes = listLastingRoutesToNodes(closing, network, book)
  const mesh = routes.flatMap((route) => expectedMeshConnections(route, after.rules))
  const closed: ClosedConnection[] = []
  for (const [index, connection] of [...established, ...ceph, ...mesh].entries()) {
    const client = book.findPeer(connection.peer)
    const inbound = toInboundTraffic(connection, network)
    const routed = routes
      .filter(({ peer }) => isWithinSubnet(connection.peer, peer))
      .map((route) => ({ ...inbound, interfaces: [route.interface] }))
    const now = (routed.length > 0 ? routed : [inbound]).find((path) => {
      const later = closing.movesAddresses ? withPlannedInterfaces(path, network, book) : path
      return matchingAcceptRules(after.rules, later).length === 0
    })
    if (now === undefined || isDeployerConnection(closing, network, connection, client)) continue
    const accepting = matchingAcceptRules(before?.rules ?? [], now)
    if (closing.isEnforced && accepting.length === 0) continue
    const isCeph = isCephConnection(network, connection)
    // Removing services/ceph.yaml or a node from it stops no daemon, so the other nodes still need these ports.
    const isStillNeeded =
      isCeph &&
      listCephListeners(network.listeners).length > 0 &&
      accepting.some(({ title }) => title.startsWith('Ceph')) &&
      book.otherNodes(host).some((ips) => ips.includes(connection.peer))
    const isIntended =
      !isStillNeeded &&
      accepting.length > 0 &&
      accepting.every((rule) => wasRemovedFromLab(rule, after.rules, connection, book))
    closed.push({ ...connection, host, client, isIntended, isCeph, isEstablished: index < established.length })
  }
  return closed
}

/** Omits the routes over an interface of the lab that this rollout may remove, such as a WireGuard detour. */
function listLastingRoutesToNodes(closing: ClosingHost, network: HostNetwork, book: AddressBook): LiveHostRoute[] {
  const { host, before, movesAddresses } = closing
  const { hostRoutes = [] } = network
  if (hostRoutes.length === 0) return []
  const nodes = new Set(book.otherNodes(host).flat().map(ipKey))
  const changing = new Set(movesAddresses ? before?.rules.map((rule) => rule.interface) : [])
  return hostRoutes.filter((route) => nodes.has(ipKey(route.peer)) && !changing.has(route.interface))
}

/**
 * Assumes that a packet arrives on the interface of the peer's subnet. A routed packet usually arrives on the interface
 * of its destination address.
 */
function toInboundTraffic(connection: InboundConnection, { addresses }: HostNetwork): InboundTraffic {
  const { protocol, peer, local, port } = connection
  const onLink = addresses.filter(({ subnet }) => isWithinSubnet(peer, subnet))
  const arrival = onLink.length > 0 ? onLink : addresses.filter(({ ip }) => isSameIp(ip, local))
  const interfaces = arrival.length === 0 ? null : arrival.map((address) => address.interface)
  return { protocol, source: peer, ports: port, interfaces }
}

function withPlannedInterfaces(inbound: InboundTraffic, { addresses }: HostNetwork, book: AddressBook): InboundTraffic {
  const { interfaces } = inbound
  if (interfaces === null) return inbound
  const planned = addresses
    .filter((address) => interfaces.includes(address.interface))
    .flatMap(({ ip }) => {
      const name = book.labAddress(ip)?.interface
      // In a mesh, the address is on its planned interface already, and stays on the others too.
      return addresses.some((other) => other.ip === ip && other.interface === name) ? [] : (name ?? [])
    })
  return { ...inbound, interfaces: [...interfaces, ...planned] }
}

/** That connection is exempt, because the step itself tests a new SSH connection and rolls back if that fails. */
function isDeployerConnection(
  closing: ClosingHost,
  network: HostNetwork,
  connection: InboundConnection,
  client: LabHostMatchedByIp | null,
): boolean {
  if (connection.protocol !== 'tcp' || !closing.sshPorts.includes(connection.port)) return false
  if (network.deployer !== null && isSameIp(network.deployer, connection.peer)) return true
  return client === null ? network.deployer === null : closing.deployerHosts.includes(client.host ?? '')
}

/**
 * Whether the lab has removed the flow, port or client that made this rule accept the connection. Narrowing a range of
 * ports or addresses does not count, because the author may not know what uses the rest of the range.
 */
function wasRemovedFromLab(
  rule: AcceptRule,
  after: readonly AcceptRule[],
  connection: InboundConnection,
  book: AddressBook,
): boolean {
  const { protocol, peer, port } = connection
  const sameFlow = after.filter((other) => other.title === rule.title && other.protocol === protocol)
  const entries = rule.ports.filter((ports) => containsPorts([ports], port)).map(toPortRange)
  const remaining = sameFlow.flatMap((other) => other.ports.map(toPortRange))
  if (!entries.some(([first, last]) => remaining.some(([from, to]) => from <= last && first <= to))) return true
  if (!containsPorts(remaining, port) || rule.from === null) return false
  const accepts = (source: string): boolean =>
    matchingAcceptRules(sameFlow, { protocol, source, ports: port, interfaces: null }).length > 0
  if (accepts(peer)) return false
  if (rule.from.some((source) => isSameIp(source, peer) && !source.includes('/'))) return true
  // The client gets a new address in this run, and the flow follows it.
  const moved = book.labAddress(peer) === undefined ? book.findPeer(peer)?.host : undefined
  return typeof moved === 'string' && book.hostAddresses(moved).some(accepts)
}
