/** What can fail by itself, and two nodes at once. */
import { netId, type Id, type Lab, type Member } from '../../../renderers/renderer.ts'
import { grouped } from '../rollout/grouped.ts'

export interface FailureCase {
  /**
   * carrier: what brings networks to a host, such as the daemon of a VPN, while the host itself goes on. network: one that nodes share, between all of
   * them at once. line: two nodes do not reach each other, and both reach all others.
   */
  readonly kind: 'node' | 'two-nodes' | 'guest' | 'carrier' | 'network' | 'line'
  /** Who dies, on which host the carrier does, which nodes are in the network, or at the ends of the line. Sorted. */
  readonly hosts: readonly string[]
  /** "tinc.cluster@pve1"; null where something else fails. */
  readonly carrier: Id | null
  /** "cluster"; null where something else fails. */
  readonly network: string | null
}

/** What is away from the start without its host being dead. */
export function failedIn({ hosts, carrier, network }: FailureCase): readonly Id[] {
  if (network !== null) return hosts.map((host) => netId(network, host))
  return carrier === null ? [] : [carrier]
}

/** "pve1 and pve2", "tinc.cluster@pve1", "the network cluster", or "the line pve1-pve2". */
export function failureName({ kind, hosts, carrier, network }: FailureCase): string {
  if (kind === 'line') return `the line ${hosts.join('-')}`
  return network === null ? (carrier ?? hosts.join(' and ')) : `the network ${network}`
}

/** Every node and guest, every carrier on a node, and every network that nodes share: what fails by itself. `nodes`: sorted; `members`: of all groups. */
export function singleFailures(lab: Lab, nodes: readonly string[], members: readonly Member[]): readonly FailureCase[] {
  const guests = Object.values(lab.hosts).filter(({ kind }) => kind === 'guest')
  const isNode = new Set(nodes)
  const carriers = members.filter(
    ({ host, provides }) => isNode.has(host) && provides.some((id) => id.startsWith('net:')),
  )
  return [
    ...nodes.map((name) => death('node', [name])),
    ...guests.map(({ name }) => death('guest', [name])),
    ...carriers.map(({ id, host }): FailureCase => ({ kind: 'carrier', hosts: [host], carrier: id, network: null })),
    ...sharedNetworks(lab, nodes),
  ]
}

/** Of hosts that die at once. */
export function death(kind: FailureCase['kind'], hosts: readonly string[]): FailureCase {
  return { kind, hosts, carrier: null, network: null }
}

/** Rented servers stand in networks of their own, which do not fail together: such a one has no subnet in the lab. */
function sharedNetworks({ networks, hosts }: Lab, nodes: readonly string[]): readonly FailureCase[] {
  const attachments = nodes.flatMap((node) =>
    Object.keys(hosts[node]?.addresses ?? {}).map((network) => ({ network, node })),
  )
  const standing = grouped(attachments, ({ network }) => network)
  return Object.values(networks).flatMap(({ name, subnets }) => {
    const there = (standing.get(name) ?? []).map(({ node }) => node)
    return there.length < 2 || subnets.length === 0
      ? []
      : [{ kind: 'network', hosts: there, carrier: null, network: name }]
  })
}
