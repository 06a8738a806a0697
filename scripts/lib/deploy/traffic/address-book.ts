/** Maps IP addresses to the hosts of the lab. Pure. */
import type { LabIpAddressAssignment } from '../../bundle/lab-traffic.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { ipKey } from './ranges.ts'
import type { HostNetworks } from './read-network.ts'

export interface LabHostMatchedByIp {
  /** Null for a virtual IP of the lab that no host reported as its own. */
  readonly host: string | null
  /** The text for messages, for example "pve2 (192.0.2.12)". */
  readonly label: string
  /** The values under a flow's "from" key that would match this address. */
  readonly sources: readonly string[]
}

export interface AddressBook {
  /** Null for a client outside the lab. */
  findPeer(ip: string): LabHostMatchedByIp | null
  /** Returns the lab's entry for an address. */
  labAddress(ip: string): LabIpAddressAssignment | undefined
  /** Returns the addresses that the lab gives a host. */
  hostAddresses(host: string): readonly string[]
  /** Returns the addresses of every other node on the same platform, management address first, without virtual IPs. */
  otherNodes(host: string): readonly (readonly string[])[]
}

/** The hosts may report addresses that the lab does not list, such as those of a storage network. */
export function buildAddressBook({ hosts, traffic }: LabRendering, networks: HostNetworks): AddressBook {
  const listed = new Map(traffic?.addresses.map((address) => [ipKey(address.ip), address]))
  const reported = new Map<string, string>()
  for (const [host, { addresses }] of networks) for (const { ip } of addresses) reported.set(ipKey(ip), host)
  // A rendering by an older release has only the management addresses.
  if (traffic === undefined) {
    for (const { host, way } of Object.values(hosts)) for (const ip of way.addresses) reported.set(ipKey(ip), host)
  }
  const hostAddresses = (host: string): readonly string[] =>
    (traffic?.addresses ?? []).filter((address) => address.host === host).map(({ ip }) => ip)
  // A flow's "from" list cannot name a host that leaves the lab, or a host that has the same name as a network.
  const canName = (host: string): boolean =>
    hosts[host]?.leaves !== true && !Object.hasOwn(traffic?.networks ?? {}, host)
  const nodes = Object.values(hosts).filter(({ kind, leaves }) => kind === 'node' && leaves !== true)
  return {
    hostAddresses,
    labAddress: (ip) => listed.get(ipKey(ip)),
    findPeer(ip) {
      const entry = listed.get(ipKey(ip))
      const host = entry?.host ?? reported.get(ipKey(ip)) ?? null
      if (host === null) return entry === undefined ? null : { host, label: `the virtual IP ${ip}`, sources: [ip] }
      const labels = entry === undefined ? [ip] : entry.host === null ? [host, ip] : [host]
      return { host, label: `${host} (${ip})`, sources: canName(host) ? labels : [ip] }
    },
    otherNodes: (node) =>
      nodes
        .filter(({ host, platform }) => host !== node && platform === hosts[node]?.platform)
        .map(({ host, way }) => {
          const seen = networks.get(host)?.addresses.map(({ ip }) => ip) ?? []
          const inLab = hostAddresses(host)
          const management = way.addresses.filter((ip) => inLab.includes(ip))
          return [...management, ...inLab, ...seen.filter((ip) => !listed.has(ipKey(ip)))]
        }),
  }
}
