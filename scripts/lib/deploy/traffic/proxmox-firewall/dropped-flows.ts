/** Finds the parts of the lab's flows that the Proxmox VE firewall drops. Pure. */
import type { LabIpAddressAssignment, LabTraffic, ServiceNetworkFlow } from '../../../bundle/lab-traffic.ts'
import {
  parseIpOrSubnet,
  toPortRange,
  ipKey,
  isWithinSubnet,
  containsPorts,
  type IpAddressRange,
  type PortRange,
} from '../ranges.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import { ipProtocolNumbers, type FirewallDirection, type PveFirewallRule } from './ruleset.ts'
import type { FilteredHost } from './filtered-hosts.ts'
import { addressSetContainsIp } from './address-set.ts'

/** A part of a flow that the Proxmox VE firewall drops. */
export interface Drop {
  readonly flow: ServiceNetworkFlow
  /** The host whose rules drop the traffic: the destination for "in", the client for "out". */
  readonly filteringHost: FilteredHost
  readonly direction: FirewallDirection
  readonly client: FlowClient
  readonly source: FlowSource
  readonly to: string
  /** An address of `to` that the source would use. */
  readonly destination: string
  readonly protocol: string
  /** Null for a protocol without ports. */
  readonly ports: PortRange | null
  readonly rule: PveFirewallRule
  /**
   * How much of the flow is dropped.
   * - partial: the client can still connect from another address, or a flow from anywhere is limited to some sources.
   * - unknown: `rule` cannot be evaluated.
   */
  readonly extent: 'complete' | 'partial' | 'unknown'
}

/** A client of a flow: a host of the lab with its addresses, a subnet, or anywhere. */
interface FlowClient {
  readonly kind: 'host' | 'subnet' | 'anywhere'
  /** The host's name, the subnet, or "anywhere". */
  readonly name: string
  readonly sources: readonly FlowSource[]
}

interface FlowSource {
  /** An address or a subnet. */
  readonly text: string
  /** The lab's entry for the address, if it has one. */
  readonly address: LabIpAddressAssignment | null
}

type FlowPath = Pick<Drop, 'flow' | 'filteringHost' | 'direction' | 'client' | 'to'>
type TrafficCase = FlowPath & Pick<Drop, 'protocol' | 'ports'>

interface AddressIndex extends Pick<LabTraffic, 'networks'> {
  readonly byIp: ReadonlyMap<string, LabIpAddressAssignment>
  /** The virtual IPs are under null. */
  readonly byHost: ReadonlyMap<string | null, readonly LabIpAddressAssignment[]>
}

/** 'unknown' means that the result depends on `rule`, which cannot be evaluated. */
export type FirewallVerdict =
  { readonly kind: 'accepted' } | { readonly kind: 'dropped' | 'unknown'; readonly rule: PveFirewallRule }

/** The verdict for one source. `isLimited` is true if only some of its addresses are dropped. */
interface SourceResult {
  readonly source: FlowSource
  readonly destination: string
  readonly verdict: FirewallVerdict
  readonly isLimited: boolean
}

const accepted: FirewallVerdict = { kind: 'accepted' }

export function findDroppedFlows(traffic: LabTraffic, hosts: readonly FilteredHost[]): Drop[] {
  const byIp = new Map(traffic.addresses.map((address) => [ipKey(address.ip), address]))
  const index = { networks: traffic.networks, byIp, byHost: Map.groupBy(traffic.addresses, ({ host }) => host) }
  const filtered = new Map(hosts.map((host) => [host.host, host]))
  const filteredOut = new Map([...filtered].filter(([, { ruleset }]) => ruleset.out.some(({ accepts }) => !accepts)))
  return traffic.flows.flatMap((flow) => {
    const clients = listClients(index, flow)
    const destinations = unique(flow.to)
    const paths: FlowPath[] = []
    for (const filteringHost of destinations.flatMap((to) => filtered.get(to) ?? []))
      for (const client of clients) paths.push({ flow, filteringHost, direction: 'in', client, to: filteringHost.host })
    for (const client of clients) {
      const filteringHost = filteredOut.get(client.name)
      if (client.kind !== 'host' || filteringHost === undefined) continue
      for (const to of destinations) paths.push({ flow, filteringHost, direction: 'out', client, to })
    }
    const remote = paths.filter(({ client, to }) => client.kind !== 'host' || client.name !== to)
    return remote.flatMap(listTrafficCases).flatMap((trafficCase) => findDrops(index, trafficCase))
  })
}

function listClients({ byIp }: AddressIndex, { from }: ServiceNetworkFlow): readonly FlowClient[] {
  const toSource = (text: string) => ({ text, address: text.includes('/') ? null : (byIp.get(ipKey(text)) ?? null) })
  if (from === null) return [{ kind: 'anywhere', name: 'anywhere', sources: ['0.0.0.0/0', '::/0'].map(toSource) }]
  const all = unique(from).map(toSource)
  // Skip virtual IPs, which flows list only because the kernel may choose one as the source address.
  const fixed = all.filter(({ address }) => address?.host !== null)
  const byName = Map.groupBy(fixed.length > 0 ? fixed : all, ({ text, address }) => address?.host ?? text)
  return [...byName].map(([name, sources]) => {
    return { kind: typeof sources[0]?.address?.host === 'string' ? 'host' : 'subnet', name, sources }
  })
}

function listTrafficCases(path: FlowPath): readonly TrafficCase[] {
  return path.flow.traffic.flatMap((traffic): readonly TrafficCase[] => {
    const { protocol } = traffic
    if (!('ports' in traffic)) return [{ ...path, protocol, ports: null }]
    const rules = path.filteringHost.ruleset[path.direction]
    const ranges = traffic.ports.flatMap((ports) => splitPortRange(rules, toPortRange(ports)))
    return ranges.map((ports) => ({ ...path, protocol, ports }))
  })
}

/** Splits a port range into subranges within which every rule treats all ports alike. */
function splitPortRange(rules: readonly PveFirewallRule[], [first, last]: PortRange): readonly PortRange[] {
  const edges = rules
    .flatMap(({ dport = [], sport = [] }) => [...dport, ...sport])
    .flatMap(([from, to]) => [from, to + 1])
  const starts = unique([first, ...edges.filter((edge) => first < edge && edge <= last)]).toSorted((a, b) => a - b)
  return starts.map((start, index) => [start, (starts[index + 1] ?? last + 1) - 1])
}

function findDrops(index: AddressIndex, trafficCase: TrafficCase): readonly Drop[] {
  const { flow, client } = trafficCase
  const results = client.sources.flatMap((source) => evaluateSource(index, trafficCase, source) ?? [])
  const isDropped = ({ verdict, isLimited }: SourceResult): boolean =>
    verdict.kind === 'dropped' && (!isLimited || client.kind !== 'anywhere')
  // Within one network, a service uses only the host's first address.
  const isComplete = (flow.network === null ? results : results.slice(0, 1)).every(isDropped)
  return results.flatMap(({ source, destination, verdict }): readonly Drop[] => {
    if (verdict.kind === 'accepted') return []
    const extent = verdict.kind === 'unknown' ? 'unknown' : isComplete ? 'complete' : 'partial'
    return [{ ...trafficCase, source, destination, rule: verdict.rule, extent }]
  })
}

/** Returns null if the destination has no address that this source could use. */
function evaluateSource(index: AddressIndex, trafficCase: TrafficCase, source: FlowSource): SourceResult | null {
  const destinations = listDestinations(index, trafficCase, source)
  const range = parseIpOrSubnet(source.text)
  const [first] = destinations
  if (range === null || first === undefined) return null
  const rules = trafficCase.filteringHost.ruleset[trafficCase.direction]
  const verdicts = sampleSourceIps(rules, range).map((sample) => {
    const all = destinations.map((destination) => packetVerdict(trafficCase, sample, source.address, destination))
    return all.find(({ kind }) => kind === 'accepted') ?? all.find(({ kind }) => kind === 'unknown') ?? all[0]!
  })
  const isLimited = verdicts.some(({ kind }) => kind === 'accepted')
  // A rule that matches only some addresses of a subnet is treated as a deliberate exception.
  const failures = verdicts.filter(
    (verdict) => verdict.kind !== 'accepted' && !(isLimited && verdict.rule.source !== undefined),
  )
  const general = failures.find((verdict) => verdict.kind === 'dropped' && verdict.rule.source === undefined)
  return { source, destination: first.ip, verdict: general ?? failures[0] ?? accepted, isLimited }
}

/** Returns the addresses at which a source may reach a host. At least one of them must be reachable. */
function listDestinations(index: AddressIndex, { flow, to }: FlowPath, source: FlowSource): LabIpAddressAssignment[] {
  const listInFamily = (host: string | null) =>
    (index.byHost.get(host) ?? []).filter(({ ip }) => ip.includes(':') === source.text.includes(':'))
  const hasSource = (network: string) =>
    network === source.address?.network ||
    (index.networks[network] ?? []).some((net) => isWithinSubnet(source.text, net))
  const all = listInFamily(to)
  const nearby = all.filter(({ network }) => (flow.network === null ? hasSource(network) : network === flow.network))
  return (nearby.length > 0 || flow.network !== null ? nearby : all).flatMap((each) => {
    const virtual = listInFamily(null).filter(({ network }) => network === each.network)
    return [each, ...virtual.map(({ ip }) => ({ ...each, ip }))]
  })
}

/** Returns one address from each part of the range that the rules can distinguish. */
function sampleSourceIps(rules: readonly PveFirewallRule[], range: IpAddressRange): readonly IpAddressRange[] {
  const { family, first, last } = range
  if (first === last) return [range]
  const edges = rules
    .flatMap(({ source = [] }) => source)
    .flatMap((entry) => (entry.range.family === family ? [entry.range.first, entry.range.last + 1n] : []))
  const starts = new Set([first, ...edges.filter((edge) => first < edge && edge <= last)])
  return [...starts].map((start) => ({ family, first: start, last: start }))
}

function packetVerdict(
  trafficCase: TrafficCase,
  source: IpAddressRange,
  from: LabIpAddressAssignment | null,
  to: LabIpAddressAssignment,
): FirewallVerdict {
  const { filteringHost, direction, protocol, ports } = trafficCase
  const interfaces = filteringHost.interfaceNames(direction === 'out' && from !== null ? from : to)
  const dest = parseIpOrSubnet(to.ip)
  if (interfaces === null || dest === null) return accepted
  const packet = { interfaces, source, dest, protocol: ipProtocolNumbers[protocol] ?? 0, port: ports?.[0] ?? 0 }
  return evaluateRules(filteringHost.ruleset[direction], packet)
}

/** The first packet of a connection. */
interface Packet {
  /** The current and planned names of the packet's interface. Empty if they are unknown. */
  readonly interfaces: readonly string[]
  readonly source: IpAddressRange
  readonly dest: IpAddressRange
  readonly protocol: number
  /** 0 for a protocol without ports. */
  readonly port: number
}

/** Linux's default for net.ipv4.ip_local_port_range. */
const ephemeralPorts: PortRange = [32_768, 60_999]

function evaluateRules(rules: readonly PveFirewallRule[], packet: Packet): FirewallVerdict {
  const uncertain: PveFirewallRule[] = []
  for (const rule of rules) {
    if (!matches(rule, packet)) continue
    if (rule.isUncertain === true || (packet.interfaces.length === 0 && (rule.interfaces?.length ?? 0) > 0)) {
      uncertain.push(rule)
      continue
    }
    const opposingRule = uncertain.find(({ accepts }) => accepts !== rule.accepts)
    if (opposingRule !== undefined) return { kind: 'unknown', rule: opposingRule }
    return rule.accepts ? { kind: 'accepted' } : { kind: 'dropped', rule }
  }
  return { kind: 'accepted' }
}

function matches(rule: PveFirewallRule, packet: Packet): boolean {
  const { interfaces = [], source, dest, protocol, dport, sport } = rule
  return (
    (protocol === undefined || protocol === packet.protocol) &&
    (dport === undefined || containsPorts(dport, packet.port)) &&
    // UDP peers such as VPNs and DHCP send from their own well-known port.
    (sport === undefined ||
      containsPorts(sport, ephemeralPorts) ||
      (protocol === 17 && containsPorts(sport, packet.port === 67 ? 68 : packet.port))) &&
    (packet.interfaces.length === 0 || interfaces.every((name) => packet.interfaces.includes(name))) &&
    (source === undefined || addressSetContainsIp(source, packet.source)) &&
    (dest === undefined || addressSetContainsIp(dest, packet.dest))
  )
}
