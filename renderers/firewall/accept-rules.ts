/** Parses accept statements, which are all that a deployed host's manifest contains, and compares what they allow. */
import { setDifference, type AcceptRule } from '../renderer.ts'
import { parsePortOrRange, portBounds } from '../shared/network/ports.ts'
import { unique } from '../shared/collections.ts'
import type { FirewallSettings } from './settings.ts'

/** Matches the TCP and UDP statements that settings.ts generates. */
const statementPattern =
  /^(?:iifname "(?<name>[^"]+)" )?(?:ip6? saddr \{ (?<from>[^}]+) \} )?(?<protocol>tcp|udp) dport \{ (?<ports>[^}]+) \} accept comment "(?<title>.*)"$/

/** firewall.njk accepts DHCP client traffic on every host. */
const dhcpClient: AcceptRule = { title: 'DHCP client', interface: null, from: null, protocol: 'udp', ports: [68, 546] }

export function parseNftAcceptRules(statements: readonly string[]): readonly AcceptRule[] {
  return [...statements.flatMap((statement) => parseStatement(statement) ?? []), dhcpClient]
}

function parseStatement(statement: string): AcceptRule | null {
  const { name, from, protocol, ports = '', title = '' } = statementPattern.exec(statement)?.groups ?? {}
  if (protocol !== 'tcp' && protocol !== 'udp') return null
  const ranges = ports.split(', ').map((port) => parsePortOrRange(port.includes('-') ? port : Number(port)))
  return { title, interface: name ?? null, from: from?.split(', ') ?? null, protocol, ports: ranges }
}

/** A rule that only gains sources or ports revokes nothing, although its text changes. */
export function listClosedOpenings(before?: FirewallSettings, after?: FirewallSettings): readonly string[] {
  if (after === undefined || after.isUnfiltered === true) return []
  if (before === undefined || before.isUnfiltered === true) return ['it has no firewall yet, and accepts all traffic']
  const remaining = parseNftAcceptRules(after.accepts)
  const closed = setDifference(before.accepts, after.accepts).flatMap((statement) => {
    const rule = parseStatement(statement)
    return rule === null ? [`the firewall still has the rule: ${statement}`] : describeClosedPorts(rule, remaining)
  })
  if (before.published === undefined && after.published !== undefined)
    closed.push('the firewall does not filter all ports that Docker or k3s publish yet')
  return unique(closed)
}

function describeClosedPorts(rule: AcceptRule, remaining: readonly AcceptRule[]): readonly string[] {
  const similar = remaining.filter(
    (other) => other.protocol === rule.protocol && (other.interface ?? rule.interface) === rule.interface,
  )
  return rule.ports.map(portBounds).flatMap(([first, last]) => {
    const others = similar.filter(({ ports }) =>
      ports.map(portBounds).some(([from, to]) => from <= first && last <= to),
    )
    if (others.some(({ from }) => from === null)) return []
    const allowed = others.flatMap(({ from }) => from ?? [])
    const sources = setDifference(rule.from ?? ['anywhere'], allowed)
    const label = `${rule.protocol} ${first === last ? first : `${first}–${last}`}`
    return sources.length === 0 ? [] : [`${label} (${rule.title}) is still open for ${sources.join(', ')}`]
  })
}
