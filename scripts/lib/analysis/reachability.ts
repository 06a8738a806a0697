/** Works out which sources can reach which hosts and ports, and what a change opens and closes. */
import {
  anySourceLabel,
  isManagedHost,
  type Flow,
  type Lab,
  type Renderer,
  type Traffic,
} from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'

/** Every source in `from` can reach every host in `to` on every port in `at`. */
export interface TrafficRule {
  /** Host names, subnets, addresses, "anywhere", or clients such as "peer laptop". */
  readonly from: readonly string[]
  /** Host names. */
  readonly to: readonly string[]
  /** For example "tcp 53", "udp 60000–60050", "vrrp" or "all other ports". */
  readonly at: readonly string[]
}

export interface AllowedTrafficDiff {
  /** Riskiest first, that is, starting with the most external sources. */
  readonly opens: readonly TrafficRule[]
  readonly closes: readonly TrafficRule[]
}

/** Compares the traffic that two labs allow. The `renderers` supply each lab's firewall rules. */
export function diffAllowedTraffic(before: Lab, after: Lab, renderers: readonly Renderer[]): AllowedTrafficDiff {
  const labs = [before, after]
  const filtered = labs.map((lab) => new Set(packetFilters(lab, renderers).flatMap(({ hosts }) => hosts)))
  // Ignore hosts that are added or removed, because such a guest is no more exposed than the rest of its network. Also
  // ignore the rules of a newly added packet filter, because all traffic was allowed before the filter existed.
  const commonHosts = Object.keys(before.hosts).filter(
    (host) => Object.hasOwn(after.hosts, host) && !endsManagement(before, after, host),
  )
  const alwaysFiltered = commonHosts.filter((host) => filtered.every((hosts) => hosts.has(host)))
  const [previous, current] = labs.map((lab, side) => {
    const flows = packetFilters(lab, renderers).flatMap((filter) => filter.flows)
    const kept = flows.map((flow) => ({ ...flow, to: flow.to.filter((host) => alwaysFiltered.includes(host)) }))
    const unfiltered = commonHosts.filter((host) => filtered[side]?.has(host) !== true)
    return expandFlows(lab, [...(lab.flows ?? []), ...kept], unfiltered)
  }) as [Permissions, Permissions]
  return {
    opens: mergeIntoRules(addedPermissions(previous, current)),
    closes: mergeIntoRules(addedPermissions(current, previous)),
  }
}

/** All traffic that is allowed, including what the services need themselves. */
export function listAllowedNetworkFlows(lab: Lab, renderers: readonly Renderer[]): readonly Flow[] {
  return [...(lab.flows ?? []), ...packetFilters(lab, renderers).flatMap(({ flows }) => flows)]
}

/** Rules with one source, host and port each, by their JSON. */
type Permissions = ReadonlyMap<string, TrafficRule>

export const allOtherPortsLabel = 'all other ports'
/**
 * Marks sources that are left out: virtual IPs, whose hosts are already listed, and DHCP clients without an address.
 */
const ignoredSource = ''

/** The VPN's gateways filter the traffic of their clients. */
export function isVpnClient(source: string): boolean {
  return source.startsWith('peer ')
}

function packetFilters(lab: Lab, renderers: readonly Renderer[]) {
  return renderers.flatMap((renderer) => renderer.filtering?.(lab) ?? [])
}

/** Expands flows to one entry per source, host and port. `unfiltered` lists hosts that accept all traffic. */
function expandFlows(lab: Lab, flows: readonly Flow[], unfiltered: readonly string[]): Permissions {
  const names = hostNamesByAddress(lab)
  const permissions = new Map<string, TrafficRule>()
  const allow = (from: string, to: string, at: string) => {
    const rule = { from: [from], to: [to], at: [at] }
    permissions.set(JSON.stringify(rule), rule)
  }
  for (const flow of flows) {
    const sources = flowSources(lab, flow).map((address) => names.get(address) ?? address)
    const via = flow.forwarded === undefined ? '' : ` via ${flow.forwarded.via}`
    const ports = flow.traffic.flatMap(portLabels)
    for (const from of unique([...sources.filter((source) => source !== ignoredSource), ...(flow.clients ?? [])]))
      for (const to of flow.to) for (const port of ports) allow(from, to, port + via)
  }
  for (const to of unfiltered) allow(anySourceLabel, to, allOtherPortsLabel)
  return permissions
}

/** If a flow allows any source but only on one network, its sources are that network's subnets. */
function flowSources(lab: Lab, { from, network, forwarded }: Flow): readonly string[] {
  if (forwarded !== undefined) return forwarded.from ?? [anySourceLabel]
  if (from !== null) return from
  const subnets = network === null ? [] : (lab.networks[network]?.subnets ?? [])
  return subnets.length === 0 ? [anySourceLabel] : subnets
}

function hostNamesByAddress({ hosts, networks }: Lab): ReadonlyMap<string, string> {
  const shared = Object.values(networks).flatMap(({ router, virtual }) => [router, ...Object.values(virtual ?? {})])
  const names = new Map(['0.0.0.0', '::', ...shared.flat()].map((ip) => [ip, ignoredSource]))
  for (const host of Object.values(hosts))
    for (const { ip } of Object.values(host.addresses).flatMap(({ addresses }) => addresses)) names.set(ip, host.name)
  return names
}

export function portLabels(traffic: Traffic): readonly string[] {
  if (!('ports' in traffic)) return [traffic.protocol]
  return traffic.ports.map((port) => `${traffic.protocol} ${typeof port === 'number' ? port : port.join('–')}`)
}

/** The permissions in `other` that `baseline` lacks. Omits those that `baseline` already grants to any source. */
function addedPermissions(baseline: Permissions, other: Permissions): readonly TrafficRule[] {
  const isNew = (rule: TrafficRule) => !baseline.has(JSON.stringify(rule))
  return [...other.values()].filter((rule) => isNew(rule) && isNew({ ...rule, from: [anySourceLabel] }))
}

/** Merges permissions into as few equivalent rules as possible. */
function mergeIntoRules(permissions: readonly TrafficRule[]): readonly TrafficRule[] {
  return (['at', 'to', 'from'] as const)
    .reduce(mergeOnField, permissions)
    .filter(({ from, to }) => from.length > 1 || to.length > 1 || from[0] !== to[0])
    .toSorted((a, b) => exposureRank(b) - exposureRank(a) || (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1))
}

function mergeOnField(rules: readonly TrafficRule[], field: keyof TrafficRule): readonly TrafficRule[] {
  const groups = Map.groupBy(rules, (rule) => JSON.stringify({ ...rule, [field]: null }))
  return [...groups.values()].map((same) => ({ ...same[0]!, [field]: same.flatMap((rule) => rule[field]).toSorted() }))
}

/**
 * Ranks a rule by its most external source:
 * - 2: anywhere
 * - 1: a client, or an address that belongs to no host
 * - 0: hosts of the lab
 */
function exposureRank({ from }: TrafficRule): number {
  if (from.includes(anySourceLabel)) return 2
  return from.some((source) => /[.: ]/.test(source)) ? 1 : 0
}

/** Whether the guest gets "os: other", so that it keeps the files and services that it has. */
export function endsManagement(before: Lab, after: Lab, host: string): boolean {
  return isManagedHost(before.hosts[host]) && !isManagedHost(after.hosts[host])
}
