/** Derives each node's view of its VPNs from the lab. */
import { listNodes, serviceDefinition, type Host, type Lab, type PerHost, type Id } from '../renderer.ts'
import { findHostsBehindNat, groupVpnsByHost, type VpnPeer } from '../shared/network/vpn.ts'
import { sortedEntries, mapValues, omitUndefined, unlessEmpty } from '../shared/collections.ts'
import { listIpsInNetwork } from '../shared/network/attachments.ts'
import type { TincService } from './schema.ts'

export type TincSettings = { readonly vpns: Readonly<Record<string, TincVpn>> }

/** One VPN from the perspective of one host. */
export type TincVpn = {
  readonly network: string
  readonly interface: string
  readonly bridge: string | null
  readonly mtu: number | null
  /** Used for both TCP and UDP, and identical on every host. */
  readonly port: number
  /** The underlying network that carries the VPN's packets. */
  readonly over: string
  /** Additional tinc.conf variables, by name. */
  readonly options: Readonly<Record<string, string>>
  readonly self: TincPeer
  /** All other hosts, sorted by name. */
  readonly peers: readonly TincPeer[]
  /** The tinc names of the peers that this host connects to. The remaining peers connect to this host. */
  readonly connectTo: readonly string[]
  /** Set if the VPN routes by the hosts' subnets. Absent in switch mode. */
  readonly mode?: 'router'
  /** Set by "additions: false". The files then contain only what the lab specifies, without quorate's additions. */
  readonly own?: true
  /** Set if packets are rerouted around a broken link between two hosts. */
  readonly detours?: true
}

export type TincPeer = VpnPeer & {
  /** The peer's tinc name. */
  readonly name: string
  /** Extra lines for the peer's file in hosts/. Absent if there are none. */
  readonly lines?: readonly string[]
}

export type TincNetworkDefinition = TincService['networks'][string]

export type TincHosts = PerHost<TincSettings>

/** Returns the VPNs of each host. */
export function tincSettingsByHost(lab: Lab): TincHosts {
  const service = serviceDefinition<TincService>(lab, 'tinc')
  if (service === null) return {}
  const vpns = sortedEntries(service.networks).flatMap(([name, vpn]) =>
    vpnPerNode(lab, name, vpn, vpn.over ?? service.over),
  )
  return groupVpnsByHost(lab, vpns)
}

/** Returns the VPN from the perspective of each of its nodes. The peer objects are shared between the results. */
function vpnPerNode(lab: Lab, name: string, definition: TincNetworkDefinition, over: string): readonly TincVpn[] {
  const { additions = true, mode } = definition
  const network = lab.networks[name]
  const detours = definition.detours === true && additions
  // Guests are not peers, because they connect through the VPN's bridge.
  const peers = listNodes(lab, name).map((node) => buildPeer(node, name, definition, over))
  const names = new Map(peers.map((peer) => [peer.host, peer.name]))
  const hosts = peers.map(({ host }) => host)
  const natHosts = findHostsBehindNat(peers)
  return peers.map((self) => ({
    network: name,
    interface: network?.interface ?? name,
    bridge: network?.bridge ?? null,
    mtu: network?.mtu ?? null,
    port: definition.port,
    over,
    // Reconnect back-off grows up to MaxTimeout, so with tinc's default of 900 a node stays offline for 15 minutes
    // after a long outage. Two hosts with mismatched session keys (see chooseTincConnectToPeers, and reconnectAtBootCommand
    // in files.ts) cannot communicate until the keys expire, after an hour by default. This can still happen if a third
    // host joins two that have not connected yet, as in the first deployment to bare hosts (seen twice in about sixty).
    // The cost of a short KeyExpire is that a packet in flight is lost at each renewal, which corosync tolerates if it
    // pings often (docs/start/rented-servers.md).
    options: {
      ...(additions && defaultTincOptions),
      ...(detours && reroutingOptions),
      ...mapValues(definition.options ?? {}, String),
    },
    self,
    peers: peers.filter((peer) => peer !== self),
    connectTo:
      definition.nodes?.[self.host]?.connect ??
      chooseTincConnectToPeers(hosts, self.host, natHosts).map((host) => names.get(host)!),
    ...(mode === 'router' && { mode }),
    ...(!additions && { own: true }),
    ...(detours && { detours }),
  }))
}

function buildPeer(node: Host, network: string, definition: TincNetworkDefinition, over: string): TincPeer {
  const { mode, keys = {}, nodes = {} } = definition
  const { name = hostNameToTincName(node.name), options = [] } = nodes[node.name] ?? {}
  const isSet = (variable: string) => options.some((line) => line.startsWith(`${variable} `))
  const addresses = node.addresses[network]?.addresses ?? []
  const subnets = addresses.map(({ ip, family }) => `Subnet = ${ip}/${family === 4 ? 32 : 128}`)
  return omitUndefined({
    host: node.name,
    name,
    endpoints: isSet('Address') ? [] : listIpsInNetwork(node, over),
    addresses,
    key: keys === 'on-host' || Object.hasOwn(keys, node.name) ? 'on-host' : undefined,
    lines: unlessEmpty(mode === 'router' && !isSet('Subnet') ? [...subnets, ...options] : options),
  })
}

export const defaultTincOptions: Readonly<Record<string, string>> = { MaxTimeout: '10', KeyExpire: '15' }

/**
 * The options that make tinc reroute quickly around a broken link:
 * - PingInterval plus PingTimeout is the time to detect a broken link (1.0.36, net.c): about 5 s here, and minutes with
 * tinc's defaults of 60 and 5.
 * - PingTimeout also limits the login, and cannot exceed the interval. With a 0.1 s round trip, 3 % packet loss and a
 * busy CPU, 8 of 20 logins needed a retry at 1 s, and 0 of 12 at 2 s.
 * - IndirectData makes packets follow the same path as the sessions. Without it, packets are lost for 15 to 33 s,
 * because tinc probes their path separately. That probe pauses during path MTU discovery (up to 30 s after a start) and
 * while tinc waits for a key requested over the broken link (net_packet.c).
 * - MaxTimeout is low because a restarting host whose outgoing link is broken stays offline until another host connects
 * to it.
 */
const reroutingOptions = { IndirectData: 'yes', MaxTimeout: '1', PingInterval: '2', PingTimeout: '2' }

/** The rerouting options as help text, for users who must set them by hand because their VPN has "additions: false". */
export const tincReroutingOptionsHelpText = Object.entries({ Broadcast: 'mst', ...reroutingOptions })
  .map((option) => option.join(': '))
  .join(', ')

/**
 * Returns the peers that `host` opens connections to, given all hosts of the VPN in order. Exactly one host of each
 * pair connects. Every host connects to at least one other, so a returning host rejoins at once, indirectly if
 * necessary.
 * If both hosts of a pair connected, two connections would come up and the older one would be dropped. With a third
 * host, the route then flaps between these connections and the indirect path. tinc sends a new key each time, so an
 * outdated key may arrive last (1.0.36, protocol_key.c). The pair then cannot communicate until the keys expire.
 * A VPN of two hosts has no indirect path, so both hosts connect. Otherwise the connecting host could take up to ten
 * seconds to notice the other's return.
 */
export function chooseTincConnectToPeers(
  hosts: readonly string[],
  host: string,
  natHosts: ReadonlySet<string> = new Set(),
): readonly string[] {
  if (hosts.length === 2) return hosts.filter((other) => other !== host && (natHosts.has(host) || !natHosts.has(other)))
  const ownIndex = hosts.indexOf(host)
  // Connects to the hosts 1, 3, ... positions after this one, and to those 2, 4, ... positions before it.
  return hosts.filter((other, index) => {
    if (natHosts.has(host) !== natHosts.has(other)) return natHosts.has(host)
    const offset = index - ownIndex
    return offset > 0 ? offset % 2 === 1 : offset < 0 && offset % 2 === 0
  })
}

/**
 * Converts a host name to a tinc name, which allows only letters, digits and "_" (tinc.conf(5), Name). Names cannot
 * collide, because host names contain no "_" and only "-" is replaced.
 */
export function hostNameToTincName(host: string): string {
  return host.replace(/[^A-Za-z0-9_]/g, '_')
}

/** The ID of a host's key pair in the lab's secrets. */
export function tincKeySecretId(network: string, host: string): Id {
  return `tinc.${network}.${host}`
}
