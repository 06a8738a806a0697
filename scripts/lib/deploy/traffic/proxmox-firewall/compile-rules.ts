/**
 * Compiles the rules of one firewall file by resolving groups, macros, aliases and IP sets. Invalid rules are skipped,
 * as in Proxmox VE.
 */
import { portlessProtocolNumbers } from '../../../../../renderers/renderer.ts'
import type { PortRange } from '../address-and-port-ranges.ts'
import { resolveFirewallRuleAddresses, type PveFirewallAddressSet, type PveFirewallAliasScope } from './address-set.ts'
import { expandFirewallMacro, type FirewallMacroEntry } from './macros.ts'
import type { PveFirewallFile, FirewallRuleLine } from './parse-firewall-file.ts'

export type FirewallDirection = 'in' | 'out'

/** A compiled rule. An absent condition matches everything. */
export interface PveFirewallRule {
  readonly accepts: boolean
  /** The interfaces that must all match: the rule's own, and that of the GROUP line that includes the rule. */
  readonly interfaces?: readonly string[]
  readonly source?: PveFirewallAddressSet | undefined
  readonly dest?: PveFirewallAddressSet | undefined
  /** The IP protocol number. */
  readonly protocol?: number | undefined
  readonly dport?: readonly PortRange[] | undefined
  readonly sport?: readonly PortRange[] | undefined
  /** True if the rule has a further condition that quorate cannot evaluate. */
  readonly isUncertain?: boolean
  /** The text for messages, for example 'the rule "IN DROP" in cluster.fw'. */
  readonly origin: string
  /** The file in which a new first rule would take precedence over this one. Null if no rule can override it. */
  readonly overriddenIn: string | null
}

export interface PveFirewallRuleScope extends PveFirewallAliasScope {
  /** Port numbers by name, from the node's /etc/services. Null if that file is missing. */
  readonly portNames: ReadonlyMap<string, number> | null
}

export const ipProtocolNumbers: Readonly<Record<string, number>> = { tcp: 6, udp: 17, ...portlessProtocolNumbers }

export function compilePveFirewallRules(
  scope: PveFirewallRuleScope,
  config: PveFirewallFile,
  direction: FirewallDirection,
): readonly PveFirewallRule[] {
  return config.rules.flatMap((rule) => {
    if (rule.type !== 'group') return rule.type === direction ? compileRule(scope, config, rule) : []
    const members =
      scope.cluster.groups.get(scope.variant === 'nftables' ? rule.action.toLowerCase() : rule.action) ?? []
    // The iptables variant rejects a rule with an interface inside a group.
    return members
      .filter(({ type, options }) => type === direction && (options.i === undefined || scope.variant === 'nftables'))
      .flatMap((member) => compileRule({ ...scope, guest: null }, scope.cluster, member))
      .map((member) => ({
        ...member,
        interfaces: [...(member.interfaces ?? []), ...ruleInterfaces(rule)],
        overriddenIn: config.path,
      }))
  })
}

function compileRule(
  scope: PveFirewallRuleScope,
  config: PveFirewallFile,
  rule: FirewallRuleLine,
): readonly PveFirewallRule[] {
  const { options, macro, line } = rule
  const [source, dest] = [options.source, options.dest].map((text) =>
    text === undefined ? undefined : resolveFirewallRuleAddresses(scope, text, { config, line }),
  )
  const entries: readonly Partial<FirewallMacroEntry>[] = macro === null ? [{}] : expandFirewallMacro(macro)
  const contradicts = (entry: Partial<FirewallMacroEntry>): boolean =>
    (['proto', 'dport', 'sport'] as const).some((key) => (entry[key] ?? options[key]) !== (options[key] ?? entry[key]))
  if (source === null || dest === null || entries.some(contradicts)) return []
  return entries.flatMap((entry) => {
    const merged = { ...options, ...entry }
    const protocol = parseProtocol(merged.proto)
    const [dport, sport] = [merged.dport, merged.sport].map((text) =>
      text === undefined ? undefined : parsePorts(scope, text),
    )
    const lacksProtocol = (dport ?? sport ?? options['icmp-type']) !== undefined && protocol !== 6 && protocol !== 17
    if (protocol === null || dport === null || sport === null || lacksProtocol) return []
    const origin = `the rule "${rule.text}" in ${config.path}`
    const conditions = {
      source: omitUnknown(source),
      dest: omitUnknown(dest),
      protocol,
      dport: omitUnknown(dport),
      sport: omitUnknown(sport),
    }
    const isUncertain = [source, dest, dport, sport].includes('unknown')
    return [
      {
        accepts: rule.action === 'ACCEPT',
        interfaces: ruleInterfaces(rule),
        ...conditions,
        isUncertain,
        origin,
        overriddenIn: config.path,
      },
    ]
  })
}

function ruleInterfaces({ options }: FirewallRuleLine): readonly string[] {
  return options.i === undefined ? [] : [options.i]
}

function omitUnknown<T>(value: T | 'unknown'): T | undefined {
  return value === 'unknown' ? undefined : value
}

/** Returns undefined for any protocol, and null for a protocol that no flow can use. */
function parseProtocol(text: string | undefined): number | null | undefined {
  if (text === undefined || text === '0' || text === 'ip') return undefined
  if (/^\d+$/.test(text)) return Number(text)
  return Object.hasOwn(ipProtocolNumbers, text) ? (ipProtocolNumbers[text] ?? null) : null
}

/** Parses a list such as "22,80,8000:8010,https". Returns null if the list is invalid. */
function parsePorts(
  { portNames, variant }: PveFirewallRuleScope,
  text: string,
): readonly PortRange[] | 'unknown' | null {
  const ranges: PortRange[] = []
  for (const item of text.split(',')) {
    const [, first, last = first] = /^(\d+)(?::(\d+))?$/.exec(item) ?? []
    if (first === undefined && portNames === null && /^[a-z]/.test(item)) return 'unknown'
    const namedPort = portNames?.get(item)
    const range = [Number(first ?? namedPort), Number(last ?? namedPort)] as const
    if (!(range[0] <= range[1] && range[1] <= 65_535)) return null
    ranges.push(range)
  }
  // The multiport match of iptables accepts at most 15 ports.
  return variant === 'iptables' && (text.match(/\d+|[a-z][^,]*/g)?.length ?? 0) > 15 ? null : ranges
}
