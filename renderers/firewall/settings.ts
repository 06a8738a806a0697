import {
  anySourceLabel,
  selectHosts,
  selectServiceHosts,
  listNodes,
  serviceDefinition,
  type Flow,
  type Host,
  type Lab,
  type PerHost,
  type Traffic,
} from '../renderer.ts'
import { listArrivalInterfaces } from '../shared/network/mesh.ts'
import { nodeInterfaceNameForNetwork } from '../shared/network/node-interface.ts'
import { buildNftAddressMatches, buildNftProtocolAndPortMatch } from '../shared/formats/nft-match.ts'
import { unique } from '../shared/collections.ts'
import { parsePortOrRange, type FirewallFlowDefinition } from './definition.ts'
import { listDockerLookalikes } from './docker.ts'
import { listPortForwards } from './forwards/routes.ts'
import { portForwardSettings, type PortForwardSettings } from './forwards/settings.ts'
import { listSshForwardSources } from './forwards/sshd-exemption.ts'
import { meshRoutingFlows } from './routing-flows.ts'
import { hostAddressesInAllNetworks, resolveFirewallFlowSource } from './sources.ts'
import type { FirewallService } from './schema.ts'

export type FirewallSettings = {
  readonly kind: 'node' | 'guest'
  /** The nftables accept statements, with SSH first. */
  readonly accepts: readonly string[]
  /** The titles of the flows that have `neededBy`, mapped to that service. Absent if there are none. */
  readonly neededFlows?: Readonly<Record<string, string>>
  /**
   * Set if the accept statements also apply to the ports that Docker publishes. `lookalikes` are the interfaces of the lab
   * that are named like Docker's bridges.
   */
  readonly docker?: { readonly lookalikes: readonly string[] }
  readonly forwards?: PortForwardSettings
  /** For a guest, the node addresses from which forwarded SSH connections come. */
  readonly sshForwardSources?: readonly string[]
  /** Set for a host that takes part in a forward but is not listed under "hosts". */
  readonly isUnfiltered?: true
}

/** Returns the settings of each host that has a firewall or forwards ports. */
export function firewallSettingsByHost(lab: Lab): PerHost<FirewallSettings> {
  const service = serviceDefinition<FirewallService>(lab, 'firewall')
  if (service === null) return {}
  if (lab.flows === undefined)
    throw new Error('the flows of the other services are missing, so the firewall would block their traffic')
  const flows = [
    ...sshFlows(lab, service),
    ...proxmoxFlows(lab),
    ...meshRoutingFlows(lab),
    ...sortByTitle([...lab.flows, ...userFlows(lab, service)]),
  ]
  const byHost = new Map(selectServiceHosts(lab, service.hosts ?? []).map((host) => [host.name, [] as Flow[]]))
  for (const flow of flows) for (const host of new Set(flow.to)) byHost.get(host)?.push(flow)
  const settings: Record<string, FirewallSettings> = {}
  for (const [name, hostFlows] of byHost) {
    const host = lab.hosts[name] as Host
    const docker = service.docker === true ? { docker: { lookalikes: listDockerLookalikes(lab, host) } } : {}
    settings[name] = { ...hostSettings(lab, host, hostFlows), ...docker }
  }
  const forwards = listPortForwards(lab)
  for (const node of new Set(forwards.flatMap(({ nodes }) => nodes))) {
    const filter = settings[node.name] ?? { kind: node.kind, accepts: [], isUnfiltered: true }
    settings[node.name] = { ...filter, forwards: portForwardSettings(lab, node, forwards) }
  }
  for (const [guest, sshForwardSources] of listSshForwardSources(lab, forwards))
    settings[guest] = { ...(settings[guest] ?? { kind: 'guest', accepts: [], isUnfiltered: true }), sshForwardSources }
  return settings
}

/**
 * Returns the hosts with a firewall, and the allowed flows that come from the firewall service itself and not from
 * other services.
 */
export function firewallHostsAndOwnFlows(lab: Lab) {
  const service = serviceDefinition<FirewallService>(lab, 'firewall')
  if (service === null) return null
  const flows = [...sshFlows(lab, service), ...proxmoxFlows(lab), ...meshRoutingFlows(lab), ...userFlows(lab, service)]
  return { hosts: selectServiceHosts(lab, service.hosts ?? []).map(({ name }) => name), flows }
}

/** Returns the flows defined under "flows:". */
export function userDefinedFirewallFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<FirewallService>(lab, 'firewall')
  return service === null ? [] : userFlows(lab, service)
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
  return from === null ? names.map((name) => name ?? nodeInterfaceNameForNetwork(lab, host, network)) : names
}

/**
 * Allows SSH from the lab's management sources, and from the nodes because quorate reaches guests through their nodes.
 */
function sshFlows(lab: Lab, service: FirewallService): readonly Flow[] {
  const { port, otherPorts = [] } = lab.management
  const traffic: readonly Traffic[] = [{ protocol: 'tcp', ports: [port, ...otherPorts] }]
  const definition = { from: service.management ?? [anySourceLabel], to: ['all'] }
  const fromNodes = {
    title: 'SSH',
    from: hostAddressesInAllNetworks(lab, listNodes(lab)),
    network: null,
    to: Object.keys(lab.hosts),
    traffic,
  }
  const flows = flowsPerSourceNetwork(lab, 'SSH', definition, traffic)
  return flows.some(({ from }) => from === null) ? flows : [...flows, fromNodes]
}

/**
 * Allows SSH, SPICE, consoles, the web interface and migrations between Proxmox VE nodes (see "Ports used by Proxmox
 * VE" in its manual).
 */
function proxmoxFlows(lab: Lab): readonly Flow[] {
  const nodes = listNodes(lab).filter(({ platform }) => platform === 'proxmox')
  const ports = [22, 3128, [5900, 5999], 8006, [60000, 60050]] as const
  const to = nodes.map(({ name }) => name)
  return [
    {
      title: 'Proxmox VE',
      from: hostAddressesInAllNetworks(lab, nodes),
      network: null,
      to,
      traffic: [{ protocol: 'tcp', ports }],
    },
  ]
}

function userFlows(lab: Lab, { flows = {} }: FirewallService): readonly Flow[] {
  return Object.entries(flows).flatMap(([name, flow]) => flowsPerSourceNetwork(lab, name, flow, flowTraffic(flow)))
}

/**
 * Returns one flow per network that the sources arrive on. If one source is "anywhere", a single unrestricted flow
 * covers them all.
 */
function flowsPerSourceNetwork(
  lab: Lab,
  title: string,
  { from, to }: Pick<FirewallFlowDefinition, 'from' | 'to'>,
  traffic: readonly Traffic[],
): readonly Flow[] {
  const sources = from.flatMap((entry) => resolveFirewallFlowSource(lab, entry) ?? [])
  const names = selectHosts(lab, to).map(({ name }) => name)
  if (sources.some((source) => source.from === null)) return [{ title, from: null, network: null, to: names, traffic }]
  const networks = unique(sources.map(({ network }) => network))
  return networks.map((network) => {
    const same = sources.filter((source) => source.network === network)
    return { title, from: same.flatMap((source) => source.from ?? []), network, to: names, traffic }
  })
}

function flowTraffic({ tcp = [], udp = [], protocols = [] }: FirewallFlowDefinition): readonly Traffic[] {
  return [
    ...(tcp.length > 0 ? [{ protocol: 'tcp', ports: tcp.map(parsePortOrRange) } as const] : []),
    ...(udp.length > 0 ? [{ protocol: 'udp', ports: udp.map(parsePortOrRange) } as const] : []),
    ...protocols.map((protocol) => ({ protocol })),
  ]
}

function sortByTitle(flows: readonly Flow[]): readonly Flow[] {
  return flows.toSorted((a, b) => Number(a.title > b.title) - Number(a.title < b.title))
}

/**
 * Returns the nftables statements (nft(8)) that accept a flow, one per address family and protocol. `interfaceName` is
 * the required input interface, or null for any.
 */
function nftAcceptStatements({ title, from, traffic }: Flow, interfaceName: string | null): readonly string[] {
  // Matches by name, because the interface may not exist yet and a VPN interface comes and goes.
  const interfaceMatch = interfaceName === null ? [] : [`iifname "${interfaceName}"`]
  // A flow with an empty source list has no address family and produces no statements.
  const sources = from === null ? [[]] : buildNftAddressMatches('saddr', from).map(({ text }) => [text])
  return sources.flatMap((source) =>
    traffic.map((entry) =>
      [...interfaceMatch, ...source, buildNftProtocolAndPortMatch(entry), `accept comment "${title}"`].join(' '),
    ),
  )
}
