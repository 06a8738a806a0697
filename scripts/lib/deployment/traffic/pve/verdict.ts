/** What a list of rules does with the first packet of a connection. Pure. */
import { containsPorts, type AddressRange, type PortRange } from '../ranges.ts'
import { containsAddress } from './address-set.ts'
import type { PveRule } from './compile-rules.ts'

export interface Packet {
  /** The names that its interface has now or gets in this run; empty if they are not known. */
  readonly interfaces: readonly string[]
  readonly source: AddressRange
  readonly dest: AddressRange
  readonly protocol: number
  /** 0 for a protocol without ports. */
  readonly port: number
}

/** unknown: it depends on `rule`, which cannot be evaluated. */
export type Verdict = { readonly kind: 'accepted' } | { readonly kind: 'dropped' | 'unknown'; readonly rule: PveRule }

/** Linux's default for net.ipv4.ip_local_port_range. */
const clientPorts: PortRange = [32_768, 60_999]

export function verdictOf(rules: readonly PveRule[], packet: Packet): Verdict {
  const doubtful: PveRule[] = []
  for (const rule of rules) {
    if (!matches(rule, packet)) continue
    if (rule.isUncertain === true || (packet.interfaces.length === 0 && (rule.interfaces?.length ?? 0) > 0)) {
      doubtful.push(rule)
      continue
    }
    const contrary = doubtful.find(({ accepts }) => accepts !== rule.accepts)
    if (contrary !== undefined) return { kind: 'unknown', rule: contrary }
    return rule.accepts ? { kind: 'accepted' } : { kind: 'dropped', rule }
  }
  return { kind: 'accepted' }
}

/** Splits ports into ranges that every rule treats as a whole. */
export function splitPorts(rules: readonly PveRule[], [first, last]: PortRange): readonly PortRange[] {
  const edges = rules
    .flatMap(({ dport = [], sport = [] }) => [...dport, ...sport])
    .flatMap(([from, to]) => [from, to + 1])
  const starts = [...new Set([first, ...edges.filter((edge) => first < edge && edge <= last)])].toSorted(
    (a, b) => a - b,
  )
  return starts.map((start, index) => [start, (starts[index + 1] ?? last + 1) - 1])
}

/** One address for each part of the range that the rules can tell from the others. */
export function sampleSources(rules: readonly PveRule[], range: AddressRange): readonly AddressRange[] {
  const { family, first, last } = range
  if (first === last) return [range]
  const edges = rules
    .flatMap(({ source = [] }) => source)
    .flatMap((entry) => (entry.range.family === family ? [entry.range.first, entry.range.last + 1n] : []))
  const starts = new Set([first, ...edges.filter((edge) => first < edge && edge <= last)])
  return [...starts].map((start) => ({ family, first: start, last: start }))
}

function matches(rule: PveRule, packet: Packet): boolean {
  const { interfaces = [], source, dest, protocol, dport, sport } = rule
  return (
    (protocol === undefined || protocol === packet.protocol) &&
    (dport === undefined || containsPorts(dport, packet.port)) &&
    // UDP peers such as VPNs and DHCP send from their own well-known port.
    (sport === undefined ||
      containsPorts(sport, clientPorts) ||
      (protocol === 17 && containsPorts(sport, packet.port === 67 ? 68 : packet.port))) &&
    (packet.interfaces.length === 0 || interfaces.every((name) => packet.interfaces.includes(name))) &&
    (source === undefined || containsAddress(source, packet.source)) &&
    (dest === undefined || containsAddress(dest, packet.dest))
  )
}
