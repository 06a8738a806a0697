/** Works out the addresses and ports of each port forward, and what its guest receives. */
import {
  anySourceLabel,
  selectHosts,
  serviceDefinition,
  type Host,
  type Lab,
  type PortOrRange,
  type Traffic,
  type Flow,
} from '../../renderer.ts'
import type { FirewallService } from '../schema.ts'
import { resolveFlowSource, type FirewallFlowSource } from '../sources.ts'
import { listInheritedGateways } from '../../shared/network/attachments.ts'
import { parsePortLists, portBounds, type PortTraffic } from '../../shared/network/ports.ts'
import { sortedEntries } from '../../shared/collections.ts'

export interface PortForward {
  readonly name: string
  readonly definition: NonNullable<FirewallService['forwards']>[string]
  readonly nodes: readonly Host[]
  /** Null allows any source. */
  readonly sources: readonly FirewallFlowSource[] | null
  /** The public ports. */
  readonly traffic: readonly PortTraffic[]
  readonly routes: readonly ForwardRoute[]
}

/** The path from one node to the guest in one address family. */
export interface ForwardRoute {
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
  return sortedEntries(forwards).map(([name, definition]) => {
    const nodes = selectHosts(lab, definition.hosts).filter(({ kind }) => kind === 'node')
    const guest = findGuest(lab, definition.guest)
    const { from = [anySourceLabel] } = definition
    const sources = from.flatMap((entry) => resolveFlowSource(lab, entry) ?? [])
    const traffic = parsePortLists(definition)
    const routes = guest === null ? [] : nodes.flatMap((node) => findRoutes(lab, node, guest))
    return { name, definition, nodes, sources: from.includes(anySourceLabel) ? null : sources, traffic, routes }
  })
}

/** The ports at which the traffic arrives in the guest. */
export function listGuestTraffic({ definition: { port }, traffic }: PortForward): PortForward['traffic'] {
  return port === undefined ? traffic : traffic.map(({ protocol }) => ({ protocol, ports: [port] }))
}

export function usesPort(traffic: readonly Traffic[], protocol: string, port: PortOrRange): boolean {
  const [first, last] = portBounds(port)
  const used = traffic.flatMap((each) => ('ports' in each && each.protocol === protocol ? each.ports : []))
  return used.map(portBounds).some(([from, to]) => from <= last && first <= to)
}

export function findGuest(lab: Lab, name: string): Host | null {
  return selectHosts(lab, [name]).find((host) => host.name === name && host.kind === 'guest') ?? null
}

/** The networks in which the node has its default gateway, or else the management network. */
export function listPublicNetworks(lab: Lab, node: Host): readonly string[] {
  const uplinks = Object.values(node.addresses).filter(({ gateways, byDhcp }) => gateways.length > 0 || byDhcp === true)
  return uplinks.length > 0 ? uplinks.map(({ network }) => network) : [lab.management.network]
}

function listPublicAddresses(lab: Lab, node: Host, family: 4 | 6): readonly string[] {
  return listPublicNetworks(lab, node).flatMap((network) => listAddresses(node, network, family))
}

/** A network that is not public is preferred. */
function findRoutes(lab: Lab, node: Host, guest: Host): readonly ForwardRoute[] {
  const isPublic = (network: string): number => Number(listPublicNetworks(lab, node).includes(network))
  const byName = Object.keys(guest.addresses).toSorted()
  const networks = byName.toSorted((a, b) => isPublic(a) - isPublic(b))
  return ([4, 6] as const).flatMap((family) => {
    const publicAddresses = listPublicAddresses(lab, node, family)
    for (const network of networks) {
      const [nodeAddress] = listAddresses(node, network, family)
      const [guestAddress] = listAddresses(guest, network, family)
      if (nodeAddress === undefined || guestAddress === undefined || publicAddresses.length === 0) continue
      return [{ node: node.name, family, publicAddresses, network, nodeAddress, guestAddress }]
    }
    return []
  })
}

function listAddresses(host: Host, network: string, family: 4 | 6): readonly string[] {
  return (host.addresses[network]?.addresses ?? []).filter((each) => each.family === family).map(({ ip }) => ip)
}

/** Whether the guest sees the addresses of the clients, instead of the address of the node. */
export function isClientAddressKept(lab: Lab, forward: PortForward): boolean {
  return isClientAddressWanted(forward) && forward.routes.every((route) => isNodeOnlyGateway(lab, forward, route))
}

export function isClientAddressWanted({ sources, traffic, definition }: PortForward): boolean {
  const isSmtp = usesPort(traffic, 'tcp', 25) || (definition.tcp !== undefined && definition.port === 25)
  return definition.keepClientAddress ?? (isSmtp && sources === null)
}

function isNodeOnlyGateway(lab: Lab, { definition }: PortForward, route: ForwardRoute): boolean {
  const attachments = Object.values(lab.hosts[definition.guest]?.addresses ?? {})
  if (attachments.some(({ byDhcp }) => byDhcp === true)) return false
  const isInFamily = (ip: string) => ip.includes(':') === (route.family === 6)
  const own = attachments.flatMap(({ gateways }) => gateways).filter(isInFamily)
  const inherited = attachments.flatMap((nic) => listInheritedGateways(lab, nic)).filter(isInFamily)
  const gateways = own.length > 0 ? own : inherited
  // A virtual router can move to another host.
  return gateways.length > 0 && gateways.every((ip) => ip === route.nodeAddress)
}

/** The names of the user's flows contain no space, so they never start with this. */
export const forwardTitlePrefix = 'forward '

/** Lets each guest accept its forwarded ports from the nodes, and from the clients if their addresses are kept. */
export function portForwardFlows(lab: Lab): readonly Flow[] {
  return listPortForwards(lab).flatMap((forward) => {
    const { name, definition, routes, sources } = forward
    const clients = sources?.flatMap(({ from }) => from ?? []) ?? null
    const nodeAddresses = routes.map(({ nodeAddress }) => nodeAddress)
    const unchanged = isClientAddressKept(lab, forward) ? clients : []
    return forward.traffic.map(({ protocol, ports }) => {
      const publicPorts = ports.map((port) => [port].flat().join('–')).join(', ')
      return {
        title: `${forwardTitlePrefix}${name}`,
        from: unchanged === null ? null : [...nodeAddresses, ...unchanged],
        network: null,
        to: [definition.guest],
        traffic: [{ protocol, ports: definition.port === undefined ? ports : [definition.port] }],
        forwarded: { from: clients, via: `port ${publicPorts} of ${describeNodes(lab, forward)}` },
      }
    })
  })
}

/** Says so if the nodes have public addresses of a family that is not forwarded. */
function describeNodes(lab: Lab, { nodes, routes }: PortForward): string {
  const unrouted = ([4, 6] as const).filter((family) => routes.every((route) => route.family !== family))
  const missing = unrouted.find((family) => nodes.some((node) => listPublicAddresses(lab, node, family).length > 0))
  const names = nodes.map(({ name }) => name).join(', ')
  return missing === undefined ? names : `${names} (not over IPv${missing})`
}
