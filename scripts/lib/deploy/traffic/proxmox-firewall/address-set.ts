/** Resolves the -source or -dest of a rule, which is a list of addresses, a range, an alias or an IP set. */
import { parseIpOrSubnet, containsIpRange, type IpAddressRange } from '../ranges.ts'
import type { PveFirewallFile } from './parse-firewall-file.ts'

export type RuleAddresses = readonly { readonly range: IpAddressRange; readonly isExcluded: boolean }[]

/** The context in which alias and IP set names are resolved. */
export interface AliasScope {
  readonly variant: 'iptables' | 'nftables'
  readonly cluster: PveFirewallFile
  /** The guest's own firewall file. Null for a node. */
  readonly guest: PveFirewallFile | null
  /** The subnet of the address that the node's name resolves to. */
  readonly localNetwork: string | null
}

/** The file and line of a rule, because the iptables variant rejects a name that is defined below its use. */
interface RuleLocation {
  readonly config: PveFirewallFile
  readonly line: number
}

/** Returns null if the rule is invalid, and "unknown" for an SDN IP set, which the firewall files do not define. */
export function resolveAddresses(
  scope: AliasScope,
  text: string,
  location: RuleLocation,
): RuleAddresses | 'unknown' | null {
  if (text.startsWith('+')) return resolveIpset(scope, text.slice(1), location)
  const alias = resolveAlias(scope, text, location)
  if (alias !== null) return [{ range: alias, isExcluded: false }]
  const ranges = text.includes('-') ? [parseRange(text)] : text.split(',').map((each) => parseSubnet(scope, each))
  const valid = ranges.filter((range) => range !== null)
  if (valid.length < ranges.length || new Set(valid.map(({ family }) => family)).size > 1) return null
  return valid.map((range) => ({ range, isExcluded: false }))
}

/** Returns a datacenter-level IP set. The set "management" also includes the local network. */
export function resolveClusterIpset(scope: AliasScope, name: string): RuleAddresses {
  const local = name === 'management' ? resolveLocalNetwork(scope) : []
  return [...ipsetEntries(scope, scope.cluster, name), ...local]
}

export function resolveLocalNetwork({ cluster, localNetwork }: AliasScope): RuleAddresses {
  return toAddressSet([cluster.aliases.get('local_network')?.address ?? localNetwork ?? ''])
}

export function toAddressSet(addresses: readonly string[]): RuleAddresses {
  return addresses.flatMap((address) => parseIpOrSubnet(address) ?? []).map((range) => ({ range, isExcluded: false }))
}

/** The most specific matching entry decides whether the address is included or excluded. */
export function addressSetContainsIp(set: RuleAddresses, address: IpAddressRange): boolean {
  const matches = set.filter(({ range }) => containsIpRange(range, address))
  const [best] = matches.toSorted((a, b) => Number(a.range.last - a.range.first - (b.range.last - b.range.first)))
  return best !== undefined && !best.isExcluded
}

function resolveIpset(scope: AliasScope, text: string, location: RuleLocation): RuleAddresses | 'unknown' | null {
  const name = text.replace(/^(?:dc|guest|sdn)\//, '')
  const key = scope.variant === 'nftables' ? name.toLowerCase() : name
  const config = findDefiningFile(scope, text, location, ({ ipsets }) => ipsets.get(key)?.line)
  if (config !== undefined)
    return config === scope.cluster ? resolveClusterIpset(scope, key) : ipsetEntries(scope, config, key)
  if (scope.variant === 'nftables' && key === 'management') return resolveClusterIpset(scope, key)
  return text.startsWith('sdn/') || /^guest-ipam-\d+$|-(?:all|gateway|no-gateway|dhcp)$/.test(text) ? 'unknown' : null
}

function ipsetEntries(scope: AliasScope, config: PveFirewallFile, name: string): RuleAddresses {
  const { line = 0, entries = [] } = config.ipsets.get(name) ?? {}
  const all = entries.flatMap((entry) => {
    const text = entry.replace(/^!\s*/, '')
    const range = resolveAlias(scope, text, { config, line }) ?? (/\/0+$/.test(text) ? null : parseIpOrSubnet(text))
    return range === null ? [] : [{ range, isExcluded: text !== entry }]
  })
  if (scope.variant === 'iptables') return all
  // With nftables an exclusion always wins.
  const exclusions = all.filter(({ isExcluded }) => isExcluded)
  return all.filter((entry) => entry.isExcluded || !exclusions.some(({ range }) => containsIpRange(range, entry.range)))
}

function resolveAlias(scope: AliasScope, text: string, location: RuleLocation): IpAddressRange | null {
  const key = text.replace(/^(?:dc|guest)\//, '').toLowerCase()
  const config = findDefiningFile(scope, text, location, ({ aliases }) => aliases.get(key)?.line)
  return parseIpOrSubnet(config?.aliases.get(key)?.address ?? '')
}

function findDefiningFile(
  { cluster, guest, variant }: AliasScope,
  name: string,
  use: RuleLocation,
  findLine: (config: PveFirewallFile) => number | undefined,
): PveFirewallFile | undefined {
  const configs = guest === null || /^(?:dc|sdn)\//.test(name) ? [] : [guest]
  if (!/^(?:guest|sdn)\//.test(name)) configs.push(cluster)
  return configs.find((config) => {
    const line = findLine(config)
    return line !== undefined && (variant === 'nftables' || config !== use.config || line < use.line)
  })
}

function parseRange(text: string): IpAddressRange | null {
  const [first, last, ...rest] = text.split('-').map(parseIpOrSubnet)
  if (!first || !last || rest.length > 0 || first.family !== last.family || first.first > last.last) return null
  return { ...first, last: last.last }
}

/** The iptables variant rejects "192.0.2.7/24" in a rule. */
function parseSubnet({ variant }: AliasScope, text: string): IpAddressRange | null {
  const range = parseIpOrSubnet(text)
  return variant === 'iptables' && parseIpOrSubnet(text.replace(/\/.*/, ''))?.first !== range?.first ? null : range
}
