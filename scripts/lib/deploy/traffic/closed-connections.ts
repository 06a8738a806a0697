/** Finds the connections to a host that its new packet filter would no longer accept. Pure. */
import type { AcceptRule } from '../../../../renderers/renderer.ts'
import type { LabIpAddressIndex, LabHostMatchedByIp } from './address-book.ts'
import { expectedCephConnections, isCephConnection, listCephListeners } from './ceph.ts'
import { inboundConnections, type InboundConnection } from './inbound-connections.ts'
import type { PacketFilterChange } from './filter-changes.ts'
import { matchingAcceptRules, type InboundTraffic } from './filter-rules.ts'
import { canonicalIpAddressKey, portListContainsRange, isWithinSubnet, toPortRange } from './address-and-port-ranges.ts'
import { expectedMeshConnections } from './mesh-routes.ts'
import type { HostSocketsAndAddresses } from './read-network.ts'
import type { LiveHostRoute } from './parse-routes.ts'

export interface ConnectionBlockedByNewFilter extends InboundConnection {
  readonly host: string
  /** Null for a client outside the lab. */
  readonly client: LabHostMatchedByIp | null
  /** True if this change deliberately removes the flow, this port or this client from the lab. */
  readonly isIntended: boolean
  readonly isCeph: boolean
  /** False for a connection that Ceph or a neighbour in a mesh is expected to open. */
  readonly isEstablished: boolean
}

export interface HostWithStricterPacketFilter extends PacketFilterChange {
  /** Whether the host's filter is currently active. */
  readonly isEnforced: boolean
  /** Whether the rollout may move the host's addresses to other interfaces. */
  readonly movesAddresses: boolean
  readonly sshPorts: readonly number[]
  /** The hosts of the lab that the deployer's SSH connection may come from. */
  readonly deployerHosts: readonly string[]
  /** Whether the lab has services/ceph.yaml. */
  readonly isCephDescribed?: boolean
}

/** `networks` has the reports of all hosts, including the one that closes ports. */
export function findConnectionsBlockedByNewFilter(
  closingHost: HostWithStricterPacketFilter,
  networks: ReadonlyMap<string, HostSocketsAndAddresses>,
  addressIndex: LabIpAddressIndex,
): readonly ConnectionBlockedByNewFilter[] {
  const { host, before, after } = closingHost
  const network = networks.get(host)
  if (network === undefined) return []
  const established = inboundConnections(
    network,
    [...networks.values()].filter((other) => other !== network),
  )
  const expected =
    network.cephNetworks === null
      ? []
      : expectedCephConnections(network, addressIndex.otherNodes(host), closingHost.isCephDescribed)
  const routes = listLastingRoutesToNodes(closingHost, network, addressIndex)
  return [...established, ...expected, ...expectedMeshConnections(routes, after.rules)].flatMap(
    (connection, index): readonly ConnectionBlockedByNewFilter[] => {
      const client = addressIndex.findPeer(connection.peer)
      const inbound = toInboundTraffic(connection, network)
      const routed = routes
        .filter(({ peer }) => isWithinSubnet(connection.peer, peer))
        .map((route) => ({ ...inbound, interfaces: [route.interface] }))
      const now = (routed.length > 0 ? routed : [inbound]).find((path) => {
        const later = closingHost.movesAddresses ? withPlannedInterfaces(path, network, addressIndex) : path
        return matchingAcceptRules(after.rules, later).length === 0
      })
      if (now === undefined || isDeployerConnection(closingHost, network, connection, client)) return []
      const accepting = matchingAcceptRules(before?.rules ?? [], now)
      if (closingHost.isEnforced && accepting.length === 0) return []
      const isCeph = isCephConnection(network, connection)
      // Removing services/ceph.yaml or a node from it stops no daemon, so the other nodes still need these ports.
      const isStillNeeded =
        isCeph &&
        listCephListeners(network.listeners).length > 0 &&
        accepting.some(({ title }) => title.startsWith('Ceph')) &&
        addressIndex.otherNodes(host).some((ips) => ips.includes(connection.peer))
      const isIntended =
        !isStillNeeded &&
        accepting.length > 0 &&
        accepting.every((rule) => wasRemovedFromLab(rule, after.rules, connection, addressIndex))
      return [{ ...connection, host, client, isIntended, isCeph, isEstablished: index < established.length }]
    },
  )
}

/** Omits the routes over an interface of the lab that this rollout may remove, such as a WireGuard detour. */
function listLastingRoutesToNodes(
  { host, before, movesAddresses }: HostWithStricterPacketFilter,
  { hostRoutes = [] }: HostSocketsAndAddresses,
  addressIndex: LabIpAddressIndex,
): readonly LiveHostRoute[] {
  if (hostRoutes.length === 0) return []
  const nodes = new Set(addressIndex.otherNodes(host).flat().map(canonicalIpAddressKey))
  const changing = new Set(movesAddresses ? before?.rules.map((rule) => rule.interface) : [])
  return hostRoutes.filter((route) => nodes.has(canonicalIpAddressKey(route.peer)) && !changing.has(route.interface))
}

/**
 * Assumes that a packet arrives on the interface of the peer's subnet. A routed packet usually arrives on the interface
 * of its destination address.
 */
function toInboundTraffic(
  { protocol, peer, local, port }: InboundConnection,
  { addresses }: HostSocketsAndAddresses,
): InboundTraffic {
  const onLink = addresses.filter(({ subnet }) => isWithinSubnet(peer, subnet))
  const arrival =
    onLink.length > 0
      ? onLink
      : addresses.filter(({ ip }) => canonicalIpAddressKey(ip) === canonicalIpAddressKey(local))
  const interfaces = arrival.length === 0 ? null : arrival.map((address) => address.interface)
  return { protocol, source: peer, ports: port, interfaces }
}

function withPlannedInterfaces(
  inbound: InboundTraffic,
  { addresses }: HostSocketsAndAddresses,
  addressIndex: LabIpAddressIndex,
): InboundTraffic {
  const { interfaces } = inbound
  if (interfaces === null) return inbound
  const planned = addresses
    .filter((address) => interfaces.includes(address.interface))
    .flatMap(({ ip }) => {
      const name = addressIndex.labAddress(ip)?.interface
      // In a mesh, the address is on its planned interface already, and stays on the others too.
      return addresses.some((other) => other.ip === ip && other.interface === name) ? [] : (name ?? [])
    })
  return { ...inbound, interfaces: [...interfaces, ...planned] }
}

/**
 * The deployer's connection is exempt, because the step itself tests a new SSH connection and rolls back if that fails.
 */
function isDeployerConnection(
  closingHost: HostWithStricterPacketFilter,
  network: HostSocketsAndAddresses,
  connection: InboundConnection,
  client: LabHostMatchedByIp | null,
): boolean {
  if (connection.protocol !== 'tcp' || !closingHost.sshPorts.includes(connection.port)) return false
  if (network.deployer !== null && canonicalIpAddressKey(network.deployer) === canonicalIpAddressKey(connection.peer))
    return true
  return client === null ? network.deployer === null : closingHost.deployerHosts.includes(client.host ?? '')
}

/**
 * Whether the lab has removed the flow, port or client that made this rule accept the connection. Narrowing a range of
 * ports or addresses does not count, because the author may not know what uses the rest of the range.
 */
function wasRemovedFromLab(
  rule: AcceptRule,
  after: readonly AcceptRule[],
  connection: InboundConnection,
  addressIndex: LabIpAddressIndex,
): boolean {
  const { protocol, peer, port } = connection
  const sameFlow = after.filter((other) => other.title === rule.title && other.protocol === protocol)
  const entries = rule.ports.filter((ports) => portListContainsRange([ports], port)).map(toPortRange)
  const remaining = sameFlow.flatMap((other) => other.ports.map(toPortRange))
  if (!entries.some(([first, last]) => remaining.some(([from, to]) => from <= last && first <= to))) return true
  if (!portListContainsRange(remaining, port) || rule.from === null) return false
  const accepts = (source: string): boolean =>
    matchingAcceptRules(sameFlow, { protocol, source, ports: port, interfaces: null }).length > 0
  if (accepts(peer)) return false
  if (
    rule.from.some((source) => canonicalIpAddressKey(source) === canonicalIpAddressKey(peer) && !source.includes('/'))
  )
    return true
  // The client gets a new address in this run, and the flow follows it.
  const moved = addressIndex.labAddress(peer) === undefined ? addressIndex.findPeer(peer)?.host : undefined
  return typeof moved === 'string' && addressIndex.hostAddresses(moved).some(accepts)
}
