/** Finds the hosts whose packet filter a rollout changes, and evaluates a filter's accept rules. Pure. */
import type { PacketFilter, Renderer, AcceptRule, PortOrRange } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { containsPorts, isWithinSubnet } from './ranges.ts'

export interface PacketFilterChange {
  readonly host: string
  /** Null if the host had no filter before. */
  readonly before: PacketFilter | null
  readonly after: PacketFilter
  /** The parts of the filter that have a step on this host. */
  readonly parts: readonly string[]
}

export function findPacketFilterChanges(state: RolloutState, renderer: Renderer): readonly PacketFilterChange[] {
  const byHost = new Map<string, readonly string[]>()
  for (const { part, writes } of state.rollout.waves.flat().filter(({ service }) => service === renderer.service))
    for (const { host } of writes) byHost.set(host, [...(byHost.get(host) ?? []), part])
  return [...byHost].flatMap(([host, parts]) => {
    const after = readPacketFilter(state.target.hosts[host], renderer)
    return after === null ? [] : [{ host, before: readPacketFilter(state.before[host], renderer), after, parts }]
  })
}

/** Returns null if the bundle has no filter, or if an interrupted run did not install the part that closes ports. */
export function readPacketFilter(bundle: HostConfigBundle | undefined, renderer: Renderer): PacketFilter | null {
  const settings = bundle?.services[renderer.service]?.settings
  const filter = settings === undefined ? undefined : renderer.packetFilter?.(settings)
  const closing = bundle?.parts.find(({ id }) => id === filter?.closingPart)
  if (filter === undefined || closing === undefined) return null
  const { publishedPorts, ...inputFilter } = filter
  return closing.files.some(({ path }) => path === publishedPorts?.closingFile) ? filter : inputFilter
}

export interface InboundTraffic {
  readonly protocol: string
  /** An address or a subnet. Null means any source. */
  readonly source: string | null
  readonly ports: PortOrRange
  /** The interfaces on which the traffic may arrive. Null if they are unknown; every interface then matches. */
  readonly interfaces: readonly string[] | null
}

export function matchingAcceptRules(rules: readonly AcceptRule[], inbound: InboundTraffic): readonly AcceptRule[] {
  const { protocol, source, ports, interfaces } = inbound
  return rules.filter(
    (rule) =>
      rule.protocol === protocol &&
      containsPorts(rule.ports, ports) &&
      (interfaces === null || interfaces.some((name) => matchesInterface(rule.interface, name))) &&
      (rule.from === null ||
        (source !== null && (rule.from.includes(source) || rule.from.some((from) => isWithinSubnet(source, from))))),
  )
}

/** Whether `after` applies its rules to published ports that `before` has left open. */
export function filtersMorePublishedPorts({ before, after }: PacketFilterChange): boolean {
  return after.publishedPorts !== undefined && before?.publishedPorts?.interfaces !== null
}

/** Whether `after` may drop something that `before` accepts. */
export function isPacketFilterStricter(before: readonly AcceptRule[], after: readonly AcceptRule[]): boolean {
  const unchanged = new Set(after.map((rule) => JSON.stringify(rule)))
  for (const rule of before.filter((each) => !unchanged.has(JSON.stringify(each))))
    for (const source of rule.from ?? [null]) {
      const inbound = { protocol: rule.protocol, source, interfaces: [rule.interface ?? ''] }
      if (rule.ports.some((ports) => matchingAcceptRules(after, { ...inbound, ports }).length === 0)) return true
    }
  return false
}

export function matchesInterface(pattern: string | null, name: string): boolean {
  return pattern === null || pattern === name || (pattern.endsWith('*') && name.startsWith(pattern.slice(0, -1)))
}
