/** Derives the ranges, names and reservations of each dnsmasq server from the lab. */
import {
  isOnUnmanagedBridge,
  nodeInterfaceName,
  firstIpInNetwork,
  listIpsInNetwork,
} from '../shared/network/attachments.ts'
import { hasWireguardPeers, peerInterfaceName } from '../shared/network/vpn.ts'
import {
  isAsFound,
  isManagedHost,
  serviceDefinition,
  type Host,
  type Lab,
  type Network,
  type PerHost,
} from '../renderer.ts'
import { subnetToNetmask, findContainingSubnet } from '../shared/network/subnet.ts'
import { sortedEntries } from '../shared/collections.ts'
import { findDefaultUpstream } from './default-upstream.ts'
import type { DnsmasqService } from './schema.ts'

export type DnsmasqSettings = {
  readonly kind: 'node' | 'guest'
  readonly network: string
  readonly interface: string
  /** The type of the interface, if it may appear after dnsmasq has started. Absent for a NIC, and on guests. */
  readonly lateInterface?: 'bridge' | 'vpn'
  /** The interface at which the queries of WireGuard peers arrive. Absent without peers, and on guests. */
  readonly peerInterface?: string
  /** The host's addresses in the network. */
  readonly addresses: readonly string[]
  readonly domain: string | null
  /** If empty, dnsmasq uses the host's own resolvers. */
  readonly upstream: readonly string[]
  /** See `findDefaultUpstream`. Absent if the host needs no script, or its configuration is hand-written. */
  readonly defaultUpstream?: readonly string[]
  /** Extra configuration lines from the user. Absent if there are none. */
  readonly options?: readonly string[]
  readonly ranges: readonly Readonly<Record<'first' | 'last' | 'netmask' | 'lease', string>>[]
  /** Set if the network has more than one DHCP server. */
  readonly amongOthers?: true
  /**
   * Announced to DHCP clients: the MTU (in bytes, absent if the network sets none), the virtual router, and all DNS
   * servers.
   */
  readonly mtu?: number
  readonly routers: readonly string[]
  readonly servers: readonly string[]
  /** All DNS names in the network, sorted by name. */
  readonly hosts: readonly { readonly name: string; readonly ips: readonly string[] }[]
  /** Identical on every server, sorted by name. */
  readonly reservations: readonly { readonly name: string; readonly mac: string; readonly ip: string }[]
  /** Set if the configuration is hand-written and may therefore define different host names. */
  readonly byHand?: true
  /** Set by "additions: false". The configuration then contains only what the lab specifies. */
  readonly own?: true
}

export const dnsmasqConfPath = '/etc/dnsmasq.conf'
/**
 * The names and reservations files are outside /etc/dnsmasq.d, because Debian's unit would read them there as
 * configuration.
 */
export const dnsmasqNamesPath = '/etc/dnsmasq.names'
export const dnsmasqReservationsPath = '/etc/dnsmasq.reservations'

export function dnsmasqSettingsByHost(lab: Lab): PerHost<DnsmasqSettings> {
  const service = serviceDefinition<DnsmasqService>(lab, 'dnsmasq')
  if (service === null) return {}
  const hosts = Object.values(lab.hosts).filter((host) => service.servers[host.name] !== undefined)
  return Object.fromEntries(hosts.map((host) => [host.name, serverSettings(lab, service, host)]))
}

function serverSettings(lab: Lab, service: DnsmasqService, host: Host): DnsmasqSettings {
  const network = lab.networks[service.network]
  const server = service.servers[host.name] ?? {}
  const reservations = sortedReservations(lab, service)
  const dhcpServers = Object.values(service.servers).filter(({ ranges = [] }) => ranges.length > 0)
  const isByHand = isAsFound(lab, host.name, dnsmasqConfPath) || service.additions === false
  const defaultUpstream = isByHand ? null : findDefaultUpstream(lab, service, host)
  return {
    kind: host.kind,
    network: service.network,
    interface: server.interface ?? nodeInterfaceName(lab, host, service.network) ?? 'eth0',
    ...lateInterfaceSetting(host, network),
    ...(host.kind === 'node' && hasWireguardPeers(lab) ? { peerInterface: peerInterfaceName } : {}),
    addresses: listIpsInNetwork(host, service.network),
    domain: lab.domain,
    upstream: service.upstream ?? [],
    ...(defaultUpstream === null ? {} : { defaultUpstream }),
    ...(service.options === undefined ? {} : { options: service.options }),
    ranges: (server.ranges ?? []).map((range) => {
      const [first, last] = splitIpRange(range)
      const netmask = subnetToNetmask(findContainingSubnet(first, network?.subnets ?? []) ?? '0.0.0.0/0')
      return { first, last, netmask, lease: service.lease ?? '12h' }
    }),
    ...(dhcpServers.length > 1 ? { amongOthers: true } : {}),
    ...(typeof network?.mtu === 'number' ? { mtu: network.mtu } : {}),
    routers: [...(network?.router ?? []), ...(network?.gateway ?? [])].filter(isIpv4),
    servers: Object.keys(service.servers)
      .toSorted()
      .flatMap((name) => listIpsInNetwork(lab.hosts[name], service.network))
      .filter(isIpv4),
    hosts: [
      ...Object.values(lab.hosts)
        .map(({ name }) => ({ name, ips: listNamedIps(lab, lab.hosts[name]!, service.network, isByHand) }))
        .filter(({ ips }) => ips.length > 0),
      ...reservations.filter(({ name }) => lab.hosts[name] === undefined).map(({ name, ip }) => ({ name, ips: [ip] })),
    ].toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    reservations,
    ...(isByHand ? { byHand: true } : {}),
    ...(service.additions === false ? { own: true } : {}),
  }
}

/**
 * A guest outside the service's network is named if it has `os: other`, or is in a VLAN or on an unmanaged bridge. A
 * configuration that was written by hand gets no such names, because it may have them already.
 */
function listNamedIps(lab: Lab, host: Host, network: string, isByHand: boolean): readonly string[] {
  const own = listIpsInNetwork(host, network)
  if (own.length > 0 || host.guest === null || isByHand) return own
  const other = Object.values(host.addresses).find(({ network: name, addresses }) => {
    const settings = lab.networks[name]
    if (settings === undefined || addresses.length === 0) return false
    return !isManagedHost(host) || settings.vlan !== undefined || isOnUnmanagedBridge(lab, settings)
  })
  return other?.addresses.map(({ ip }) => ip) ?? []
}

function lateInterfaceSetting(host: Host, network: Network | undefined): Pick<DnsmasqSettings, 'lateInterface'> {
  if (host.kind !== 'node' || network === undefined) return {}
  if (network.bridge !== null) return { lateInterface: 'bridge' }
  return network.carrier === 'physical' ? {} : { lateInterface: 'vpn' }
}

/** Splits a range such as "10.0.1.100-10.0.1.199" into its first and last address. */
export function splitIpRange(range: string): readonly [string, string] {
  const [first = '', last = ''] = range.split('-')
  return [first, last]
}

/** Includes the guests that use DHCP and have both an address and a MAC address in their own file. */
export function sortedReservations(lab: Lab, service: DnsmasqService): DnsmasqSettings['reservations'] {
  const guests: Record<string, { mac: string; address: string }> = {}
  for (const host of Object.values(lab.hosts)) {
    const { byDhcp, mac } = host.addresses[service.network] ?? {}
    const address = firstIpInNetwork(host, service.network)
    if (byDhcp !== undefined && mac !== undefined && address !== null) guests[host.name] = { mac, address }
  }
  const all = sortedEntries({ ...guests, ...service.reservations })
  return all.map(([name, { mac, address }]) => ({ name, mac: mac.toLowerCase(), ip: address }))
}

export function qualifyName(name: string, { domain }: DnsmasqSettings): string {
  return domain === null ? name : `${name}.${domain}`
}

function isIpv4(ip: string): boolean {
  return !ip.includes(':')
}
