/** Resolves the -source or -dest of a rule, which is a list of addresses, a range, an alias or an IP set. */
import { parseIpOrSubnetAsRange, containsIpAddressRange, type IpAddressRange } from '../address-and-port-ranges.ts'
import type { PveFirewallFile } from './parse-firewall-file.ts'

export type PveFirewallAddressSet = readonly { readonly range: IpAddressRange; readonly isExcluded: boolean }[]

/** The context in which alias and IP set names are resolved. */
export interface PveFirewallAliasScope {
  readonly variant: 'iptables' | 'nftables'
  readonly cluster: PveFirewallFile
  /** The guest's own firewall file. Null for a node. */
  readonly guest: PveFirewallFile | null
  /** The subnet of the address that the node's name resolves to. */
  readonly localNetwork: string | null
}

/**
 * The file and line of a rule. They matter because the iptables variant rejects a name that is defined below its use.
 */
export interface PveFirewallRuleLocation {
  readonly config: PveFirewallFile
  readonly line: number
}

/** Returns null if the rule is invalid, and "unknown" for an SDN IP set, which the firewall files do not define. */
export function resolveFirewallRuleAddresses(
  scope: PveFirewallAliasScope,
  text: string,
  location: PveFirewallRuleLocation,
): PveFirewallAddressSet | 'unknown' | null {
  if (text.startsWith('+')) return resolveIpset(scope, text.slice(1), location)
  const alias = resolveAlias(scope, text, location)
  if (alias !== null) return [{ range: alias, isExcluded: false }]
  const ranges = text.includes('-') ? [parseRange(text)] : text.split(',').map((each) => parseSubnet(scope, each))
  const valid = ranges.filter((range) => range !== null)
  if (valid.length < ranges.length || new Set(valid.map(({ family }) => family)).size > 1) return null
  return valid.map((range) => ({ range, isExcluded: false }))
}

/** Returns a datacenter-level IP set. The set "management" also includes the local network. */
export function resolveClusterIpset(scope: PveFirewallAliasScope, name: string): PveFirewallAddressSet {
  const { cluster, localNetwork } = scope
  const local =
    name === 'management'
      ? parseIpOrSubnetAsRange(cluster.aliases.get('local_network')?.address ?? localNetwork ?? '')
      : null
  return [...ipsetEntries(scope, cluster, name), ...(local === null ? [] : [{ range: local, isExcluded: false }])]
}

/** The most specific matching entry decides whether the address is included or excluded. */
export function addressSetContainsIp(set: PveFirewallAddressSet, address: IpAddressRange): boolean {
  const matches = set.filter(({ range }) => containsIpAddressRange(range, address))
  const [best] = matches.toSorted((a, b) => Number(a.range.last - a.range.first - (b.range.last - b.range.first)))
  return best !== undefined && !best.isExcluded
}

function resolveIpset(
  scope: PveFirewallAliasScope,
  text: string,
  location: PveFirewallRuleLocation,
): PveFirewallAddressSet | 'unknown' | null {
  const name = text.replace(/^(?:dc|guest|sdn)\//, '')
  const key = scope.variant === 'nftables' ? name.toLowerCase() : name
  const config = configsToSearch(scope, text).find((each) =>
    isVisible(scope, each, each.ipsets.get(key)?.line, location),
  )
  if (config !== undefined)
    return config === scope.cluster ? resolveClusterIpset(scope, key) : ipsetEntries(scope, config, key)
  if (scope.variant === 'nftables' && key === 'management') return resolveClusterIpset(scope, key)
  return text.startsWith('sdn/') || /^guest-ipam-\d+$|-(?:all|gateway|no-gateway|dhcp)$/.test(text) ? 'unknown' : null
}

function ipsetEntries(scope: PveFirewallAliasScope, config: PveFirewallFile, name: string): PveFirewallAddressSet {
  const { line = 0, entries = [] } = config.ipsets.get(name) ?? {}
  const all = entries.flatMap((entry) => {
    const text = entry.replace(/^!\s*/, '')
    const range =
      resolveAlias(scope, text, { config, line }) ?? (/\/0+$/.test(text) ? null : parseIpOrSubnetAsRange(text))
    return range === null ? [] : [{ range, isExcluded: text !== entry }]
  })
  if (scope.variant === 'iptables') return all
  // With nftables an exclusion always wins.
  return all.filter(
    (entry) =>
      entry.isExcluded ||
      !all.some(({ range, isExcluded }) => isExcluded && containsIpAddressRange(range, entry.range)),
  )
}

function resolveAlias(
  scope: PveFirewallAliasScope,
  text: string,
  location: PveFirewallRuleLocation,
): IpAddressRange | null {
  const key = text.replace(/^(?:dc|guest)\//, '').toLowerCase()
  const config = configsToSearch(scope, text).find((each) =>
    isVisible(scope, each, each.aliases.get(key)?.line, location),
  )
  return parseIpOrSubnetAsRange(config?.aliases.get(key)?.address ?? '')
}

function configsToSearch({ cluster, guest }: PveFirewallAliasScope, text: string): readonly PveFirewallFile[] {
  const guestConfigs = guest === null || /^(?:dc|sdn)\//.test(text) ? [] : [guest]
  return /^(?:guest|sdn)\//.test(text) ? guestConfigs : [...guestConfigs, cluster]
}

function isVisible(
  { variant }: PveFirewallAliasScope,
  config: PveFirewallFile,
  line: number | undefined,
  location: PveFirewallRuleLocation,
): boolean {
  return line !== undefined && (variant === 'nftables' || config !== location.config || line < location.line)
}

function parseRange(text: string): IpAddressRange | null {
  const [first, last, ...rest] = text.split('-').map(parseIpOrSubnetAsRange)
  if (!first || !last || rest.length > 0 || first.family !== last.family || first.first > last.last) return null
  return { ...first, last: last.last }
}

/** The iptables variant rejects "192.0.2.7/24" in a rule. */
function parseSubnet({ variant }: PveFirewallAliasScope, text: string): IpAddressRange | null {
  const range = parseIpOrSubnetAsRange(text)
  return variant === 'iptables' && parseIpOrSubnetAsRange(text.replace(/\/.*/, ''))?.first !== range?.first
    ? null
    : range
}
