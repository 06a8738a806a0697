/** The failures that are analyzed: each single component, and two nodes at once. */
import { networkAttachmentId, type Id, type Lab, type GroupMember } from '../../../renderers/renderer.ts'
import { groupByKey } from '../../../renderers/shared/collections.ts'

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
export function listSingleFailureScenarios(
  lab: Lab,
  nodes: readonly string[],
  members: readonly GroupMember[],
): readonly FailureScenario[] {
  const guests = Object.values(lab.hosts).filter(({ kind }) => kind === 'guest')
  const isNode = new Set(nodes)
  const carriers = members.filter(
    ({ host, provides }) => isNode.has(host) && provides.some((id) => id.startsWith('net:')),
  )
  return [
    ...nodes.map((name) => createHostFailureScenario('node', [name])),
    ...guests.map(({ name }) => createHostFailureScenario('guest', [name])),
    ...carriers.map(({ id, host }): FailureScenario => ({
      kind: 'carrier',
      hosts: [host],
      carrier: id,
      network: null,
    })),
    ...sharedNetworkFailures(lab, nodes),
  ]
}

/** The simultaneous failure of these hosts. */
export function createHostFailureScenario(kind: FailureScenario['kind'], hosts: readonly string[]): FailureScenario {
  return { kind, hosts, carrier: null, network: null }
}

/**
 * Skips networks without a subnet. Such a network represents rented servers that are really in separate networks, so
 * they do not fail together.
 */
function sharedNetworkFailures({ networks, hosts }: Lab, nodes: readonly string[]): readonly FailureScenario[] {
  const attachments = nodes.flatMap((node) =>
    Object.keys(hosts[node]?.addresses ?? {}).map((network) => ({ network, node })),
  )
  const byNetwork = groupByKey(attachments, ({ network }) => network)
  return Object.values(networks).flatMap(({ name, subnets }) => {
    const attachedNodes = (byNetwork.get(name) ?? []).map(({ node }) => node)
    return attachedNodes.length < 2 || subnets.length === 0
      ? []
      : [{ kind: 'network', hosts: attachedNodes, carrier: null, network: name }]
  })
}
