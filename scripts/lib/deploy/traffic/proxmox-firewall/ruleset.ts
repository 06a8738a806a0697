/**
 * Builds the ordered list of rules that apply to a host's new connections, including the built-in rules. Sources:
 * pve-firewall(8), "Default firewall rules", and the behaviour of pve-firewall 6.0 (iptables) and proxmox-firewall 1.2
 * (nftables).
 */
import { toPortRange, type PortRange } from '../ranges.ts'
import { portlessProtocolNumbers } from '../../../../../renderers/renderer.ts'
import {
  resolveClusterIpset,
  resolveAddresses,
  toAddressSet,
  resolveLocalNetwork,
  type RuleAddresses,
  type AliasScope,
} from './address-set.ts'
import type { PveFirewallFile, FirewallRuleLine } from './parse-firewall-file.ts'
import { expandFirewallMacro, type FirewallMacroEntry } from './macros.ts'

export type FirewallDirection = 'in' | 'out'

/** The rules by direction. The last rule of each direction matches everything. */
export type Ruleset = Readonly<Record<FirewallDirection, readonly PveFirewallRule[]>>

/** A compiled rule. An absent condition matches everything. */
export interface PveFirewallRule {
  readonly accepts: boolean
  /** The interfaces that must all match: the rule's own, and that of the GROUP line that includes the rule. */
  readonly interfaces?: readonly string[]
  readonly source?: RuleAddresses | undefined
  readonly dest?: RuleAddresses | undefined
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

export interface RuleScope extends AliasScope {
  /** Port numbers by name, from the node's /etc/services. Null if that file is missing. */
  readonly portNames: ReadonlyMap<string, number> | null
}

export const ipProtocolNumbers: Readonly<Record<string, number>> = { tcp: 6, udp: 17, ...portlessProtocolNumbers }

const corosyncPorts: readonly PortRange[] = [[5405, 5412]]
const managementPorts = ([22, 3128, [5900, 5999], 8006] as const).map(toPortRange)

/** Returns null if the node's firewall is disabled. `nodeAddresses` are the addresses of all cluster nodes. */
export function buildNodeRuleset(
  scope: RuleScope,
  host: PveFirewallFile,
  nodeAddresses: readonly string[],
): Ruleset | null {
  if (host.options.get('enable') === '0') return null
  const { cluster } = scope
  const configured = (direction: FirewallDirection): readonly PveFirewallRule[] =>
    [host, cluster].flatMap((config) => compileRules(scope, config, direction))
  const management = resolveClusterIpset(scope, 'management')
  const builtIn = { accepts: true, origin: 'a built-in rule', overriddenIn: null }
  if (scope.variant === 'nftables') {
    const first: readonly PveFirewallRule[] = [
      { ...builtIn, protocol: 6, source: management, dport: managementPorts },
      { ...builtIn, protocol: 17, dport: corosyncPorts },
      { ...builtIn, accepts: false, protocol: 6, dport: [135, 139, 445].map(toPortRange) },
      { ...builtIn, accepts: false, protocol: 17, dport: ([135, [137, 139], 445, 1900] as const).map(toPortRange) },
    ]
    return {
      in: [...first, ...configured('in'), defaultPolicyRule(cluster, 'in')],
      out: [...configured('out'), defaultPolicyRule(cluster, 'out')],
    }
  }
  // Proxmox VE has a rule only for corosync link 0, but the other links pass too. Both ends send from their listening
  // port, so connection tracking treats each packet as a reply.
  const nodes = toAddressSet(nodeAddresses)
  return {
    in: [
      blacklistRule(scope),
      ...configured('in'),
      { ...builtIn, protocol: 6, source: management, dport: [...managementPorts, [60_000, 60_050]] },
      { ...builtIn, protocol: 17, source: nodes, dport: corosyncPorts },
      defaultPolicyRule(cluster, 'in'),
    ],
    out: [
      ...configured('out'),
      { ...builtIn, protocol: 6, dest: resolveLocalNetwork(scope), dport: managementPorts },
      { ...builtIn, protocol: 17, dest: nodes, dport: corosyncPorts },
      defaultPolicyRule(cluster, 'out'),
    ],
  }
}

/** Returns null if the guest's file does not enable its firewall. The rules apply to NICs with firewall=1. */
export function buildGuestRuleset(node: RuleScope, guest: PveFirewallFile): Ruleset | null {
  if (guest.options.get('enable') !== '1') return null
  const scope = { ...node, guest }
  return {
    in: [
      ...(scope.variant === 'iptables' ? [blacklistRule(scope)] : []),
      ...compileRules(scope, guest, 'in'),
      defaultPolicyRule(guest, 'in'),
    ],
    out: [...compileRules(scope, guest, 'out'), defaultPolicyRule(guest, 'out')],
  }
}

function defaultPolicyRule({ options, path }: PveFirewallFile, direction: FirewallDirection): PveFirewallRule {
  const written = options.get(`policy_${direction}`) ?? ''
  const action = /^[a-z]+$/.test(written) ? written : direction === 'in' ? 'drop' : 'accept'
  const origin = `policy_${direction} ${action.toUpperCase()} of ${path}`
  return { accepts: action === 'accept', origin, overriddenIn: path }
}

function blacklistRule(scope: RuleScope): PveFirewallRule {
  const origin = `the IP set "blacklist" in ${scope.cluster.path}`
  return { accepts: false, source: resolveClusterIpset(scope, 'blacklist'), origin, overriddenIn: null }
}

/** Resolves the groups, macros, aliases and IP sets of one file. Invalid rules are skipped, as in Proxmox VE. */
function compileRules(scope: RuleScope, config: PveFirewallFile, direction: FirewallDirection): PveFirewallRule[] {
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

function compileRule(scope: RuleScope, config: PveFirewallFile, rule: FirewallRuleLine): readonly PveFirewallRule[] {
  const { options, macro, line } = rule
  const source = options.source === undefined ? undefined : resolveAddresses(scope, options.source, { config, line })
  const dest = options.dest === undefined ? undefined : resolveAddresses(scope, options.dest, { config, line })
  const entries: readonly Partial<FirewallMacroEntry>[] = macro === null ? [{}] : expandFirewallMacro(macro)
  const contradicts = (entry: Partial<FirewallMacroEntry>): boolean =>
    (['proto', 'dport', 'sport'] as const).some((key) => (entry[key] ?? options[key]) !== (options[key] ?? entry[key]))
  if (source === null || dest === null || entries.some(contradicts)) return []
  return entries.flatMap((entry) => {
    const merged = { ...options, ...entry }
    const protocol = parseProtocol(merged.proto)
    const dport = merged.dport === undefined ? undefined : parsePorts(scope, merged.dport)
    const sport = merged.sport === undefined ? undefined : parsePorts(scope, merged.sport)
    const lacksProtocol = (dport ?? sport ?? options['icmp-type']) !== undefined && protocol !== 6 && protocol !== 17
    if (protocol === null || dport === null || sport === null || lacksProtocol) return []
    return {
      accepts: rule.action === 'ACCEPT',
      interfaces: ruleInterfaces(rule),
      source: omitUnknown(source),
      dest: omitUnknown(dest),
      protocol,
      dport: omitUnknown(dport),
      sport: omitUnknown(sport),
      isUncertain: [source, dest, dport, sport].includes('unknown'),
      origin: `the rule "${rule.text}" in ${config.path}`,
      overriddenIn: config.path,
    }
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
function parsePorts({ portNames, variant }: RuleScope, text: string): readonly PortRange[] | 'unknown' | null {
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
