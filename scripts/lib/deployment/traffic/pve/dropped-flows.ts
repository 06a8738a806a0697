/** The parts of the lab's flows that Proxmox VE's firewall drops. Pure. */
import type { LabAddress, LabTraffic, ServiceFlow } from '../../../bundle/lab-traffic.ts'
import { addressRange, portRange, type AddressRange, type PortRange } from '../ranges.ts'
import { protocolNumbers, type Direction, type PveRule } from './compile-rules.ts'
import type { FilteredHost } from './filtered-hosts.ts'
import { flowPaths, type Client, type FlowPaths, type Source } from './flow-paths.ts'
import { sampleSources, splitPorts, verdictOf, type Verdict } from './verdict.ts'

export interface Drop {
  readonly flow: ServiceFlow
  /** The host whose rules drop it: the destination, or for "out" the client. */
  readonly at: FilteredHost
  readonly direction: Direction
  readonly client: Client
  readonly source: Source
  readonly to: string
  /** An address of `to` that the source would use. */
  readonly destination: string
  readonly protocol: string
  /** Null for a protocol without ports. */
  readonly ports: PortRange | null
  readonly rule: PveRule
  /** partial: the client still has a way, or a flow from anywhere is limited to some sources. unknown: `rule` cannot be evaluated. */
  readonly extent: 'complete' | 'partial' | 'unknown'
}

type Path = Pick<Drop, 'flow' | 'at' | 'direction' | 'client' | 'to'>
type Probe = Path & Pick<Drop, 'protocol' | 'ports'>

/** What happens to one source: `isLimited` if only some of its addresses are dropped. */
interface SourceResult {
  readonly source: Source
  readonly destination: string
  readonly verdict: Verdict
  readonly isLimited: boolean
}

export function droppedFlows(traffic: LabTraffic, hosts: readonly FilteredHost[]): readonly Drop[] {
  const paths = flowPaths(traffic)
  const filtered = new Map(hosts.map((host) => [host.host, host]))
  const filteredOut = new Map([...filtered].filter(([, { ruleset }]) => ruleset.out.some(({ accepts }) => !accepts)))
  return traffic.flows.flatMap((flow) => {
    const clients = paths.clientsOf(flow)
    const destinations = [...new Set(flow.to)]
    const inbound = destinations
      .flatMap((to) => filtered.get(to) ?? [])
      .flatMap((at) => clients.map((client): Path => ({ flow, at, direction: 'in', client, to: at.host })))
    const outbound = clients.flatMap((client) => {
      const at = client.kind === 'host' ? filteredOut.get(client.name) : undefined
      return at === undefined ? [] : destinations.map((to): Path => ({ flow, at, direction: 'out', client, to }))
    })
    return [...inbound, ...outbound]
      .filter(({ client, to }) => client.kind !== 'host' || client.name !== to)
      .flatMap(probesOf)
      .flatMap((probe) => dropsOf(probe, paths))
  })
}

function probesOf(path: Path): readonly Probe[] {
  return path.flow.traffic.flatMap((traffic): readonly Probe[] => {
    const { protocol } = traffic
    if (!('ports' in traffic)) return [{ ...path, protocol, ports: null }]
    const rules = path.at.ruleset[path.direction]
    return traffic.ports
      .flatMap((ports) => splitPorts(rules, portRange(ports)))
      .map((ports) => ({ ...path, protocol, ports }))
  })
}

function dropsOf(probe: Probe, paths: FlowPaths): readonly Drop[] {
  const { flow, client, to } = probe
  const results = client.sources.flatMap(
    (source) => sourceResult(probe, source, paths.destinationsOf(flow, source, to)) ?? [],
  )
  const isDropped = ({ verdict, isLimited }: SourceResult): boolean =>
    verdict.kind === 'dropped' && (!isLimited || client.kind !== 'anywhere')
  // Within one network a service uses the host's first address.
  const isComplete = (flow.network === null ? results : results.slice(0, 1)).every(isDropped)
  return results.flatMap(({ source, destination, verdict }): readonly Drop[] => {
    if (verdict.kind === 'accepted') return []
    const extent = verdict.kind === 'unknown' ? 'unknown' : isComplete ? 'complete' : 'partial'
    return [{ ...probe, source, destination, rule: verdict.rule, extent }]
  })
}

/** Null if the destination has no address that this source could use. */
function sourceResult(probe: Probe, source: Source, destinations: readonly LabAddress[]): SourceResult | null {
  const range = addressRange(source.text)
  const [first] = destinations
  if (range === null || first === undefined) return null
  const verdicts = sampleSources(probe.at.ruleset[probe.direction], range).map((sample) => {
    const all = destinations.map((destination) => packetVerdict(probe, sample, source.address, destination))
    return (
      all.find(({ kind }) => kind === 'accepted') ?? all.find(({ kind }) => kind === 'unknown') ?? all[0] ?? accepted
    )
  })
  const isLimited = verdicts.some(({ kind }) => kind === 'accepted')
  // A rule that singles out some addresses of a subnet is an exception that the administrator wants.
  const failures = verdicts.filter(
    (verdict) => verdict.kind !== 'accepted' && !(isLimited && verdict.rule.source !== undefined),
  )
  const general = failures.find((verdict) => verdict.kind === 'dropped' && verdict.rule.source === undefined)
  return { source, destination: first.ip, verdict: general ?? failures[0] ?? accepted, isLimited }
}

const accepted: Verdict = { kind: 'accepted' }

function packetVerdict(probe: Probe, source: AddressRange, from: LabAddress | null, to: LabAddress): Verdict {
  const { at, direction, protocol, ports } = probe
  const interfaces = at.interfacesAt(direction === 'out' && from !== null ? from : to)
  const dest = addressRange(to.ip)
  if (interfaces === null || dest === null) return accepted
  return verdictOf(at.ruleset[direction], {
    interfaces,
    source,
    dest,
    protocol: protocolNumbers[protocol] ?? 0,
    port: ports?.[0] ?? 0,
  })
}
