/** Evaluates a list of firewall rules for the first packet of a connection. Pure. */
import { portListContainsRange, type IpAddressRange, type PortRange } from '../address-and-port-ranges.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import { addressSetContainsIp } from './address-set.ts'
import type { PveFirewallRule } from './compile-rules.ts'

export interface SimulatedFirewallPacket {
  /** The current and planned names of the packet's interface. Empty if they are unknown. */
  readonly interfaces: readonly string[]
  readonly source: IpAddressRange
  readonly dest: IpAddressRange
  readonly protocol: number
  /** 0 for a protocol without ports. */
  readonly port: number
}

/** 'unknown' means that the result depends on `rule`, which cannot be evaluated. */
export type FirewallVerdict =
  { readonly kind: 'accepted' } | { readonly kind: 'dropped' | 'unknown'; readonly rule: PveFirewallRule }

/** Linux's default for net.ipv4.ip_local_port_range. */
const ephemeralPorts: PortRange = [32_768, 60_999]

export function evaluateFirewallRules(
  rules: readonly PveFirewallRule[],
  packet: SimulatedFirewallPacket,
): FirewallVerdict {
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

/** Splits a port range into subranges within which every rule treats all ports alike. */
export function splitPortRangeAtRuleBoundaries(
  rules: readonly PveFirewallRule[],
  [first, last]: PortRange,
): readonly PortRange[] {
  const edges = rules
    .flatMap(({ dport = [], sport = [] }) => [...dport, ...sport])
    .flatMap(([from, to]) => [from, to + 1])
  const starts = unique([first, ...edges.filter((edge) => first < edge && edge <= last)]).toSorted((a, b) => a - b)
  return starts.map((start, index) => [start, (starts[index + 1] ?? last + 1) - 1])
}

/** Returns one address from each part of the range that the rules can distinguish. */
export function sampleSourceIpsForFirewallRules(
  rules: readonly PveFirewallRule[],
  range: IpAddressRange,
): readonly IpAddressRange[] {
  const { family, first, last } = range
  if (first === last) return [range]
  const edges = rules
    .flatMap(({ source = [] }) => source)
    .flatMap((entry) => (entry.range.family === family ? [entry.range.first, entry.range.last + 1n] : []))
  const starts = new Set([first, ...edges.filter((edge) => first < edge && edge <= last)])
  return [...starts].map((start) => ({ family, first: start, last: start }))
}

function matches(rule: PveFirewallRule, packet: SimulatedFirewallPacket): boolean {
  const { interfaces = [], source, dest, protocol, dport, sport } = rule
  return (
    (protocol === undefined || protocol === packet.protocol) &&
    (dport === undefined || portListContainsRange(dport, packet.port)) &&
    // UDP peers such as VPNs and DHCP send from their own well-known port.
    (sport === undefined ||
      portListContainsRange(sport, ephemeralPorts) ||
      (protocol === 17 && portListContainsRange(sport, packet.port === 67 ? 68 : packet.port))) &&
    (packet.interfaces.length === 0 || interfaces.every((name) => packet.interfaces.includes(name))) &&
    (source === undefined || addressSetContainsIp(source, packet.source)) &&
    (dest === undefined || addressSetContainsIp(dest, packet.dest))
  )
}
