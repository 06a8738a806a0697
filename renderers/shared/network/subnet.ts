/** Parsing and arithmetic for IPv4 and IPv6 addresses, which are only compared as strings in their canonical form. */
import { Address4, Address6 } from 'ip-address'
import type { InterfaceAddress } from '../model/lab.ts'

/** `prefix` is null if the text has none. */
export interface ParsedIpAddress {
  /** In canonical form. */
  readonly ip: string
  readonly prefix: number | null
  readonly family: 4 | 6
}

/** Returns null if the text is not an address. "010.0.0.1", "10.1", zone IDs and IPv4-in-IPv6 notation are rejected. */
export function parseIpAddress(text: string): ParsedIpAddress | null {
  const [ip = '', prefix, ...more] = text.split('/')
  const parsed = more.length > 0 ? null : parseBareIp(ip)
  if (parsed === null) return null
  if (prefix === undefined) return { ...parsed, prefix: null }
  if (!/^(0|[1-9]\d{0,2})$/.test(prefix) || Number(prefix) > (parsed.family === 4 ? 32 : 128)) return null
  return { ...parsed, prefix: Number(prefix) }
}

function parseBareIp(text: string): Pick<ParsedIpAddress, 'ip' | 'family'> | null {
  // An IPv4 address without leading zeros is already canonical.
  if (parseIpv4Range(text) !== null) return { ip: text, family: 4 }
  // The regular expression rejects most strings first, because the library throws internally for every invalid one.
  // Doing that for every word of a lab would take longer than reading the lab.
  if (!/^[\da-f:]*:[\da-f:]*$/i.test(text) || !Address6.isValid(text)) return null
  return { ip: new Address6(text).correctForm(), family: 6 }
}

/** Parses "10.0.0.1/24" into a one-element list, which is empty unless the text is an address with a prefix length. */
export function parseCidrAddress(text: string): readonly InterfaceAddress[] {
  const address = parseIpAddress(text)
  if (address === null || address.prefix === null) return []
  return [{ ip: address.ip, prefix: address.prefix, family: address.family }]
}

/** Whether the text is an IPv4 or IPv6 address without prefix. More lenient than `parseIpAddress`. */
export function isIpAddress(ip: string): boolean {
  return !ip.includes('/') && (Address4.isValid(ip) || Address6.isValid(ip))
}

/** Whether the text is an IP address, or a subnet in CIDR notation. */
export function isIpAddressOrCidr(text: string): boolean {
  return Address4.isValid(text) || (!text.includes('.') && Address6.isValid(text))
}

export function ipFamily(addressOrSubnet: string): 4 | 6 {
  return addressOrSubnet.includes(':') ? 6 : 4
}

/** Always false if the address families differ. With a prefix, `ip` need only overlap the subnet. */
export function isIpInSubnet(ip: string, subnet: string): boolean {
  return ip.includes('/') ? subnetsOverlap(ip, subnet) : isWithin(ip, subnet)
}

function isWithin(ip: string, subnet: string): boolean {
  if (ipFamily(ip) !== ipFamily(subnet)) return false
  const inner = parseIpv4Range(ip)
  const outer = parseIpv4Range(subnet)
  if (inner === null || outer === null) return toAddressObject(ip).isInSubnet(toAddressObject(subnet))
  return outer.first <= inner.first && inner.last <= outer.last
}

/** Returns the first of the CIDR subnets that contains the address (given without prefix), or null. */
export function findContainingSubnet(ip: string, subnets: readonly string[]): string | null {
  return subnets.find((subnet) => isWithin(ip, subnet)) ?? null
}

/** Whether two subnets or addresses have an address in common. */
export function subnetsOverlap(a: string, b: string): boolean {
  return isWithin(a.split('/')[0]!, b) || isWithin(b.split('/')[0]!, a)
}

/** Ranges that are not routed on the internet: RFC 1918, RFC 6598 (carrier-grade NAT), link-local and RFC 4193. */
export const privateSubnets = [
  '10.0.0.0/8',
  '172.16.0.0/12',
  '192.168.0.0/16',
  '100.64.0.0/10',
  '169.254.0.0/16',
  'fc00::/7',
  'fe80::/10',
]

/** Whether the address is in a range that is not routed on the internet. */
export function isPrivateAddress(ip: string): boolean {
  return findContainingSubnet(ip, privateSubnets) !== null
}

/** False for a name, which may resolve to any address. */
export function isPublicAddress(host: string): boolean {
  return isIpAddress(host) && findContainingSubnet(host, [...privateSubnets, '127.0.0.0/8', '::1/128']) === null
}

/** "10.0.0.1/24" → "10.0.0.0/24". */
export function subnetOfInterfaceAddress({ ip, prefix }: Pick<InterfaceAddress, 'ip' | 'prefix'>): string {
  const range = parseIpv4Range(`${ip}/${prefix}`)
  if (range !== null) return `${formatIpv4(range.first)}/${prefix}`
  return `${toAddressObject(`${ip}/${prefix}`).startAddress().correctForm()}/${prefix}`
}

export function subnetPrefixLength(subnet: string): number {
  return toAddressObject(subnet).subnetMask
}

/** For example, returns 255.255.255.0 for 10.0.1.0/24. */
export function subnetToNetmask(subnet: string): string {
  const bits = subnetPrefixLength(subnet)
  const mask = bits === 0 ? 0n : (0xffffffffn << BigInt(32 - bits)) & 0xffffffffn
  return Address4.fromBigInt(mask).address
}

/** Returns 24 for "255.255.255.0" or "24". Returns null if the text is not a netmask. */
export function netmaskToPrefixLength(text: string): number | null {
  if (/^\d{1,3}$/.test(text)) return Number(text)
  if (!Address4.isValid(text) || text.includes('/')) return null
  const bits = new Address4(text).bigInt().toString(2).padStart(32, '0')
  return /^1*0*$/.test(bits) ? bits.replaceAll('0', '').length : null
}

/** Returns the two addresses of an IPv4 subnet that no host can use. Empty for IPv6, and for /31 and /32 (RFC 3021). */
export function networkAndBroadcastAddresses(subnet: string): readonly string[] {
  const address = toAddressObject(subnet)
  if (address instanceof Address6 || address.subnetMask >= 31) return []
  return [address.startAddress().correctForm(), address.endAddress().correctForm()]
}

/**
 * Returns why no host can have this address, or null if one can. The first address of an IPv4 subnet is its network
 * address, and the last its broadcast address. Subnets of one or two addresses have neither (RFC 3021).
 */
export function unassignableIpReason({ ip, prefix, family }: InterfaceAddress): string | null {
  if (family === 6) {
    const address = toAddressObject(`${ip}/${prefix}`)
    if (address.isLoopback()) return 'is a loopback address'
    if (address.isMulticast()) return 'is a multicast address'
    return ip === '::' ? 'is not a host address' : null
  }
  const subnet = subnetOfInterfaceAddress({ ip, prefix })
  const special = specialIpv4.find(([range]) => isIpInSubnet(ip, range))
  if (special !== undefined) return special[1]
  if (prefix >= 31) return null
  if (subnet === `${ip}/${prefix}`) return `is the network address of ${subnet}`
  return ip === formatIpv4(parseIpv4Range(subnet)!.last) ? `is the broadcast address of ${subnet}` : null
}

/** Every router in an IPv6 subnet answers for its first address (RFC 4291), except in a /127 (RFC 6164). */
export function isSubnetRouterAnycast({ ip, prefix, family }: InterfaceAddress): boolean {
  return family === 6 && prefix < 127 && subnetOfInterfaceAddress({ ip, prefix }) === `${ip}/${prefix}`
}

const specialIpv4 = [
  ['127.0.0.0/8', 'is a loopback address'],
  ['224.0.0.0/4', 'is a multicast address'],
  ['0.0.0.0/8', 'is not a host address'],
  ['240.0.0.0/4', 'is reserved'],
] as const

/**
 * Returns the address after the highest one in use, or else a free one in a gap. Null if the subnet is full. `leased`
 * has ranges that are never free, such as DHCP pools.
 */
export function nextFreeIpInSubnet(
  subnet: string,
  taken: ReadonlySet<string>,
  leased: readonly IpRange[] = [],
): string | null {
  const { family, first, last } = usableIpRangeOfSubnet(subnet)
  const used = [...taken].filter((ip) => isIpInSubnet(ip, subnet)).map(ipToBigInt)
  const ranges = leased.filter((range) => doIpRangesOverlap(range, { family, first, last }))
  const ends = [...used, ...ranges.map((range) => range.last)]
  const highest = ends.reduce((a, b) => (a > b ? a : b), first - 1n)
  const isLeased = (value: bigint) => ranges.some((range) => range.first <= value && value <= range.last)
  const candidates = [highest + 1n, ...ends.map((value) => value + 1n), first]
  const free = candidates.find((value) => value >= first && value <= last && !used.includes(value) && !isLeased(value))
  return free === undefined ? null : ipFromBigInt(family, free)
}

/** An address range as integers, for fast comparison with many others. */
export interface IpRange {
  readonly family: 4 | 6
  readonly first: bigint
  readonly last: bigint
}

/** Parses "10.0.1.100-10.0.1.199". Returns null if the text is not an address range. */
export function parseIpRange(text: string): IpRange | null {
  const ends = text.split('-')
  const [first, last] = ends.length === 2 ? ends.map((end) => parseIpAddress(end.trim())) : []
  if (!first || !last || first.family !== last.family) return null
  return { family: first.family, first: ipToBigInt(first.ip), last: ipToBigInt(last.ip) }
}

/** Includes the subnet's first and last address. */
export function subnetToIpRange(subnet: string): IpRange {
  const range = parseIpv4Range(subnet)
  if (range !== null) return { family: 4, first: BigInt(range.first), last: BigInt(range.last) }
  const address = toAddressObject(subnet)
  return { family: ipFamily(subnet), first: address.startAddress().bigInt(), last: address.endAddress().bigInt() }
}

/** The range of addresses in a subnet that hosts can have. If there are none, `last` is less than `first`. */
export function usableIpRangeOfSubnet(subnet: string): IpRange {
  const address = toAddressObject(subnet)
  const family = ipFamily(subnet)
  return { family, first: address.startAddressExclusive().bigInt(), last: address.endAddressExclusive().bigInt() }
}

export function doIpRangesOverlap(a: IpRange, b: IpRange): boolean {
  return a.family === b.family && a.first <= b.last && b.first <= a.last
}

/** Converts an address to a number, for comparing and counting within one address family. */
export function ipToBigInt(ip: string): bigint {
  const range = ip.includes('/') ? null : parseIpv4Range(ip)
  return range === null ? toAddressObject(ip).bigInt() : BigInt(range.first)
}

export function ipFromBigInt(family: 4 | 6, value: bigint): string {
  return (family === 4 ? Address4.fromBigInt(value) : Address6.fromBigInt(value)).correctForm()
}

function toAddressObject(address: string): Address4 | Address6 {
  return address.includes(':') ? new Address6(address) : new Address4(address)
}

/**
 * An IPv4 range as plain numbers. Subnet checks run for every host, and the library's address objects take far longer
 * to create than numbers take to compare.
 */
export interface Ipv4Range {
  readonly first: number
  readonly last: number
}

const octetPattern = '(25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)'
const ipv4Pattern = new RegExp(
  `^${octetPattern}\\.${octetPattern}\\.${octetPattern}\\.${octetPattern}(?:/(3[0-2]|[12]?\\d))?$`,
)

/**
 * Returns the range of the subnet in a text such as "10.0.1.7/24", or the single address if there is no prefix. Null if
 * the text is not IPv4.
 */
export function parseIpv4Range(text: string): Ipv4Range | null {
  const [, a, b, c, d, prefix = 32] = ipv4Pattern.exec(text) ?? []
  if (a === undefined) return null
  const address = ((Number(a) * 256 + Number(b)) * 256 + Number(c)) * 256 + Number(d)
  const size = 2 ** (32 - Number(prefix))
  const first = address - (address % size)
  return { first, last: first + size - 1 }
}

/** Formats a number as a dotted address, such as "10.0.1.0". */
function formatIpv4(address: number): string {
  return [24, 16, 8, 0].map((bits) => Math.floor(address / 2 ** bits) % 256).join('.')
}
