/** Maps IP addresses to the hosts of the lab. Pure. */
import type { LabAddress } from '../../bundle/lab-traffic.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import { canonicalAddressKey } from './address-and-port-ranges.ts'
import type { HostNetworkState } from './read-network.ts'

export interface LabPeer {
  /** Null for a virtual IP of the lab that no host reported as its own. */
  readonly host: string | null
  /** The text for messages, for example "pve2 (192.0.2.12)". */
  readonly label: string
  /** The entries that a flow must list under "from" to accept the address. */
  readonly sources: readonly string[]
}

export interface LabAddressBook {
  /** Returns null for a client outside the lab. */
  findPeer(ip: string): LabPeer | null
  /** Returns the lab's entry for an address. */
  labAddress(ip: string): LabAddress | undefined
  /** Returns the addresses that the lab gives a host. */
  hostAddresses(host: string): readonly string[]
  /** Returns the addresses of every other node on the same platform, management address first, without virtual IPs. */
  otherNodes(host: string): readonly (readonly string[])[]
}

/**
 * `networks` is what the hosts reported. It may include addresses that the lab does not list, such as those of a
 * storage network.
 */
export function buildAddressBook(
  { hosts, traffic }: Rendering,
  networks: ReadonlyMap<string, HostNetworkState>,
): LabAddressBook {
  const listed = new Map(traffic?.addresses.map((address) => [canonicalAddressKey(address.ip), address]))
  const reported = new Map<string, string>()
  for (const [host, { addresses }] of networks)
    for (const { ip } of addresses) reported.set(canonicalAddressKey(ip), host)
  // A rendering by an older release has only the management addresses.
  if (traffic === undefined) {
    for (const { host, way } of Object.values(hosts))
      for (const ip of way.addresses) reported.set(canonicalAddressKey(ip), host)
  }
  const hostAddresses = (host: string): readonly string[] =>
    (traffic?.addresses ?? []).filter((address) => address.host === host).map(({ ip }) => ip)
  // A flow cannot name a host that leaves the lab, or one that has the name of a network.
  const canName = (host: string): boolean =>
    hosts[host]?.leaves !== true && !Object.hasOwn(traffic?.networks ?? {}, host)
  return {
    hostAddresses,
    labAddress: (ip) => listed.get(canonicalAddressKey(ip)),
    findPeer(ip) {
      const entry = listed.get(canonicalAddressKey(ip))
      const host = entry?.host ?? reported.get(canonicalAddressKey(ip)) ?? null
      if (host === null) {
        return entry === undefined ? null : { host, label: `the virtual IP ${ip}`, sources: [ip] }
      }
      const named = entry === undefined ? [ip] : entry.host === null ? [host, ip] : [host]
      return { host, label: `${host} (${ip})`, sources: canName(host) ? named : [ip] }
    },
    otherNodes: (node) =>
      Object.values(hosts)
        .filter(
          ({ host, kind, platform, leaves }) =>
            host !== node && kind === 'node' && platform === hosts[node]?.platform && leaves !== true,
        )
        .map(({ host, way }) => {
          const seen = networks.get(host)?.addresses.map(({ ip }) => ip) ?? []
          const inLab = hostAddresses(host)
          const management = way.addresses.filter((ip) => inLab.includes(ip))
          return [...management, ...inLab, ...seen.filter((ip) => !listed.has(canonicalAddressKey(ip)))]
        }),
  }
}
