/** Finds the parts of the lab's flows that the Proxmox VE firewall drops. Pure. */
import type {
  LabIpAddressAssignment,
  LabAddressesAndNetworkFlows,
  ServiceNetworkFlow,
} from '../../../bundle/lab-traffic.ts'
import { parseIpOrSubnetAsRange, toPortRange, type IpAddressRange, type PortRange } from '../address-and-port-ranges.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import { ipProtocolNumbers, type FirewallDirection, type PveFirewallRule } from './compile-rules.ts'
import type { HostBehindPveFirewall } from './filtered-hosts.ts'
import {
  createTrafficFlowEndpointResolver,
  type TrafficFlowClient,
  type TrafficFlowEndpointResolver,
  type TrafficFlowSourceAddress,
} from './flow-paths.ts'
import {
  sampleSourceIpsForFirewallRules,
  splitPortRangeAtRuleBoundaries,
  evaluateFirewallRules,
  type FirewallVerdict,
} from './evaluate-rules.ts'

export interface FlowDroppedByPveFirewall {
  readonly flow: ServiceNetworkFlow
  /** The host whose rules drop the traffic: the destination for "in", the client for "out". */
  readonly filteringHost: HostBehindPveFirewall
  readonly direction: FirewallDirection
  readonly client: TrafficFlowClient
  readonly source: TrafficFlowSourceAddress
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

type FlowPath = Pick<FlowDroppedByPveFirewall, 'flow' | 'filteringHost' | 'direction' | 'client' | 'to'>
type TrafficCase = FlowPath & Pick<FlowDroppedByPveFirewall, 'protocol' | 'ports'>

/** The verdict for one source. `isLimited` is true if only some of its addresses are dropped. */
interface SourceResult {
  readonly source: TrafficFlowSourceAddress
  readonly destination: string
  readonly verdict: FirewallVerdict
  readonly isLimited: boolean
}

export function findFlowsDroppedByPveFirewall(
  traffic: LabAddressesAndNetworkFlows,
  hosts: readonly HostBehindPveFirewall[],
): readonly FlowDroppedByPveFirewall[] {
  const paths = createTrafficFlowEndpointResolver(traffic)
  const filtered = new Map(hosts.map((host) => [host.host, host]))
  const filteredOut = new Map([...filtered].filter(([, { ruleset }]) => ruleset.out.some(({ accepts }) => !accepts)))
  return traffic.flows.flatMap((flow) => {
    const clients = paths.listClients(flow)
    const destinations = unique(flow.to)
    const inbound = destinations
      .flatMap((to) => filtered.get(to) ?? [])
      .flatMap((filteringHost) =>
        clients.map((client): FlowPath => ({ flow, filteringHost, direction: 'in', client, to: filteringHost.host })),
      )
    const outbound = clients.flatMap((client) => {
      const filteringHost = client.kind === 'host' ? filteredOut.get(client.name) : undefined
      return filteringHost === undefined
        ? []
        : destinations.map((to): FlowPath => ({ flow, filteringHost, direction: 'out', client, to }))
    })
    return [...inbound, ...outbound]
      .filter(({ client, to }) => client.kind !== 'host' || client.name !== to)
      .flatMap(listTrafficCases)
      .flatMap((trafficCase) => findDrops(trafficCase, paths))
  })
}

function listTrafficCases(path: FlowPath): readonly TrafficCase[] {
  return path.flow.traffic.flatMap((traffic): readonly TrafficCase[] => {
    const { protocol } = traffic
    if (!('ports' in traffic)) return [{ ...path, protocol, ports: null }]
    const rules = path.filteringHost.ruleset[path.direction]
    return traffic.ports
      .flatMap((ports) => splitPortRangeAtRuleBoundaries(rules, toPortRange(ports)))
      .map((ports) => ({ ...path, protocol, ports }))
  })
}

function findDrops(trafficCase: TrafficCase, paths: TrafficFlowEndpointResolver): readonly FlowDroppedByPveFirewall[] {
  const { flow, client, to } = trafficCase
  const results = client.sources.flatMap(
    (source) => evaluateSource(trafficCase, source, paths.listDestinations(flow, source, to)) ?? [],
  )
  const isDropped = ({ verdict, isLimited }: SourceResult): boolean =>
    verdict.kind === 'dropped' && (!isLimited || client.kind !== 'anywhere')
  // Within one network, a service uses only the host's first address.
  const isComplete = (flow.network === null ? results : results.slice(0, 1)).every(isDropped)
  return results.flatMap(({ source, destination, verdict }): readonly FlowDroppedByPveFirewall[] => {
    if (verdict.kind === 'accepted') return []
    const extent = verdict.kind === 'unknown' ? 'unknown' : isComplete ? 'complete' : 'partial'
    return [{ ...trafficCase, source, destination, rule: verdict.rule, extent }]
  })
}

/** Returns null if the destination has no address that this source could use. */
function evaluateSource(
  trafficCase: TrafficCase,
  source: TrafficFlowSourceAddress,
  destinations: readonly LabIpAddressAssignment[],
): SourceResult | null {
  const range = parseIpOrSubnetAsRange(source.text)
  const [first] = destinations
  if (range === null || first === undefined) return null
  const verdicts = sampleSourceIpsForFirewallRules(trafficCase.filteringHost.ruleset[trafficCase.direction], range).map(
    (sample) => {
      const all = destinations.map((destination) => packetVerdict(trafficCase, sample, source.address, destination))
      return (
        all.find(({ kind }) => kind === 'accepted') ?? all.find(({ kind }) => kind === 'unknown') ?? all[0] ?? accepted
      )
    },
  )
  const isLimited = verdicts.some(({ kind }) => kind === 'accepted')
  // A rule that matches only some addresses of a subnet is treated as a deliberate exception.
  const failures = verdicts.filter(
    (verdict) => verdict.kind !== 'accepted' && !(isLimited && verdict.rule.source !== undefined),
  )
  const general = failures.find((verdict) => verdict.kind === 'dropped' && verdict.rule.source === undefined)
  return { source, destination: first.ip, verdict: general ?? failures[0] ?? accepted, isLimited }
}

const accepted: FirewallVerdict = { kind: 'accepted' }

function packetVerdict(
  trafficCase: TrafficCase,
  source: IpAddressRange,
  from: LabIpAddressAssignment | null,
  to: LabIpAddressAssignment,
): FirewallVerdict {
  const { filteringHost, direction, protocol, ports } = trafficCase
  const interfaces = filteringHost.interfaceNames(direction === 'out' && from !== null ? from : to)
  const dest = parseIpOrSubnetAsRange(to.ip)
  if (interfaces === null || dest === null) return accepted
  return evaluateFirewallRules(filteringHost.ruleset[direction], {
    interfaces,
    source,
    dest,
    protocol: ipProtocolNumbers[protocol] ?? 0,
    port: ports?.[0] ?? 0,
  })
}
