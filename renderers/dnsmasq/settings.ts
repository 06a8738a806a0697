import { nodeInterface } from '../shared/network/node-interface.ts'
import { isAsFound, serviceOf, type Host, type Lab, type Network, type PerHost } from '../renderer.ts'
import { addressNumber, netmaskOf, subnetOf } from '../shared/network/subnet.ts'
import type { DnsmasqService } from './schema.ts'

export type DnsmasqSettings = {
  readonly kind: 'node' | 'guest'
  readonly network: string
  readonly interface: string
  /** What the interface is, if it may appear after dnsmasq has started. Absent for a NIC, and on guests. */
  readonly lateInterface?: 'bridge' | 'vpn'
  /** The host's own addresses in the network. */
  readonly addresses: readonly string[]
  readonly domain: string | null
  /** Empty: those that the host itself asks. */
  readonly upstream: readonly string[]
  /** Lines of one's own. Absent where there are none. */
  readonly options?: readonly string[]
  readonly ranges: readonly {
    readonly first: string
    readonly last: string
    readonly netmask: string
    readonly lease: string
  }[]
  /** Another server lends addresses in the network, too. Absent: none does. */
  readonly amongOthers?: true
  /** What clients are told: how large a packet may be (bytes; absent where the network does not say), the virtual router, and all servers. */
  readonly mtu?: number
  readonly routers: readonly string[]
  readonly servers: readonly string[]
  /** Every name in the network, sorted by name. */
  readonly hosts: readonly { readonly name: string; readonly ips: readonly string[] }[]
  /** The same on every server, sorted by name. */
  readonly reservations: readonly { readonly name: string; readonly mac: string; readonly ip: string }[]
  /** Its configuration is somebody else's, and may know other names. */
  readonly byHand?: true
  /** Its configuration has only what the lab says of it. */
  readonly own?: true
}

export const path = '/etc/dnsmasq.conf'

/** Per server. */
export function settings(lab: Lab): PerHost<DnsmasqSettings> {
  const service = serviceOf<DnsmasqService>(lab, 'dnsmasq')
  if (service === null) return {}
  const hosts = Object.values(lab.hosts).filter((host) => service.servers[host.name] !== undefined)
  return Object.fromEntries(hosts.map((host) => [host.name, serverOf(lab, service, host)]))
}

function serverOf(lab: Lab, service: DnsmasqService, host: Host): DnsmasqSettings {
  const network = lab.networks[service.network]
  const asked = service.servers[host.name] ?? {}
  const subnets = network?.subnets ?? []
  const reservations = reservationsOf(service)
  const lenders = Object.values(service.servers).filter(({ ranges = [] }) => ranges.length > 0)
  return {
    kind: host.kind,
    network: service.network,
    interface: asked.interface ?? nodeInterface(lab, host, service.network) ?? 'eth0',
    ...lateInterfaceOf(host, network),
    addresses: ipsOf(host, service.network),
    domain: lab.domain,
    upstream: service.upstream ?? [],
    ...(service.options === undefined ? {} : { options: service.options }),
    ranges: (asked.ranges ?? []).map((range) => {
      const [first, last] = rangeOf(range)
      return { first, last, netmask: netmaskOf(subnetOf(first, subnets) ?? '0.0.0.0/0'), lease: service.lease ?? '12h' }
    }),
    ...(lenders.length > 1 ? { amongOthers: true } : {}),
    ...(typeof network?.mtu === 'number' ? { mtu: network.mtu } : {}),
    routers: (network?.router ?? []).filter(isFour),
    servers: Object.keys(service.servers)
      .toSorted()
      .flatMap((name) => ipsOf(lab.hosts[name], service.network))
      .filter(isFour),
    hosts: [
      ...Object.values(lab.hosts)
        .map(({ name }) => ({ name, ips: ipsOf(lab.hosts[name], service.network) }))
        .filter(({ ips }) => ips.length > 0),
      ...reservations.filter(({ name }) => lab.hosts[name] === undefined).map(({ name, ip }) => ({ name, ips: [ip] })),
    ].toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    reservations,
    ...(isAsFound(lab, host.name, path) || service.additions === false ? { byHand: true } : {}),
    ...(service.additions === false ? { own: true } : {}),
  }
}

function lateInterfaceOf(host: Host, network: Network | undefined): Pick<DnsmasqSettings, 'lateInterface'> {
  if (host.kind !== 'node' || network === undefined) return {}
  if (network.bridge !== null) return { lateInterface: 'bridge' }
  return network.carrier === 'physical' ? {} : { lateInterface: 'vpn' }
}

/** "10.0.1.100-10.0.1.199" in two. */
export function rangeOf(range: string): readonly [string, string] {
  const [first = '', last = ''] = range.split('-')
  return [first, last]
}

/** Whether an address is between the ends of a range, the ends included. */
export function inRange(ip: string, range: string): boolean {
  const [first, last] = rangeOf(range)
  if (!isFour(ip)) return false
  return addressNumber(first) <= addressNumber(ip) && addressNumber(ip) <= addressNumber(last)
}

/** A host's addresses in a network. */
export function ipsOf(host: Host | undefined, network: string): readonly string[] {
  return host?.addresses[network]?.addresses.map((address) => address.ip) ?? []
}

function reservationsOf(service: DnsmasqService): DnsmasqSettings['reservations'] {
  return Object.entries(service.reservations ?? {})
    .map(([name, { mac, address }]) => ({ name, mac: mac.toLowerCase(), ip: address }))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
}

function isFour(ip: string): boolean {
  return !ip.includes(':')
}
