/** What the rules of a host's packet filter accept. Pure. */
import type { AcceptRule, Ports } from '../../../../renderers/renderer.ts'
import { containsPorts, isWithin } from './ranges.ts'

export interface Inbound {
  readonly protocol: string
  /** An address or a subnet; null: anywhere. */
  readonly source: string | null
  readonly ports: Ports
  /** The interfaces that it may arrive on; null: not known, so that every interface matches. */
  readonly interfaces: readonly string[] | null
}

export function matchingRules(rules: readonly AcceptRule[], inbound: Inbound): readonly AcceptRule[] {
  const { protocol, source, ports, interfaces } = inbound
  return rules.filter(
    (rule) =>
      rule.protocol === protocol &&
      containsPorts(rule.ports, ports) &&
      (interfaces === null || interfaces.some((name) => matchesInterface(rule.interface, name))) &&
      (rule.from === null ||
        (source !== null && (rule.from.includes(source) || rule.from.some((from) => isWithin(source, from))))),
  )
}

/** Whether `after` may drop something that `before` accepts. */
export function isStricter(before: readonly AcceptRule[], after: readonly AcceptRule[]): boolean {
  const unchanged = new Set(after.map((rule) => JSON.stringify(rule)))
  return before
    .filter((rule) => !unchanged.has(JSON.stringify(rule)))
    .some(({ protocol, from, ports: list, interface: name }) =>
      (from ?? [null]).some((source) =>
        list.some((ports) => matchingRules(after, { protocol, source, ports, interfaces: [name ?? ''] }).length === 0),
      ),
    )
}

function matchesInterface(pattern: string | null, name: string): boolean {
  return pattern === null || pattern === name || (pattern.endsWith('*') && name.startsWith(pattern.slice(0, -1)))
}
