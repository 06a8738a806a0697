/** Finds the ports that a host publishes with DNAT, as Docker and k3s do, and that its new packet filter closes. Pure. */
import type { AcceptRule, PacketFilter, PortOrRange } from '../../../../renderers/renderer.ts'
import type { ClosingHost } from './closed-connections.ts'
import type { NatRedirect } from './nat-rules.ts'
import { matchesInterface } from './packet-filter.ts'
import { containsPorts, isSameIp, isWithinSubnet, mergePortRanges, parseIpOrSubnet } from './ranges.ts'
import type { HostNetwork } from './read-network.ts'

export interface ClosedPublishedPorts {
  readonly host: string
  readonly protocol: 'tcp' | 'udp'
  readonly ports: PortOrRange
  /**
   * "unasked": open to everyone so far, and the lab does not mention it. "narrowed": open to everyone so far, and from
   * now on to the sources of its flow. "removed": the lab has removed its flow.
   */
  readonly change: PortChange
}

type PortChange = 'unasked' | 'narrowed' | 'removed'

/** `listedFlows` are the names of the flows that the user has written. */
export function findClosedPublishedPorts(
  closing: ClosingHost,
  network: HostNetwork,
  listedFlows: readonly string[],
): readonly ClosedPublishedPorts[] {
  const { host, before, after, isEnforced } = closing
  if (after.publishedPorts === undefined) return []
  const redirects = (network.redirects ?? []).filter((redirect) => isPublished(redirect, network))

  const closed: ClosedPublishedPorts[] = []
  for (const protocol of ['tcp', 'udp'] as const) {
    const byChange: Record<PortChange, Set<number>> = { unasked: new Set(), narrowed: new Set(), removed: new Set() }
    const [oldRules = [], newRules = []] = [before, after].map((filter) =>
      filter?.rules.filter((rule) => rule.protocol === protocol),
    )
    for (const redirect of redirects.filter((each) => (each.protocol ?? protocol) === protocol)) {
      const wasFiltered = isEnforced && isFilteredBy(before, redirect, network)
      for (const port of listPorts(redirect)) {
        const change = judgePort(port, wasFiltered ? oldRules : null, newRules, listedFlows)
        if (change !== null) byChange[change].add(port)
      }
    }
    for (const change of ['unasked', 'narrowed', 'removed'] as const)
      for (const ports of mergePortRanges([...byChange[change]])) closed.push({ host, protocol, ports, change })
  }
  return closed
}

const loopback = ['127.0.0.0/8', '::1']

/** Leaves out loopback, the cluster IPs of Kubernetes, and redirects to the host itself, which are input. */
function isPublished({ destination, source, target, comment = '' }: NatRedirect, { addresses }: HostNetwork): boolean {
  const isLoopback = (ip = '') => loopback.some((subnet) => isWithinSubnet(ip, subnet))
  if (isLoopback(destination) || isLoopback(source)) return false
  if (target !== null && (isLoopback(target) || addresses.some(({ ip }) => isSameIp(ip, target)))) return false
  if (destination === undefined || parseIpOrSubnet(destination) === null) return true
  if (/(?:loadbalancer|external) IP/.test(comment)) return true
  return addresses.some(({ ip, subnet }) => isWithinSubnet(destination, subnet) || isWithinSubnet(ip, destination))
}

function isFilteredBy(filter: PacketFilter | null, { target }: NatRedirect, { addresses }: HostNetwork): boolean {
  const patterns = filter?.publishedPorts?.interfaces
  if (patterns === undefined || patterns === null) return patterns === null
  const outgoing = addresses.filter(({ subnet }) => target !== null && isWithinSubnet(target, subnet))
  return outgoing.some((address) => patterns.some((pattern) => matchesInterface(pattern, address.interface)))
}

function* listPorts({ ports = [[1, 65_535]] }: NatRedirect): Generator<number> {
  for (const [first, last] of ports) for (let port = first; port <= last; port += 1) yield port
}

/**
 * `before` is null if the port was not filtered. A range that another service opens for a few sources, such as all ports
 * for a VPN peer, does not show that anybody has thought of this port.
 */
function judgePort(
  port: number,
  before: readonly AcceptRule[] | null,
  after: readonly AcceptRule[],
  listedFlows: readonly string[],
): PortChange | null {
  const isMeant = ({ title, from, ports }: AcceptRule) =>
    ports.includes(port) || (containsPorts(ports, port) && (from === null || listedFlows.includes(title)))
  const rules = after.filter(isMeant)
  if (before !== null) return rules.length === 0 && before.some(isMeant) ? 'removed' : null
  if (rules.length === 0) return 'unasked'
  return rules.some(({ from }) => from === null) ? null : 'narrowed'
}
