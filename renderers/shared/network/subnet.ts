import { Address4, Address6 } from 'ip-address'

/** The subnet, of those given (CIDR), that an address without prefix is in; null for none. */
export function subnetOf(ip: string, subnets: readonly string[]): string | null {
  return subnets.find((subnet) => sameFamily(ip, subnet) && isWithin(ip, subnet)) ?? null
}

/** Of one family. */
function isWithin(ip: string, subnet: string): boolean {
  const [inner, outer] = [ipv4Range(ip), ipv4Range(subnet)]
  if (inner === null || outer === null) return parse(ip).isInSubnet(parse(subnet))
  return outer.first <= inner.first && inner.last <= outer.last
}

/** Addresses that the internet does not lead to: RFC 1918, RFC 6598 (carrier-grade NAT), link-local, RFC 4193. */
const privateSubnets = [
  '10.0.0.0/8',
  '172.16.0.0/12',
  '192.168.0.0/16',
  '100.64.0.0/10',
  '169.254.0.0/16',
  'fc00::/7',
  'fe80::/10',
]

/** Whether the internet does not lead to the address. */
export function isPrivate(ip: string): boolean {
  return subnetOf(ip, privateSubnets) !== null
}

/** Whether two subnets, or addresses, have an address in common. */
export function overlap(a: string, b: string): boolean {
  const base = (subnet: string) => subnet.split('/')[0] ?? ''
  return subnetOf(base(a), [b]) !== null || subnetOf(base(b), [a]) !== null
}

/** The bits of a subnet's prefix. */
export function prefixOf(subnet: string): number {
  return parse(subnet).subnetMask
}

/** An IPv4 subnet's own name and its broadcast address, which no host can have; none where the subnet has no more than these (RFC 3021). */
export function edgesOf(subnet: string): readonly string[] {
  const address = parse(subnet)
  if (address instanceof Address6 || address.subnetMask >= 31) return []
  return [address.startAddress().correctForm(), address.endAddress().correctForm()]
}

/** A number to compare and count addresses of one family by. */
export function addressNumber(ip: string): bigint {
  return parse(ip).bigInt()
}

/** Whether it is an address at all, without prefix. */
export function isAddress(ip: string): boolean {
  return !ip.includes('/') && (Address4.isValid(ip) || Address6.isValid(ip))
}

/** Whether it is an address, or a subnet with its prefix. */
export function isSubnet(text: string): boolean {
  return Address4.isValid(text) || (!text.includes('.') && Address6.isValid(text))
}

/** 255.255.255.0 of 10.0.1.0/24. */
export function netmaskOf(subnet: string): string {
  const bits = prefixOf(subnet)
  const mask = bits === 0 ? 0n : (0xffffffffn << BigInt(32 - bits)) & 0xffffffffn
  return Address4.fromBigInt(mask).address
}

function parse(text: string): Address4 | Address6 {
  return text.includes(':') ? new Address6(text) : new Address4(text)
}

function sameFamily(a: string, b: string): boolean {
  return a.includes(':') === b.includes(':')
}

/** 24 of 255.255.255.0, or of "24"; null for what is no netmask. */
export function prefixOfNetmask(text: string): number | null {
  if (/^\d{1,3}$/.test(text)) return Number(text)
  if (!Address4.isValid(text) || text.includes('/')) return null
  const bits = new Address4(text).bigInt().toString(2).padStart(32, '0')
  return /^1*0*$/.test(bits) ? bits.replaceAll('0', '').length : null
}

/** IPv4 as numbers: for every host it is asked what its addresses are in, and the library makes an object of each, which takes far longer than to compare them. */
export interface Ipv4Range {
  readonly first: number
  readonly last: number
}

const byte = '(25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)'
const form = new RegExp(`^${byte}\\.${byte}\\.${byte}\\.${byte}(?:/(3[0-2]|[12]?\\d))?$`)

/** The addresses of the subnet that "10.0.1.7/24" is in, or that one where no prefix is written; null where the text is nothing of IPv4. */
export function ipv4Range(text: string): Ipv4Range | null {
  const [, a, b, c, d, prefix = 32] = form.exec(text) ?? []
  if (a === undefined) return null
  const address = ((Number(a) * 256 + Number(b)) * 256 + Number(c)) * 256 + Number(d)
  const size = 2 ** (32 - Number(prefix))
  const first = address - (address % size)
  return { first, last: first + size - 1 }
}

/** The address of that number, "10.0.1.0". */
export function ipv4Text(address: number): string {
  return [24, 16, 8, 0].map((bits) => Math.floor(address / 2 ** bits) % 256).join('.')
}
