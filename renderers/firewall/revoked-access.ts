import { setDifference, type AcceptRule } from '../renderer.ts'
import { parseNftAcceptRules } from './accept-rules.ts'
import type { FirewallSettings } from './settings.ts'

/** A rule that only gains sources or ports revokes nothing, although its text changes. */
export function listClosedOpenings(before?: FirewallSettings, after?: FirewallSettings): readonly string[] {
  if (after === undefined || after.isUnfiltered === true) return []
  if (before === undefined || before.isUnfiltered === true) return ['it has no firewall yet, and accepts all traffic']
  const remaining = parseNftAcceptRules(after.accepts)
  const closed = setDifference(before.accepts, after.accepts).flatMap((statement) => {
    // The last rule is the one for DHCP, which every host has.
    const [rule] = parseNftAcceptRules([statement]).slice(0, -1)
    return rule === undefined ? [`the firewall still has the rule: ${statement}`] : describeClosedPorts(rule, remaining)
  })
  const exposed = before.docker === undefined && after.docker !== undefined
  return [...new Set(closed), ...(exposed ? ["the firewall does not filter Docker's published ports yet"] : [])]
}

function describeClosedPorts(rule: AcceptRule, remaining: readonly AcceptRule[]): readonly string[] {
  return rule.ports.flatMap((port) => {
    const [first, last] = toRange(port)
    const others = remaining.filter(
      (other) =>
        other.protocol === rule.protocol &&
        (other.interface ?? rule.interface) === rule.interface &&
        other.ports.map(toRange).some(([from, to]) => from <= first && last <= to),
    )
    if (others.some(({ from }) => from === null)) return []
    const sources = setDifference(
      rule.from ?? ['anywhere'],
      others.flatMap(({ from }) => from ?? []),
    )
    const label = `${rule.protocol} ${first === last ? first : `${first}–${last}`}`
    return sources.length === 0 ? [] : [`${label} (${rule.title}) is still open for ${sources.join(', ')}`]
  })
}

function toRange(port: AcceptRule['ports'][number]): readonly [first: number, last: number] {
  return typeof port === 'number' ? [port, port] : port
}
