import { Address4, Address6 } from 'ip-address'

/** Returns the first of the CIDR subnets that contains the address (given without prefix), or null. */
export function findContainingSubnet(ip: string, subnets: readonly string[]): string | null {
  return subnets.find((subnet) => isSameFamily(ip, subnet) && isInSubnet(ip, subnet)) ?? null
}

/** Both arguments must have the same address family. */
function isInSubnet(ip: string, subnet: string): boolean {
  const [inner, outer] = [parseIpv4Range(ip), parseIpv4Range(subnet)]
  if (inner === null || outer === null) return parse(ip).isInSubnet(parse(subnet))
  return outer.first <= inner.first && inner.last <= outer.last
}

/** Ranges that are not routed on the internet: RFC 1918, RFC 6598 (carrier-grade NAT), link-local and RFC 4193. */
const privateSubnets = [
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

/** Whether two subnets or addresses have an address in common. */
export function subnetsOverlap(a: string, b: string): boolean {
  const base = (subnet: string) => subnet.split('/')[0] ?? ''
  return findContainingSubnet(base(a), [b]) !== null || findContainingSubnet(base(b), [a]) !== null
}

export function subnetPrefixLength(subnet: string): number {
  return parse(subnet).subnetMask
}

/** Returns the two addresses of an IPv4 subnet that no host can use. Empty for IPv6, and for /31 and /32 (RFC 3021). */
export function networkAndBroadcastAddresses(subnet: string): readonly string[] {
  const address = parse(subnet)
  if (address instanceof Address6 || address.subnetMask >= 31) return []
  return [address.startAddress().correctForm(), address.endAddress().correctForm()]
}

/** Converts an address to a number, for comparing and counting within one address family. */
export function ipToBigInt(ip: string): bigint {
  return parse(ip).bigInt()
}

/** Whether the text is an IPv4 or IPv6 address without prefix. */
export function isIpAddress(ip: string): boolean {
  return !ip.includes('/') && (Address4.isValid(ip) || Address6.isValid(ip))
}

/** Whether the text is an IP address, or a subnet in CIDR notation. */
export function isIpAddressOrCidr(text: string): boolean {
  return Address4.isValid(text) || (!text.includes('.') && Address6.isValid(text))
}

/** For example, returns 255.255.255.0 for 10.0.1.0/24. */
export function subnetToNetmask(subnet: string): string {
  const bits = subnetPrefixLength(subnet)
  const mask = bits === 0 ? 0n : (0xffffffffn << BigInt(32 - bits)) & 0xffffffffn
  return Address4.fromBigInt(mask).address
}

function parse(text: string): Address4 | Address6 {
  return text.includes(':') ? new Address6(text) : new Address4(text)
}

function isSameFamily(a: string, b: string): boolean {
  return a.includes(':') === b.includes(':')
}

/** Returns 24 for "255.255.255.0" or "24". Returns null if the text is not a netmask. */
export function netmaskToPrefixLength(text: string): number | null {
  if (/^\d{1,3}$/.test(text)) return Number(text)
  if (!Address4.isValid(text) || text.includes('/')) return null
  const bits = new Address4(text).bigInt().toString(2).padStart(32, '0')
  return /^1*0*$/.test(bits) ? bits.replaceAll('0', '').length : null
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
export function formatIpv4(address: number): string {
  return [24, 16, 8, 0].map((bits) => Math.floor(address / 2 ** bits) % 256).join('.')
}
