/** Which host of the lab an address belongs to. Pure. */
import type { LabAddress } from '../../bundle/lab-traffic.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import { addressKey } from './ranges.ts'
import type { HostNetwork } from './read-network.ts'

export interface Peer {
  /** Null for a virtual address of the lab that no host was seen to hold. */
  readonly host: string | null
  /** For messages: "pve2 (192.0.2.12)". */
  readonly label: string
  /** What a flow has to list under "from" to accept the address. */
  readonly sources: readonly string[]
}

export interface AddressBook {
  /** Null for a client outside the lab. */
  peerAt(ip: string): Peer | null
  /** The lab's own entry for an address. */
  labAddress(ip: string): LabAddress | undefined
  /** A host's addresses in the lab. */
  labAddressesOf(host: string): readonly string[]
  /** The addresses of each other node with this one's platform, without virtual ones; the management address first. */
  otherNodes(host: string): readonly (readonly string[])[]
}

/** `networks`: what hosts reported. They may have addresses that the lab does not list, such as those of a storage network. */
export function addressBook({ hosts, traffic }: Rendering, networks: ReadonlyMap<string, HostNetwork>): AddressBook {
  const listed = new Map(traffic?.addresses.map((address) => [addressKey(address.ip), address]))
  const reported = new Map<string, string>()
  for (const [host, { addresses }] of networks) for (const { ip } of addresses) reported.set(addressKey(ip), host)
  // A rendering by an older release has only the management addresses.
  if (traffic === undefined) {
    for (const { host, way } of Object.values(hosts)) for (const ip of way.addresses) reported.set(addressKey(ip), host)
  }
  const labAddressesOf = (host: string): readonly string[] =>
    (traffic?.addresses ?? []).filter((address) => address.host === host).map(({ ip }) => ip)
  // A flow cannot name a host that leaves the lab, or one that has the name of a network.
  const canName = (host: string): boolean =>
    hosts[host]?.leaves !== true && !Object.hasOwn(traffic?.networks ?? {}, host)
  return {
    labAddressesOf,
    labAddress: (ip) => listed.get(addressKey(ip)),
    peerAt(ip) {
      const entry = listed.get(addressKey(ip))
      const host = entry?.host ?? reported.get(addressKey(ip)) ?? null
      if (host === null) {
        return entry === undefined ? null : { host, label: `the virtual address ${ip}`, sources: [ip] }
      }
      const named = entry === undefined ? [ip] : entry.host === null ? [host, ip] : [host]
      return { host, label: `${host} (${ip})`, sources: canName(host) ? named : [ip] }
    },
    otherNodes: (own) =>
      Object.values(hosts)
        .filter(
          ({ host, kind, platform, leaves }) =>
            host !== own && kind === 'node' && platform === hosts[own]?.platform && leaves !== true,
        )
        .map(({ host, way }) => {
          const seen = networks.get(host)?.addresses.map(({ ip }) => ip) ?? []
          const inLab = labAddressesOf(host)
          const management = way.addresses.filter((ip) => inLab.includes(ip))
          return [...management, ...inLab, ...seen.filter((ip) => !listed.has(addressKey(ip)))]
        }),
  }
}
