/** Who has to reach whom: what services say of themselves, and what filters packets goes by. */
import type { Probe } from './group.ts'
import type { Host, Lab } from './lab.ts'

/** What comes in to hosts. Answers to it are no flow of their own. */
export type Flow = {
  /** What it is for, in a few plain words: "corosync". It lands in comments. */
  readonly title: string
  /** Addresses and subnets (CIDR) that it comes from, IPv4 and IPv6; null: anywhere. */
  readonly from: readonly string[] | null
  /** The network by which it comes in; null: any. */
  readonly network: string | null
  /** More interfaces by which all of that network comes in to these hosts: "fast-2"; a trailing "*" matches any suffix. Absent where it has only its own. */
  readonly alsoBy?: string | readonly string[]
  /** Names of the hosts that it comes to. */
  readonly to: readonly string[]
  readonly traffic: readonly Traffic[]
  /** Addresses that move between hosts at which it comes in, and the unit that answers there: a host where that is dead should not hold them. */
  readonly moving?: { readonly addresses: readonly string[]; readonly unit: string }
}

export type Traffic =
  { readonly protocol: 'tcp' | 'udp'; readonly ports: readonly Ports[] } | { readonly protocol: keyof typeof portless }

/** What people and documents call a source that is not limited. */
export const anywhere = 'anywhere'

/** A port of the host that is come to, 1–65535, or the first and the last of a range. */
export type Ports = number | readonly [first: number, last: number]

/** Protocols that have no ports, by their numbers (IANA, "Assigned Internet Protocol Numbers"). */
export const portless = { ah: 51, esp: 50, gre: 47, ospf: 89, vrrp: 112 } as const

/** What one host's packet filter accepts by TCP and UDP. New connections that match no rule are dropped. */
export interface PacketFilter {
  /** The id of the part whose step starts to drop them. */
  readonly closingPart: string
  /** Healthy while the host drops anything. An administrator may have stopped the filter. */
  readonly isEnforced: Probe
  readonly rules: readonly AcceptRule[]
}

export interface AcceptRule {
  /** The title of the flow that the rule is for. */
  readonly title: string
  /** The incoming interface; a trailing "*" matches any suffix. Null: any interface. */
  readonly interface: string | null
  /** Addresses and subnets; null: anywhere. */
  readonly from: readonly string[] | null
  readonly protocol: 'tcp' | 'udp'
  readonly ports: readonly Ports[]
}

/** A flow that a deployment asks the user to add to the lab. */
export interface SuggestedFlow {
  readonly name: string
  /** Host names and addresses. */
  readonly from: readonly string[]
  readonly to: readonly string[]
  readonly protocol: 'tcp' | 'udp'
  readonly ports: readonly Ports[]
}

/** Lines for a person to paste into a file. */
export interface Snippet {
  /** Relative to the lab's folder, or "host:/path". */
  readonly file: string
  /** Where in the file: 'under "flows:"'. */
  readonly position: string
  readonly lines: readonly string[]
}

export interface FlowSnippet {
  readonly snippet: Snippet
  /** The same YAML on one line, for messages. */
  readonly oneLine: string
}

/** Hosts that all speak with each other in a network. */
export function between(
  lab: Lab,
  title: string,
  hosts: readonly Host[],
  network: string,
  traffic: readonly Traffic[],
): Flow {
  return { title, from: addressesIn(lab, hosts, network), network, to: hosts.map(({ name }) => name), traffic }
}

/**
 * All addresses that hosts may speak from in a network: their own, and those that move between hosts, which the kernel may choose as well; the
 * virtual router's are on nodes only.
 */
export function addressesIn(lab: Lab, hosts: readonly Host[], network: string): readonly string[] {
  const own = hosts.flatMap((host) => host.addresses[network]?.addresses.map(({ ip }) => ip) ?? [])
  const { router = [], virtual = {} } = lab.networks[network] ?? {}
  if (own.length === 0) return []
  return [...own, ...(hosts.some(({ kind }) => kind === 'node') ? router : []), ...Object.values(virtual).flat()]
}

/** Everybody in a network; where it has no subnets, the hosts that stand in it. */
export function anybodyIn(lab: Lab, network: string): readonly string[] {
  const subnets = lab.networks[network]?.subnets ?? []
  return subnets.length > 0 ? subnets : addressesIn(lab, Object.values(lab.hosts), network)
}
