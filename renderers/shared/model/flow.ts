/** Network flows, which services declare and packet filters allow. */
import type { Probe } from './group.ts'
import type { Host, Lab } from './lab.ts'

/** Incoming traffic that hosts must accept. Replies need no separate flow. */
export type Flow = {
  /** A short description, such as "corosync". It appears in comments of rendered files. */
  readonly title: string
  /** The source addresses and subnets (CIDR), IPv4 and IPv6. Null allows any source. */
  readonly from: readonly string[] | null
  /** The clients outside the lab whose traffic comes from those sources, such as "peer laptop". Reviews list them. */
  readonly clients?: readonly string[]
  /** The network on which the traffic arrives. Null allows any network. */
  readonly network: string | null
  /**
   * Additional interfaces on which that network's traffic arrives, such as "fast-2". A trailing "*" matches any suffix.
   * Absent if the network has only its own interface.
   */
  readonly alsoBy?: string | readonly string[]
  /** The names of the destination hosts. */
  readonly to: readonly string[]
  readonly traffic: readonly Traffic[]
  /**
   * The virtual IPs that receive the traffic, and the unit that serves them. A host on which that unit is down should
   * give up the addresses.
   */
  readonly moving?: { readonly addresses: readonly string[]; readonly unit: string }
  /**
   * The service whose members count as interrupted while the firewall of their host changes, because they open new
   * connections all the time. They depend on `filteredFlowId`.
   */
  readonly neededBy?: string
  /**
   * Set if the sources are nodes that forward the traffic of other clients. `from` has those clients, or is null for
   * any. `via` says where they connect, such as "port 2222 of pve1".
   */
  readonly forwarded?: { readonly from: readonly string[] | null; readonly via: string }
}

export type Traffic =
  | { readonly protocol: 'tcp' | 'udp'; readonly ports: readonly PortOrRange[] }
  | { readonly protocol: keyof typeof portlessProtocolNumbers }

/** The label for an unrestricted source in output and documents. */
export const anySourceLabel = 'anywhere'

/** A destination port (1–65535), or the first and last port of a range. */
export type PortOrRange = number | readonly [first: number, last: number]

/** The numbers of the protocols that have no ports (IANA, "Assigned Internet Protocol Numbers"). */
export const portlessProtocolNumbers = { ah: 51, esp: 50, gre: 47, ospf: 89, vrrp: 112 } as const

/** The TCP and UDP traffic that one host's packet filter accepts. New connections that match no rule are dropped. */
export interface PacketFilter {
  /** The ID of the service part whose deployment makes the host start dropping unmatched connections. */
  readonly closingPart: string
  /** Succeeds while the host drops traffic. An administrator may have stopped the filter. */
  readonly isEnforced: Probe
  readonly rules: readonly AcceptRule[]
}

export interface AcceptRule {
  /** The title of the flow that the rule is for. */
  readonly title: string
  /** The incoming interface; a trailing "*" matches any suffix. Null: any interface. */
  readonly interface: string | null
  /** The source addresses and subnets. Null allows any source. */
  readonly from: readonly string[] | null
  readonly protocol: 'tcp' | 'udp'
  readonly ports: readonly PortOrRange[]
}

/** A flow that a deployment asks the user to add to the lab. */
export interface SuggestedFlow {
  readonly name: string
  /** Host names and addresses. */
  readonly from: readonly string[]
  readonly to: readonly string[]
  readonly protocol: 'tcp' | 'udp'
  readonly ports: readonly PortOrRange[]
}

/** Lines for the user to paste into a file. */
export interface ConfigSnippet {
  /** Relative to the lab's folder, or "host:/path". */
  readonly file: string
  /** Where to paste the lines, such as 'under "flows:"'. */
  readonly position: string
  readonly lines: readonly string[]
}

export interface FlowSnippet {
  readonly snippet: ConfigSnippet
  /** The same YAML on one line, for messages. */
  readonly oneLine: string
}

/** Creates a flow that lets all of these hosts connect to each other in a network. */
export function fullMeshFlow(
  lab: Lab,
  title: string,
  hosts: readonly Host[],
  network: string,
  traffic: readonly Traffic[],
): Flow {
  return { title, from: hostSourceAddresses(lab, hosts, network), network, to: hosts.map(({ name }) => name), traffic }
}

/**
 * Returns all source addresses that the hosts may use in a network. Virtual IPs are included, because the kernel may
 * choose one as the source. The virtual router's addresses are included only if one of the hosts is a node.
 */
export function hostSourceAddresses(lab: Lab, hosts: readonly Host[], network: string): readonly string[] {
  const hostAddresses = hosts.flatMap((host) => host.addresses[network]?.addresses.map(({ ip }) => ip) ?? [])
  const { router = [], virtual = {} } = lab.networks[network] ?? {}
  if (hostAddresses.length === 0) return []
  return [
    ...hostAddresses,
    ...(hosts.some(({ kind }) => kind === 'node') ? router : []),
    ...Object.values(virtual).flat(),
  ]
}

/** Returns the subnets of a network or, if it has none, the addresses of all hosts attached to it. */
export function allNetworkSources(lab: Lab, network: string): readonly string[] {
  const subnets = lab.networks[network]?.subnets ?? []
  return subnets.length > 0 ? subnets : hostSourceAddresses(lab, Object.values(lab.hosts), network)
}
