/** The connections to a host that its new packet filter would not accept again. Pure. */
import type { AcceptRule } from '../../../../renderers/renderer.ts'
import type { AddressBook, Peer } from './address-book.ts'
import { expectedCephConnections, isCephConnection } from './ceph.ts'
import { inboundConnections, type Connection } from './connections.ts'
import type { FilterChange } from './filter-changes.ts'
import { matchingRules, type Inbound } from './filter-rules.ts'
import { addressKey, containsPorts, isWithin, portRange } from './ranges.ts'
import type { HostNetwork } from './read-network.ts'

export interface ClosedConnection extends Connection {
  readonly host: string
  /** Null for a client outside the lab. */
  readonly client: Peer | null
  /** The lab has just removed the flow, this port or this client. */
  readonly isIntended: boolean
  readonly isCeph: boolean
  /** False for a connection that Ceph is expected to open. */
  readonly isEstablished: boolean
}

export interface ClosingHost extends FilterChange {
  /** Whether the host drops packets now. */
  readonly isEnforced: boolean
  /** Whether the rollout may move its addresses to other interfaces. */
  readonly movesAddresses: boolean
  readonly sshPorts: readonly number[]
  /** The hosts of the lab that the deployer's SSH connection may come from. */
  readonly deployerHosts: readonly string[]
}

/** `networks`: by host, including the closing one. */
export function closedConnections(
  closing: ClosingHost,
  networks: ReadonlyMap<string, HostNetwork>,
  book: AddressBook,
): readonly ClosedConnection[] {
  const { host, before, after } = closing
  const own = networks.get(host)
  if (own === undefined) return []
  const established = inboundConnections(
    own,
    [...networks.values()].filter((other) => other !== own),
  )
  const expected = own.cephNetworks === null ? [] : expectedCephConnections(own, book.otherNodes(host))
  return [...established, ...expected].flatMap((connection, index): readonly ClosedConnection[] => {
    const client = book.peerAt(connection.peer)
    const now = inboundOf(connection, own)
    const later = closing.movesAddresses ? withPlannedInterfaces(now, own, book) : now
    if (matchingRules(after.rules, later).length > 0 || isDeployer(closing, own, connection, client)) return []
    const accepting = matchingRules(before?.rules ?? [], now)
    if (closing.isEnforced && accepting.length === 0) return []
    const isIntended =
      accepting.length > 0 && accepting.every((rule) => wasRemoved(rule, after.rules, connection, book))
    const isCeph = isCephConnection(own, connection)
    return [{ ...connection, host, client, isIntended, isCeph, isEstablished: index < established.length }]
  })
}

/** A packet arrives on the interface of the peer's subnet; a routed one, as a rule, on the interface of the address that it is sent to. */
function inboundOf({ protocol, peer, local, port }: Connection, { addresses }: HostNetwork): Inbound {
  const onLink = addresses.filter(({ subnet }) => isWithin(peer, subnet))
  const arrival = onLink.length > 0 ? onLink : addresses.filter(({ ip }) => addressKey(ip) === addressKey(local))
  const interfaces = arrival.length === 0 ? null : arrival.map((address) => address.interface)
  return { protocol, source: peer, ports: port, interfaces }
}

function withPlannedInterfaces(inbound: Inbound, { addresses }: HostNetwork, book: AddressBook): Inbound {
  const { interfaces } = inbound
  if (interfaces === null) return inbound
  const planned = addresses
    .filter((address) => interfaces.includes(address.interface))
    .flatMap(({ ip }) => book.labAddress(ip)?.interface ?? [])
  return { ...inbound, interfaces: [...interfaces, ...planned] }
}

/** The step itself tests the deployer's access with a new connection, and rolls back without it. */
function isDeployer(closing: ClosingHost, own: HostNetwork, connection: Connection, client: Peer | null): boolean {
  if (connection.protocol !== 'tcp' || !closing.sshPorts.includes(connection.port)) return false
  if (own.deployer !== null && addressKey(own.deployer) === addressKey(connection.peer)) return true
  return client === null ? own.deployer === null : closing.deployerHosts.includes(client.host ?? '')
}

/**
 * Whether the lab has removed what made this rule accept the connection: the flow, the port or the client. A range of ports or addresses that was only
 * narrowed does not count, because whoever narrows it may not know who uses the rest.
 */
function wasRemoved(
  rule: AcceptRule,
  after: readonly AcceptRule[],
  connection: Connection,
  book: AddressBook,
): boolean {
  const { protocol, peer, port } = connection
  const sameFlow = after.filter((other) => other.title === rule.title && other.protocol === protocol)
  const entries = rule.ports.filter((ports) => containsPorts([ports], port)).map(portRange)
  const remaining = sameFlow.flatMap((other) => other.ports.map(portRange))
  if (!entries.some(([first, last]) => remaining.some(([from, to]) => from <= last && first <= to))) return true
  if (!containsPorts(remaining, port) || rule.from === null) return false
  const accepts = (source: string): boolean =>
    matchingRules(sameFlow, { protocol, source, ports: port, interfaces: null }).length > 0
  if (accepts(peer)) return false
  if (rule.from.some((source) => addressKey(source) === addressKey(peer) && !source.includes('/'))) return true
  // The client gets a new address in this run, and the flow follows it.
  const moved = book.labAddress(peer) === undefined ? book.peerAt(peer)?.host : undefined
  return typeof moved === 'string' && book.labAddressesOf(moved).some(accepts)
}
