/** The addresses behind the -source or -dest of a rule: addresses, a range, an alias or an IP set. */
import { addressRange, containsRange, type AddressRange } from '../ranges.ts'
import type { PveConfig } from './parse-config.ts'

export type AddressSet = readonly { readonly range: AddressRange; readonly isExcluded: boolean }[]

/** Where names are looked up. */
export interface Scope {
  readonly variant: 'iptables' | 'nftables'
  readonly cluster: PveConfig
  /** The guest's own file; null for a node. */
  readonly guest: PveConfig | null
  /** The subnet of the address that the node's name resolves to. */
  readonly localNetwork: string | null
}

/** The file and line of the rule. The iptables variant rejects a name that is defined below its use. */
export interface Use {
  readonly config: PveConfig
  readonly line: number
}

/** Null if the rule is invalid; "unknown" for an IP set of the SDN, which these files do not list. */
export function resolveAddresses(scope: Scope, text: string, use: Use): AddressSet | 'unknown' | null {
  if (text.startsWith('+')) return resolveIpset(scope, text.slice(1), use)
  const alias = resolveAlias(scope, text, use)
  if (alias !== null) return [{ range: alias, isExcluded: false }]
  const ranges = text.includes('-') ? [parseRange(text)] : text.split(',').map((each) => parseSubnet(scope, each))
  const valid = ranges.filter((range) => range !== null)
  if (valid.length < ranges.length || new Set(valid.map(({ family }) => family)).size > 1) return null
  return valid.map((range) => ({ range, isExcluded: false }))
}

/** A set of the datacenter, with the local network if it is "management". */
export function clusterIpset(scope: Scope, name: string): AddressSet {
  const { cluster, localNetwork } = scope
  const local =
    name === 'management' ? addressRange(cluster.aliases.get('local_network')?.address ?? localNetwork ?? '') : null
  return [...ipsetEntries(scope, cluster, name), ...(local === null ? [] : [{ range: local, isExcluded: false }])]
}

/** The most specific entry decides. */
export function containsAddress(set: AddressSet, address: AddressRange): boolean {
  const matches = set.filter(({ range }) => containsRange(range, address))
  const [best] = matches.toSorted((a, b) => Number(a.range.last - a.range.first - (b.range.last - b.range.first)))
  return best !== undefined && !best.isExcluded
}

function resolveIpset(scope: Scope, text: string, use: Use): AddressSet | 'unknown' | null {
  const name = text.replace(/^(?:dc|guest|sdn)\//, '')
  const key = scope.variant === 'nftables' ? name.toLowerCase() : name
  const config = configsFor(scope, text).find((each) => isVisible(scope, each, each.ipsets.get(key)?.line, use))
  if (config !== undefined)
    return config === scope.cluster ? clusterIpset(scope, key) : ipsetEntries(scope, config, key)
  if (scope.variant === 'nftables' && key === 'management') return clusterIpset(scope, key)
  return text.startsWith('sdn/') || /^guest-ipam-\d+$|-(?:all|gateway|no-gateway|dhcp)$/.test(text) ? 'unknown' : null
}

function ipsetEntries(scope: Scope, config: PveConfig, name: string): AddressSet {
  const { line = 0, entries = [] } = config.ipsets.get(name) ?? {}
  const all = entries.flatMap((entry) => {
    const text = entry.replace(/^!\s*/, '')
    const range = resolveAlias(scope, text, { config, line }) ?? (/\/0+$/.test(text) ? null : addressRange(text))
    return range === null ? [] : [{ range, isExcluded: text !== entry }]
  })
  if (scope.variant === 'iptables') return all
  // With nftables an exclusion always wins.
  return all.filter(
    (entry) =>
      entry.isExcluded || !all.some(({ range, isExcluded }) => isExcluded && containsRange(range, entry.range)),
  )
}

function resolveAlias(scope: Scope, text: string, use: Use): AddressRange | null {
  const key = text.replace(/^(?:dc|guest)\//, '').toLowerCase()
  const config = configsFor(scope, text).find((each) => isVisible(scope, each, each.aliases.get(key)?.line, use))
  return addressRange(config?.aliases.get(key)?.address ?? '')
}

function configsFor({ cluster, guest }: Scope, text: string): readonly PveConfig[] {
  const own = guest === null || /^(?:dc|sdn)\//.test(text) ? [] : [guest]
  return /^(?:guest|sdn)\//.test(text) ? own : [...own, cluster]
}

function isVisible({ variant }: Scope, config: PveConfig, line: number | undefined, use: Use): boolean {
  return line !== undefined && (variant === 'nftables' || config !== use.config || line < use.line)
}

function parseRange(text: string): AddressRange | null {
  const [first, last, ...rest] = text.split('-').map(addressRange)
  if (!first || !last || rest.length > 0 || first.family !== last.family || first.first > last.last) return null
  return { ...first, last: last.last }
}

/** The iptables variant rejects "192.0.2.7/24" in a rule. */
function parseSubnet({ variant }: Scope, text: string): AddressRange | null {
  const range = addressRange(text)
  return variant === 'iptables' && addressRange(text.replace(/\/.*/, ''))?.first !== range?.first ? null : range
}
