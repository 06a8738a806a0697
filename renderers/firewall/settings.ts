/** Turns the lab's flows into the accept statements of each host. */
import {
  anySourceLabel,
  selectHosts,
  selectServiceHosts,
  listNodes,
  serviceDefinition,
  runsProxmox,
  type Flow,
  type Host,
  type Lab,
  type PerHost,
  type Traffic,
} from '../renderer.ts'
import {
  listArrivalInterfaces,
  isRoutedAttachment,
  listCustomInterfaceAddresses,
} from '../shared/network/node-links.ts'
import { nodeInterfaceName } from '../shared/network/attachments.ts'
import { buildNftAddressMatches, buildNftProtocolAndPortMatch } from '../shared/network/nftables.ts'
import { unique, compareStrings } from '../shared/collections.ts'
import { parsePortLists } from '../shared/network/ports.ts'
import { listPortForwards } from './forwards/routes.ts'
import { portForwardSettings, type PortForwardSettings } from './forwards/part.ts'
import { listSshForwardSources } from './forwards/sshd-exemption.ts'
import { publishedPortSettings, type PublishedPortSettings } from './published-ports.ts'
import { hostAddressesInAllNetworks, resolveFlowSource } from './sources.ts'
import type { FirewallService } from './schema.ts'

export type FirewallSettings = {
  readonly kind: 'node' | 'guest'
  /** The nftables accept statements, with SSH first. */
  readonly accepts: readonly string[]
  /** The titles of the flows that have `neededBy`, mapped to that service. Absent if there are none. */
  readonly neededFlows?: Readonly<Record<string, string>>
  /** Set if the accept statements also apply to published ports. */
  readonly published?: PublishedPortSettings
  /** Only in the settings that release 0.3.0 stored for "docker: true". */
  readonly docker?: { readonly lookalikes: readonly string[] }
  readonly forwards?: PortForwardSettings
  /** For a guest, the node addresses from which forwarded SSH connections come. */
  readonly sshForwardSources?: readonly string[]
  /** Set for a host that takes part in a forward but is not listed under "hosts". */
  readonly isUnfiltered?: true
}

export type FirewallFlowDefinition = NonNullable<FirewallService['flows']>[string]

/** Returns the settings of each host that has a firewall or forwards ports. */
export function firewallSettingsByHost(lab: Lab): PerHost<FirewallSettings> {
  const service = serviceDefinition<FirewallService>(lab, 'firewall')
  if (service === null) return {}
  if (lab.flows === undefined)
    throw new Error('the flows of the other services are missing, so the firewall would block their traffic')
  const listed = [...lab.flows, ...userDefinedFirewallFlows(lab)]
  const flows = [...builtinFlows(lab, service), ...listed.toSorted((a, b) => compareStrings(a.title, b.title))]
  const byHost = new Map(selectServiceHosts(lab, service.hosts ?? []).map((host) => [host.name, [] as Flow[]]))
  for (const flow of flows) for (const host of new Set(flow.to)) byHost.get(host)?.push(flow)
  const settings: Record<string, FirewallSettings> = {}
  const forwards = listPortForwards(lab)
  const bridges = service.docker === true && { coversNamedBridges: true as const }
  for (const [name, hostFlows] of byHost) {
    const host = lab.hosts[name] as Host
    const published = { ...publishedPortSettings(lab, host, forwards), ...bridges }
    settings[name] = { ...hostSettings(lab, host, hostFlows), ...(service.docker !== false && { published }) }
  }
  for (const node of new Set(forwards.flatMap(({ nodes }) => nodes))) {
    const filter = settings[node.name] ?? { kind: node.kind, accepts: [], isUnfiltered: true }
    settings[node.name] = { ...filter, forwards: portForwardSettings(lab, node, forwards) }
  }
  for (const [guest, sshForwardSources] of listSshForwardSources(lab, forwards))
    settings[guest] = { ...(settings[guest] ?? { kind: 'guest', accepts: [], isUnfiltered: true }), sshForwardSources }
  return settings
}

/** Returns the hosts with a firewall, and the allowed flows that do not come from other services. */
export function firewallHostsAndOwnFlows(lab: Lab) {
  const service = serviceDefinition<FirewallService>(lab, 'firewall')
  if (service === null) return null
  const flows = [...builtinFlows(lab, service), ...userDefinedFirewallFlows(lab)]
  return { hosts: selectServiceHosts(lab, service.hosts ?? []).map(({ name }) => name), flows }
}

/** Returns the flows defined under "flows:". */
export function userDefinedFirewallFlows(lab: Lab): readonly Flow[] {
  const { flows = {} } = serviceDefinition<FirewallService>(lab, 'firewall') ?? {}
  return Object.entries(flows).flatMap(([name, flow]) => flowsPerSourceNetwork(lab, name, flow))
}

/**
 * Returns one flow per network that the sources arrive on. If one source is "anywhere", a single unrestricted flow
 * covers them all.
 */
function flowsPerSourceNetwork(lab: Lab, title: string, flow: FirewallFlowDefinition): readonly Flow[] {
  const sources = flow.from.flatMap((entry) => resolveFlowSource(lab, entry) ?? [])
  const to = selectHosts(lab, flow.to).map(({ name }) => name)
  const traffic = [...parsePortLists(flow), ...(flow.protocols ?? []).map((protocol) => ({ protocol }))]
  if (sources.some(({ from }) => from === null)) return [{ title, from: null, network: null, to, traffic }]
  const groups = [...Map.groupBy(sources, ({ network }) => network)]
  return groups.map(([network, same]) => ({
    title,
    from: same.flatMap(({ from }) => from ?? []),
    network,
    to,
    traffic,
  }))
}

function builtinFlows(lab: Lab, service: FirewallService): readonly Flow[] {
  return [...sshFlows(lab, service), proxmoxFlow(lab), ...meshRoutingFlows(lab)]
}

/** Allows SSH from the management sources, and from the nodes because quorate reaches guests through their nodes. */
function sshFlows(lab: Lab, { management = [anySourceLabel] }: FirewallService): readonly Flow[] {
  const tcp = [lab.management.port, ...(lab.management.otherPorts ?? [])]
  const flows = flowsPerSourceNetwork(lab, 'SSH', { from: management, to: ['all'], tcp })
  if (flows.some(({ from }) => from === null)) return flows
  const from = hostAddressesInAllNetworks(lab, listNodes(lab))
  return [...flows, { title: 'SSH', from, network: null, to: Object.keys(lab.hosts), traffic: parsePortLists({ tcp }) }]
}

/**
 * Allows SSH, SPICE, consoles, the web interface and migrations between Proxmox VE nodes (see "Ports used by Proxmox
 * VE" in its manual).
 */
function proxmoxFlow(lab: Lab): Flow {
  const nodes = listNodes(lab).filter(runsProxmox)
  const from = hostAddressesInAllNetworks(lab, nodes)
  const traffic: readonly Traffic[] = [{ protocol: 'tcp', ports: [22, 3128, [5900, 5999], 8006, [60000, 60050]] }]
  return { title: 'Proxmox VE', from, network: null, to: nodes.map(({ name }) => name), traffic }
}

/**
 * Allows OSPF, BGP and BFD between the nodes of routed networks, whose routes would otherwise expire after the step is
 * confirmed. Unnumbered links use IPv6 link-local sources. OpenFabric and IS-IS do not use IP, and need no rule.
 */
function meshRoutingFlows(lab: Lab): readonly Flow[] {
  const nodes = listNodes(lab).filter((node) =>
    Object.keys(node.addresses).some((network) => isRoutedAttachment(lab, node, network)),
  )
  if (nodes.length < 2) return []
  const links = nodes.flatMap((node) => listCustomInterfaceAddresses(lab, node)).filter((ip) => !/^fe80:/i.test(ip))
  const from = unique([...hostAddressesInAllNetworks(lab, nodes), ...links, 'fe80::/10'])
  const traffic: readonly Traffic[] = [{ protocol: 'ospf' }, ...parsePortLists({ tcp: [179], udp: [3784, 3785] })]
  return [{ title: 'mesh routing', from, network: null, to: nodes.map(({ name }) => name), traffic }]
}

function hostSettings(lab: Lab, host: Host, flows: readonly Flow[]): FirewallSettings {
  const extraInterfaces = new Map(
    flows.flatMap(({ network, alsoBy }) => (alsoBy === undefined ? [] : [[network, [alsoBy].flat()]])),
  )
  const statements = flows.flatMap((flow) => {
    const names = [...listFlowInterfaces(lab, host, flow), ...(extraInterfaces.get(flow.network) ?? [])]
    return names.flatMap((name) => nftAcceptStatements(flow, name))
  })
  const needed = flows.flatMap(({ title, neededBy }) => (neededBy === undefined ? [] : [[title, neededBy] as const]))
  const neededFlows = needed.length === 0 ? {} : { neededFlows: Object.fromEntries(needed) }
  return { kind: host.kind, accepts: unique(statements), ...neededFlows }
}

/** A flow without source addresses keeps its interface in a routed network, because nothing else would restrict it. */
function listFlowInterfaces(lab: Lab, host: Host, { network, from }: Flow): readonly (string | null)[] {
  if (network === null) return [null]
  const names = listArrivalInterfaces(lab, host, network)
  return from === null ? names.map((name) => name ?? nodeInterfaceName(lab, host, network)) : names
}

/**
 * Returns the nftables statements (nft(8)) that accept a flow, one per address family and protocol. `interfaceName` is
 * the required input interface, or null for any.
 */
function nftAcceptStatements({ title, from, traffic }: Flow, interfaceName: string | null): readonly string[] {
  // Matches by name, because the interface may not exist yet and a VPN interface comes and goes.
  const arrival = interfaceName === null ? '' : `iifname "${interfaceName}" `
  // A flow with an empty source list has no address family and produces no statements.
  const sources = from === null ? [''] : buildNftAddressMatches('saddr', from).map(({ text }) => `${text} `)
  const matches = traffic.map(buildNftProtocolAndPortMatch)
  return sources.flatMap((source) => matches.map((match) => `${arrival}${source}${match} accept comment "${title}"`))
}
