/** The failures that are analyzed: each single component, two nodes at once, and the link between two nodes. Pure. */
import {
  networkAttachmentId,
  warningFinding,
  networkLabPath,
  type Id,
  type Lab,
  type GroupMember,
  type OverlayNetwork,
  type Finding,
  type Group,
} from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { isStaticMesh } from '../../../renderers/shared/network/node-links.ts'

export interface FailureScenario {
  /**
   * The less obvious kinds are:
   * - carrier: a service that provides networks to a host, such as a VPN daemon, fails while the host keeps running.
   * - network: a shared network fails between all its nodes at once.
   * - line: two nodes cannot reach each other, but both reach all others.
   */
  readonly kind: 'node' | 'two-nodes' | 'guest' | 'carrier' | 'network' | 'line'
  /**
   * The hosts involved, sorted. Depending on the kind, these are the failed hosts, the host of the failed network
   * service, the nodes in the failed network, or the two ends of the failed link.
   */
  readonly hosts: readonly string[]
  /** For example "tinc.cluster@pve1". Null for other kinds of failure. */
  readonly carrier: Id | null
  /** For example "cluster". Null for other kinds of failure. */
  readonly network: string | null
}

/** The ids of the carrier or network attachments that fail while their hosts keep running. */
export function failedComponentIds({ hosts, carrier, network }: FailureScenario): readonly Id[] {
  if (network !== null) return hosts.map((host) => networkAttachmentId(network, host))
  return carrier === null ? [] : [carrier]
}

/** A name for display: "pve1 and pve2", "tinc.cluster@pve1", "the network cluster", or "the link pve1-pve2". */
export function failureScenarioDisplayName({ kind, hosts, carrier, network }: FailureScenario): string {
  if (kind === 'line') return `the link ${hosts.join('-')}`
  return network === null ? (carrier ?? hosts.join(' and ')) : `the "${network}" network`
}

/**
 * Lists one failure for every node, guest, carrier on a node, and network that nodes share. `nodes` must be sorted;
 * `members` are those of all groups.
 */
export function listSingleFailures(
  lab: Lab,
  nodes: readonly string[],
  members: readonly GroupMember[],
): readonly FailureScenario[] {
  const failures = nodes.map((name) => hostFailure('node', [name]))
  for (const { name, kind } of Object.values(lab.hosts)) if (kind === 'guest') failures.push(hostFailure(kind, [name]))
  const nodeSet = new Set(nodes)
  for (const { id, host, provides } of members) {
    if (nodeSet.has(host) && provides.some((each) => each.startsWith('net:')))
      failures.push({ kind: 'carrier', hosts: [host], carrier: id, network: null })
  }
  const attachments = nodes.flatMap((node) => Object.keys(lab.hosts[node]!.addresses).map((name) => ({ name, node })))
  const byNetwork = Map.groupBy(attachments, ({ name }) => name)
  for (const { name, subnets } of Object.values(lab.networks)) {
    // A network without a subnet represents rented servers in separate networks, which do not fail together.
    if (subnets.length === 0) continue
    const hosts = (byNetwork.get(name) ?? []).map(({ node }) => node)
    if (hosts.length > 1) failures.push({ kind: 'network', hosts, carrier: null, network: name })
  }
  return failures
}

/** The simultaneous failure of these hosts. */
export function hostFailure(kind: FailureScenario['kind'], hosts: readonly string[]): FailureScenario {
  return { kind, hosts, carrier: null, network: null }
}

export interface LinkFailure {
  readonly ends: NodePair
  /** The networks in which the two ends have no alternative path, so that one of them loses quorum. Sorted. */
  readonly splitNetworks: readonly string[]
  /** Empty if there is no third node through which traffic could be rerouted. */
  readonly fixes: readonly Finding[]
}

/** Finds which voters of a quorum lose contact, for each pair of the sorted `nodes`. */
export function listLinkFailures(
  lab: Lab,
  nodes: readonly string[],
  groups: readonly Group[],
  carried: readonly OverlayNetwork[],
): readonly LinkFailure[] {
  if (nodes.length > maxNodesForAllPairs) return []
  const quorums = groups.filter(({ kind }) => kind === 'quorum')
  const staysConnected = (name: string) => {
    const carrier = carried.find(({ network }) => network === name)
    if (carrier !== undefined) return carrier.detours
    // Any other physical network with a shared subnet goes through a switch, or has a routing daemon.
    return (lab.networks[name]?.subnets.length ?? 0) > 0 && !isStaticMesh(lab, name)
  }
  return listNodePairs(nodes).map((ends) => {
    const split: string[] = []
    const fixes: Finding[] = []
    for (const group of quorums) {
      const otherNetworks = listVoterNetworks(group, ends[1])
      const shared = listVoterNetworks(group, ends[0]).filter((network) => otherNetworks.includes(network))
      if (shared.length === 0 || shared.some(staysConnected)) continue
      split.push(...shared)
      if (nodes.length > 2) fixes.push(noRerouteWarning(lab, group.id, shared, carried))
    }
    return { ends, splitNetworks: unique(split).toSorted(), fixes }
  })
}

function listVoterNetworks({ members }: Group, node: string): readonly string[] {
  return members.filter(({ host, votes }) => host === node && votes > 0).flatMap(listNeededNetworks)
}

export function listNeededNetworks({ needs }: GroupMember): readonly string[] {
  const attachments = needs.flat().filter((id) => id.startsWith('net:'))
  return attachments.map((id) => id.slice('net:'.length, id.indexOf('@')))
}

function noRerouteWarning(lab: Lab, group: Id, split: readonly string[], carried: readonly OverlayNetwork[]): Finding {
  const message = `${group} cannot reroute around a broken link between two nodes, so one of them would lose quorum`
  const carrier = carried.find(({ network }) => split.includes(network))
  if (carrier !== undefined) return warningFinding('no-way-round', carrier.at, message, carrier.help)
  const help = isStaticMesh(lab, split[0]!)
    ? 'replace the static routes with a routing daemon, such as FRR, and give each node a /32 on lo'
    : 'connect the nodes through a VPN that can reroute traffic (detours)'
  return warningFinding('no-way-round', networkLabPath(split[0]!), message, help)
}

export type NodePair = readonly [string, string]

export function listNodePairs(nodes: readonly string[]): readonly NodePair[] {
  return nodes.flatMap((name, index) => nodes.slice(index + 1).map((other) => [name, other] as const))
}

/** Above this many nodes there are too many pairs to compute or to read. */
export const maxNodesForAllPairs = 64
