/** The rules of one file with groups, macros, aliases and IP sets resolved. Invalid rules are left out, as Proxmox VE does. */
import { portless } from '../../../../../renderers/renderer.ts'
import type { PortRange } from '../ranges.ts'
import { resolveAddresses, type AddressSet, type Scope } from './address-set.ts'
import { macroEntries, type MacroEntry } from './macros.ts'
import type { PveConfig, RuleLine } from './parse-config.ts'

export type Direction = 'in' | 'out'

/** A condition that is absent matches everything. */
export interface PveRule {
  readonly accepts: boolean
  /** Each of them has to match: that of the rule, and that of the line that inserts its group. */
  readonly interfaces?: readonly string[]
  readonly source?: AddressSet | undefined
  readonly dest?: AddressSet | undefined
  /** The IP protocol number. */
  readonly protocol?: number | undefined
  readonly dport?: readonly PortRange[] | undefined
  readonly sport?: readonly PortRange[] | undefined
  /** It has another condition that cannot be evaluated here. */
  readonly isUncertain?: boolean
  /** For messages: 'the rule "IN DROP" in cluster.fw'. */
  readonly origin: string
  /** The file in which a rule at the top would come before this one; null if no rule can. */
  readonly overriddenIn: string | null
}

export interface RuleScope extends Scope {
  /** Ports by their names in the node's /etc/services; null if that file is missing. */
  readonly portNames: ReadonlyMap<string, number> | null
}

export const protocolNumbers: Readonly<Record<string, number>> = { tcp: 6, udp: 17, ...portless }

export function compileRules(scope: RuleScope, config: PveConfig, direction: Direction): readonly PveRule[] {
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
        interfaces: [...(member.interfaces ?? []), ...interfacesOf(rule)],
        overriddenIn: config.path,
      }))
  })
}

function compileRule(scope: RuleScope, config: PveConfig, rule: RuleLine): readonly PveRule[] {
  const { options, macro, line } = rule
  const [source, dest] = [options.source, options.dest].map((text) =>
    text === undefined ? undefined : resolveAddresses(scope, text, { config, line }),
  )
  const entries: readonly Partial<MacroEntry>[] = macro === null ? [{}] : macroEntries(macro)
  const contradicts = (entry: Partial<MacroEntry>): boolean =>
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
    const conditions = { source: known(source), dest: known(dest), protocol, dport: known(dport), sport: known(sport) }
    const isUncertain = [source, dest, dport, sport].includes('unknown')
    return [
      {
        accepts: rule.action === 'ACCEPT',
        interfaces: interfacesOf(rule),
        ...conditions,
        isUncertain,
        origin,
        overriddenIn: config.path,
      },
    ]
  })
}

function interfacesOf({ options }: RuleLine): readonly string[] {
  return options.i === undefined ? [] : [options.i]
}

function known<T>(value: T | 'unknown'): T | undefined {
  return value === 'unknown' ? undefined : value
}

/** Undefined: every protocol. Null: one that no flow can have. */
function parseProtocol(text: string | undefined): number | null | undefined {
  if (text === undefined || text === '0' || text === 'ip') return undefined
  if (/^\d+$/.test(text)) return Number(text)
  return Object.hasOwn(protocolNumbers, text) ? (protocolNumbers[text] ?? null) : null
}

/** "22,80,8000:8010,https"; null if the list is invalid. */
function parsePorts({ portNames, variant }: RuleScope, text: string): readonly PortRange[] | 'unknown' | null {
  const ranges: PortRange[] = []
  for (const item of text.split(',')) {
    const [, first, last = first] = /^(\d+)(?::(\d+))?$/.exec(item) ?? []
    if (first === undefined && portNames === null && /^[a-z]/.test(item)) return 'unknown'
    const named = portNames?.get(item)
    const range = [Number(first ?? named), Number(last ?? named)] as const
    if (!(range[0] <= range[1] && range[1] <= 65_535)) return null
    ranges.push(range)
  }
  // The limit of iptables' multiport match.
  return variant === 'iptables' && (text.match(/\d+|[a-z][^,]*/g)?.length ?? 0) > 15 ? null : ranges
}
