import {
  anywhere,
  hostsOf,
  nodesIn,
  serviceOf,
  type Flow,
  type Host,
  type Lab,
  type PerHost,
  type Traffic,
} from '../renderer.ts'
import { nodeInterface } from '../shared/network/node-interface.ts'
import { portsOf, type AskedFlow } from './definition.ts'
import { allAddresses, sourceOf } from './sources.ts'
import { statementsOf } from './statement.ts'
import type { FirewallService } from './schema.ts'

export type FirewallSettings = {
  readonly kind: 'node' | 'guest'
  /** Statements of nftables that let something in; SSH first. */
  readonly accepts: readonly string[]
}

/** Per host that takes part. */
export function settings(lab: Lab): PerHost<FirewallSettings> {
  const service = serviceOf<FirewallService>(lab, 'firewall')
  if (service === null) return {}
  if (lab.flows === undefined) throw new Error('nothing says what the other services need: they would be shut out')
  const flows = [...management(lab, service), ...proxmox(lab), ...sorted([...lab.flows, ...own(lab, service)])]
  const byHost = new Map(hostsOf(lab, service.hosts).map((host) => [host.name, [] as Flow[]]))
  for (const flow of flows) for (const host of new Set(flow.to)) byHost.get(host)?.push(flow)
  return Object.fromEntries([...byHost].map(([name, mine]) => [name, settingsOf(lab, lab.hosts[name] as Host, mine)]))
}

/** What is let in for the sake of no other service. */
export function filtering(lab: Lab) {
  const service = serviceOf<FirewallService>(lab, 'firewall')
  if (service === null) return null
  const flows = [...management(lab, service), ...proxmox(lab), ...own(lab, service)]
  return { hosts: hostsOf(lab, service.hosts).map(({ name }) => name), flows }
}

/** The flows under "flows:". */
export function listedFlows(lab: Lab): readonly Flow[] {
  const service = serviceOf<FirewallService>(lab, 'firewall')
  return service === null ? [] : own(lab, service)
}

function settingsOf(lab: Lab, host: Host, flows: readonly Flow[]): FirewallSettings {
  const more = new Map(
    flows.flatMap(({ network, alsoBy }) => (alsoBy === undefined ? [] : [[network, [alsoBy].flat()]])),
  )
  const statements = flows.flatMap((flow) => {
    const first = flow.network === null ? null : nodeInterface(lab, host, flow.network)
    return [first, ...(more.get(flow.network) ?? [])].flatMap((name) => statementsOf(flow, name))
  })
  return { kind: host.kind, accepts: [...new Set(statements)] }
}

/** The deployer comes to nodes from where the lab says, and to guests through their nodes. */
function management(lab: Lab, service: FirewallService): readonly Flow[] {
  const { port, otherPorts = [] } = lab.management
  const traffic: readonly Traffic[] = [{ protocol: 'tcp', ports: [port, ...otherPorts] }]
  const asked = { from: service.management ?? [anywhere], to: ['all'] }
  const nodes = {
    title: 'SSH',
    from: allAddresses(lab, nodesIn(lab)),
    network: null,
    to: Object.keys(lab.hosts),
    traffic,
  }
  const all = fromEach(lab, 'SSH', asked, traffic)
  return all.some(({ from }) => from === null) ? all : [...all, nodes]
}

/** Nodes of Proxmox VE reach each other: SSH, SPICE, consoles, the web interface, migrations (its manual, "Ports used by Proxmox VE"). */
function proxmox(lab: Lab): readonly Flow[] {
  const nodes = nodesIn(lab).filter(({ platform }) => platform === 'proxmox')
  const ports = [22, 3128, [5900, 5999], 8006, [60000, 60050]] as const
  const to = nodes.map(({ name }) => name)
  return [
    { title: 'Proxmox VE', from: allAddresses(lab, nodes), network: null, to, traffic: [{ protocol: 'tcp', ports }] },
  ]
}

function own(lab: Lab, { flows = {} }: FirewallService): readonly Flow[] {
  return Object.entries(flows).flatMap(([name, flow]) => fromEach(lab, name, flow, trafficOf(flow)))
}

/** One flow for all that come by the same network; anywhere holds for everybody. */
function fromEach(
  lab: Lab,
  title: string,
  { from, to }: Pick<AskedFlow, 'from' | 'to'>,
  traffic: readonly Traffic[],
): readonly Flow[] {
  const sources = from.flatMap((word) => sourceOf(lab, word) ?? [])
  const names = hostsOf(lab, to).map(({ name }) => name)
  if (sources.some((source) => source.from === null)) return [{ title, from: null, network: null, to: names, traffic }]
  const networks = [...new Set(sources.map(({ network }) => network))]
  return networks.map((network) => {
    const same = sources.filter((source) => source.network === network)
    return { title, from: same.flatMap((source) => source.from ?? []), network, to: names, traffic }
  })
}

function trafficOf({ tcp = [], udp = [], protocols = [] }: AskedFlow): readonly Traffic[] {
  return [
    ...(tcp.length > 0 ? [{ protocol: 'tcp', ports: tcp.map(portsOf) } as const] : []),
    ...(udp.length > 0 ? [{ protocol: 'udp', ports: udp.map(portsOf) } as const] : []),
    ...protocols.map((protocol) => ({ protocol })),
  ]
}

function sorted(flows: readonly Flow[]): readonly Flow[] {
  return flows.toSorted((a, b) => Number(a.title > b.title) - Number(a.title < b.title))
}
