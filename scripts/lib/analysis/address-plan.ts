/** Lists which addresses of a subnet are in use, by what, and which are free. Pure. */
import type { Json, Lab, Network, Host } from '../../../renderers/renderer.ts'
import {
  ipFromBigInt,
  usableIpRangeOfSubnet,
  subnetToIpRange,
  parseIpAddress,
  parseIpRange,
  type IpRange,
} from '../../../renderers/shared/network/subnet.ts'

/** Consecutive addresses that have the same use. */
export interface IpAddressUsageBlock {
  readonly first: string
  readonly last: string
  readonly count: bigint
  readonly use: IpAddressUsage
}

export type IpAddressUsage =
  | { readonly kind: 'free' }
  | { readonly kind: 'host'; readonly host: string }
  /** A virtual IP, which moves to another host on failure. `name` is, for example, "router". */
  | { readonly kind: 'moving'; readonly name: string }
  /** A gateway that hosts in this network use but that the lab does not define. */
  | { readonly kind: 'gateway' }
  /** Referenced in a service's configuration, such as a DHCP reservation or lease range. */
  | { readonly kind: 'named'; readonly definedBy: ServiceConfigValue }

/** A scalar value in a service's YAML file. */
export interface ServiceConfigValue {
  readonly service: string
  /** The keys that lead to the value, without array indexes. */
  readonly path: readonly string[]
  readonly value: string | number
}

interface UsedRange {
  readonly range: IpRange
  readonly use: IpAddressUsage
}

/**
 * Splits a subnet into blocks, in address order from first to last. An address with several uses is listed once per
 * use.
 */
export function listSubnetAddressUsage(lab: Lab, network: Network, subnet: string): readonly IpAddressUsageBlock[] {
  const subnetRange = usableIpRangeOfSubnet(subnet)
  const { family } = subnetRange
  const assigned = assignedRanges(lab, network).filter(({ range }) => isWithin(range, subnetToIpRange(subnet)))
  const known = new Set(assigned.map(({ range }) => range.first))
  const referenced = referencedRangesInSubnet(lab, subnetRange).filter(
    ({ range }) => !(range.first === range.last && known.has(range.first)),
  )
  const blocks: IpAddressUsageBlock[] = []
  let next = subnetRange.first
  const addFreeBlock = (last: bigint) => {
    if (next <= last) blocks.push(toAddressBlock({ family, first: next, last }, { kind: 'free' }))
  }
  for (const { range, use } of [...assigned, ...referenced].toSorted(compareRanges)) {
    addFreeBlock(range.first - 1n)
    blocks.push(toAddressBlock(range, use))
    if (range.last >= next) next = range.last + 1n
  }
  addFreeBlock(subnetRange.last)
  return blocks
}

/** Lists every string and number in the services' YAML files, with its key path. */
export function listServiceConfigValues(lab: Lab): readonly ServiceConfigValue[] {
  const listLeafValues = (service: string, value: Json, path: readonly string[]): readonly ServiceConfigValue[] => {
    if (typeof value === 'string' || typeof value === 'number') return [{ service, path, value }]
    if (value === null || typeof value !== 'object') return []
    if (Array.isArray(value)) return (value as readonly Json[]).flatMap((item) => listLeafValues(service, item, path))
    return Object.entries(value as Readonly<Record<string, Json>>).flatMap(([key, item]) =>
      listLeafValues(service, item, [...path, key]),
    )
  }
  return Object.entries(lab.services).flatMap(([service, value]) => listLeafValues(service, value, []))
}

function assignedRanges(lab: Lab, network: Network): readonly UsedRange[] {
  const ranges: UsedRange[] = []
  const add = (ip: string, use: IpAddressUsage) => ranges.push({ range: subnetToIpRange(ip), use })
  const gateways = new Set(network.gateway)
  for (const { name, addresses } of hostsInNetwork(lab, network.name)) {
    const attachment = addresses[network.name]!
    for (const { ip } of attachment.addresses) add(ip, { kind: 'host', host: name })
    for (const ip of attachment.gateways) gateways.add(ip)
  }
  for (const [name, addresses] of Object.entries({ router: network.router, ...network.virtual }))
    for (const ip of addresses) add(ip, { kind: 'moving', name })
  const known = new Set(ranges.map(({ range }) => range.first))
  for (const ip of gateways) if (!known.has(subnetToIpRange(ip).first)) add(ip, { kind: 'gateway' })
  return ranges
}

const referencedRangeCache = new WeakMap<Lab['services'], readonly UsedRange[]>()

/**
 * The ranges inside `subnetRange` that services refer to. The service files are scanned once and cached, because this
 * is called for every subnet.
 */
function referencedRangesInSubnet(lab: Lab, subnetRange: IpRange): readonly UsedRange[] {
  const all = referencedRangeCache.get(lab.services) ?? referencedRanges(lab).toSorted(compareRanges)
  referencedRangeCache.set(lab.services, all)
  let [low, high] = [0, all.length]
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if (all[middle]!.range.first < subnetRange.first) low = middle + 1
    else high = middle
  }
  const found: UsedRange[] = []
  for (; low < all.length && all[low]!.range.first <= subnetRange.last; low += 1) {
    if (isWithin(all[low]!.range, subnetRange)) found.push(all[low]!)
  }
  return found
}

function referencedRanges(lab: Lab): readonly UsedRange[] {
  return listServiceConfigValues(lab).flatMap((definedBy): readonly UsedRange[] => {
    const text = String(definedBy.value)
    const address = parseIpAddress(text)
    const range = address === null ? parseIpRange(text) : address.prefix === null ? subnetToIpRange(address.ip) : null
    return range === null ? [] : [{ range, use: { kind: 'named', definedBy } }]
  })
}

function isWithin(inner: IpRange, outer: IpRange): boolean {
  return inner.family === outer.family && outer.first <= inner.first && inner.last <= outer.last
}

function toAddressBlock({ family, first, last }: IpRange, use: IpAddressUsage): IpAddressUsageBlock {
  return { first: ipFromBigInt(family, first), last: ipFromBigInt(family, last), count: last - first + 1n, use }
}

function compareRanges(a: UsedRange, b: UsedRange): number {
  if (a.range.first !== b.range.first) return a.range.first < b.range.first ? -1 : 1
  return a.range.last === b.range.last ? 0 : a.range.last < b.range.last ? 1 : -1
}

const hostsByNetworkCache = new WeakMap<Lab['hosts'], ReadonlyMap<string, readonly { readonly host: Host }[]>>()

/** Returns the hosts in lab order. They are indexed once and cached, because this is called for every network. */
export function hostsInNetwork({ hosts }: Lab, network: string): readonly Host[] {
  let byNetwork = hostsByNetworkCache.get(hosts)
  if (byNetwork === undefined) {
    const all = Object.values(hosts).flatMap((host) => Object.keys(host.addresses).map((name) => ({ name, host })))
    byNetwork = Map.groupBy(all, ({ name }) => name)
    hostsByNetworkCache.set(hosts, byNetwork)
  }
  return (byNetwork.get(network) ?? []).map(({ host }) => host)
}
