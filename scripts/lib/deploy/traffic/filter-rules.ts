/** Evaluates the accept rules of a host's packet filter. Pure. */
import type { AcceptRule, PortOrRange } from '../../../../renderers/renderer.ts'
import { portListContainsRange, isWithinSubnet } from './address-and-port-ranges.ts'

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
      portListContainsRange(rule.ports, ports) &&
      (interfaces === null || interfaces.some((name) => matchesInterface(rule.interface, name))) &&
      (rule.from === null ||
        (source !== null && (rule.from.includes(source) || rule.from.some((from) => isWithinSubnet(source, from))))),
  )
}

/** Whether `after` may drop something that `before` accepts. */
export function isPacketFilterStricter(before: readonly AcceptRule[], after: readonly AcceptRule[]): boolean {
  const unchanged = new Set(after.map((rule) => JSON.stringify(rule)))
  return before
    .filter((rule) => !unchanged.has(JSON.stringify(rule)))
    .some(({ protocol, from, ports: list, interface: name }) =>
      (from ?? [null]).some((source) =>
        list.some(
          (ports) => matchingAcceptRules(after, { protocol, source, ports, interfaces: [name ?? ''] }).length === 0,
        ),
      ),
    )
}

function matchesInterface(pattern: string | null, name: string): boolean {
  return pattern === null || pattern === name || (pattern.endsWith('*') && name.startsWith(pattern.slice(0, -1)))
}
