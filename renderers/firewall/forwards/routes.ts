/** Works out the addresses and ports of each port forward. */
import {
  anySourceLabel,
  selectHosts,
  serviceDefinition,
  type Host,
  type Lab,
  type PortOrRange,
  type Traffic,
} from '../../renderer.ts'
import { parsePortOrRange } from '../definition.ts'
import type { FirewallService } from '../schema.ts'
import { resolveFirewallFlowSource, type FirewallFlowSource } from '../sources.ts'

type PortForwardDefinition = NonNullable<FirewallService['forwards']>[string]

export interface PortForward {
  readonly name: string
  readonly definition: PortForwardDefinition
  readonly nodes: readonly Host[]
  /** Null allows any source. */
  readonly sources: readonly FirewallFlowSource[] | null
  /** The public ports. */
  readonly traffic: readonly { readonly protocol: 'tcp' | 'udp'; readonly ports: readonly PortOrRange[] }[]
  readonly routes: readonly PortForwardRoute[]
}

/** The path from one node to the guest in one address family. */
export interface PortForwardRoute {
  readonly node: string
  readonly family: 4 | 6
  readonly publicAddresses: readonly string[]
  /** The network that the node shares with the guest, and their addresses in it. */
  readonly network: string
  readonly nodeAddress: string
  readonly guestAddress: string
}

export function listPortForwards(lab: Lab): readonly PortForward[] {
  const { forwards = {} } = serviceDefinition<FirewallService>(lab, 'firewall') ?? {}
  const entries = Object.entries(forwards).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return entries.map(([name, definition]) => {
    const nodes = selectHosts(lab, definition.hosts).filter(({ kind }) => kind === 'node')
    const guest = findGuest(lab, definition.guest)
    const { from = [anySourceLabel] } = definition
    const sources = from.flatMap((entry) => resolveFirewallFlowSource(lab, entry) ?? [])
    const traffic = (['tcp', 'udp'] as const)
      .map((protocol) => ({ protocol, ports: (definition[protocol] ?? []).map(parsePortOrRange) }))
      .filter(({ ports }) => ports.length > 0)
    const routes = guest === null ? [] : nodes.flatMap((node) => findRoutes(lab, node, guest))
    return { name, definition, nodes, sources: from.includes(anySourceLabel) ? null : sources, traffic, routes }
  })
}

/** The ports at which the traffic arrives in the guest. */
export function listGuestTraffic({ definition: { port }, traffic }: PortForward): PortForward['traffic'] {
  return port === undefined ? traffic : traffic.map(({ protocol }) => ({ protocol, ports: [port] }))
}

export function usesPort(traffic: readonly Traffic[], protocol: string, port: PortOrRange): boolean {
  const toRange = (each: PortOrRange) => (typeof each === 'number' ? ([each, each] as const) : each)
  const [first, last] = toRange(port)
  const used = traffic.flatMap((each) => ('ports' in each && each.protocol === protocol ? each.ports : []))
  return used.map(toRange).some(([from, to]) => from <= last && first <= to)
}

export function findGuest(lab: Lab, name: string): Host | null {
  return selectHosts(lab, [name]).find((host) => host.name === name && host.kind === 'guest') ?? null
}

/** The networks in which the node has its default gateway, or else the management network. */
export function listPublicNetworks(lab: Lab, node: Host): readonly string[] {
  const uplinks = Object.values(node.addresses).filter(({ gateways, byDhcp }) => gateways.length > 0 || byDhcp === true)
  return uplinks.length > 0 ? uplinks.map(({ network }) => network) : [lab.management.network]
}

export function listPublicAddresses(lab: Lab, node: Host, family: 4 | 6): readonly string[] {
  return listPublicNetworks(lab, node).flatMap((network) => listAddresses(node, network, family))
}

/** A network that is not public is preferred. */
function findRoutes(lab: Lab, node: Host, guest: Host): readonly PortForwardRoute[] {
  const isPublic = (network: string): number => Number(listPublicNetworks(lab, node).includes(network))
  const networks = Object.keys(guest.addresses)
    .toSorted()
    .toSorted((a, b) => isPublic(a) - isPublic(b))
  return ([4, 6] as const).flatMap((family) => {
    const publicAddresses = listPublicAddresses(lab, node, family)
    const routes = networks.flatMap((network) => {
      const [nodeAddress] = listAddresses(node, network, family)
      const [guestAddress] = listAddresses(guest, network, family)
      if (nodeAddress === undefined || guestAddress === undefined || publicAddresses.length === 0) return []
      return [{ node: node.name, family, publicAddresses, network, nodeAddress, guestAddress }]
    })
    return routes.slice(0, 1)
  })
}

function listAddresses(host: Host, network: string, family: 4 | 6): readonly string[] {
  return (host.addresses[network]?.addresses ?? []).filter((each) => each.family === family).map(({ ip }) => ip)
}
