/** Addresses by value: IPv4 and IPv6, strict, in one spelling. Compared as text only in that spelling. */
import { Address4, Address6 } from 'ip-address'
import type { Address } from '../../../renderers/renderer.ts'
import { ipv4Range, ipv4Text } from '../../../renderers/shared/network/subnet.ts'

/** An address as written: without a prefix where none is written. */
export interface WrittenAddress {
  /** In its one spelling. */
  readonly ip: string
  readonly prefix: number | null
  readonly family: 4 | 6
}

/** Null where the text is no address; "010.0.0.1", "10.1", zones and IPv4 inside IPv6 are none. */
export function readAddress(text: string): WrittenAddress | null {
  const [ip = '', prefix, ...more] = text.split('/')
  const read = more.length > 0 ? null : withFamily(ip)
  if (read === null) return null
  if (prefix === undefined) return { ...read, prefix: null }
  if (!/^(0|[1-9]\d{0,2})$/.test(prefix) || Number(prefix) > (read.family === 4 ? 32 : 128)) return null
  return { ...read, prefix: Number(prefix) }
}

/** "10.0.0.1/24" → "10.0.0.0/24". */
export function subnetOf({ ip, prefix }: Pick<Address, 'ip' | 'prefix'>): string {
  const range = ipv4Range(`${ip}/${prefix}`)
  if (range !== null) return `${ipv4Text(range.first)}/${prefix}`
  return `${of(`${ip}/${prefix}`).startAddress().correctForm()}/${prefix}`
}

/** Whether the address lies in the subnet; never across families. */
export function isIn(ip: string, subnet: string): boolean {
  return overlaps(ip, subnet)
}

/** Whether two subnets, or an address and a subnet, share an address. */
export function overlaps(a: string, b: string): boolean {
  const [mine, theirs] = [ipv4Range(a), ipv4Range(b)]
  if (mine !== null && theirs !== null) return mine.first <= theirs.last && theirs.first <= mine.last
  const [one, other] = [of(a), of(b)]
  if (one instanceof Address4 !== other instanceof Address4) return false
  return one.isInSubnet(other) || other.isInSubnet(one)
}

/**
 * Why no host may have this address; null where it may. A subnet's first address is its own name (IPv4) or its routers' (IPv6, RFC 4291);
 * IPv4's last one is the broadcast address. Subnets of one or two addresses have neither (RFC 3021, RFC 6164).
 */
export function unusable({ ip, prefix, family }: Address): string | null {
  const subnet = subnetOf({ ip, prefix })
  const itself = `is the address of the subnet ${subnet} itself`
  if (family === 6) {
    const address = of(`${ip}/${prefix}`)
    if (address.isLoopback()) return 'is a loopback address'
    if (address.isMulticast()) return 'is a multicast address'
    if (ip === '::') return 'is not the address of a host'
    return prefix < 127 && subnet === `${ip}/${prefix}` ? itself : null
  }
  const special = specialIpv4.find(([range]) => isIn(ip, range))
  if (special !== undefined) return special[1]
  if (prefix >= 31) return null
  if (subnet === `${ip}/${prefix}`) return itself
  return ip === ipv4Text(ipv4Range(subnet)!.last) ? `is the broadcast address of ${subnet}` : null
}

const specialIpv4 = [
  ['127.0.0.0/8', 'is a loopback address'],
  ['224.0.0.0/4', 'is a multicast address'],
  ['0.0.0.0/8', 'is not the address of a host'],
  ['240.0.0.0/4', 'is reserved'],
] as const

/**
 * The first free address behind the highest one taken, else the first free one; null where the subnet is full. `leased`: ranges in which no address
 * is free, because somebody gives them away.
 */
export function freeAddress(subnet: string, taken: ReadonlySet<string>, leased: readonly Range[] = []): string | null {
  const { family, first, last } = hostRange(subnet)
  const used = [...taken].filter((ip) => isIn(ip, subnet)).map((ip) => of(ip).bigInt())
  const ranges = leased.filter((range) => meet(range, { family, first, last }))
  const ends = [...used, ...ranges.map((range) => range.last)]
  const highest = ends.reduce((a, b) => (a > b ? a : b), first - 1n)
  const isLeased = (value: bigint) => ranges.some((range) => range.first <= value && value <= range.last)
  const candidates = [highest + 1n, ...ends.map((value) => value + 1n), first]
  const free = candidates.find((value) => value >= first && value <= last && !used.includes(value) && !isLeased(value))
  return free === undefined ? null : addressAt(family, free)
}

/** The address of that number. */
export function addressAt(family: 4 | 6, value: bigint): string {
  return (family === 4 ? Address4.fromBigInt(value) : Address6.fromBigInt(value)).correctForm()
}

/** From the first address of a subnet that a host may have to the last one; the last is before the first where there is none. */
export function hostRange(subnet: string): Range {
  const address = of(subnet)
  const family = address instanceof Address4 ? 4 : 6
  return { family, first: address.startAddressExclusive().bigInt(), last: address.endAddressExclusive().bigInt() }
}

/** "10.0.1.100-10.0.1.199" as numbers; null where the text is no range of addresses. */
export function writtenRange(text: string): Range | null {
  const ends = text.split('-')
  const [first, last] = ends.length === 2 ? ends.map((end) => readAddress(end.trim())) : []
  if (!first || !last || first.family !== last.family) return null
  return { family: first.family, first: of(first.ip).bigInt(), last: of(last.ip).bigInt() }
}

/** A subnet as numbers, to be compared with many others. */
export interface Range {
  readonly family: 4 | 6
  readonly first: bigint
  readonly last: bigint
}

/** From its first address to its last one. */
export function rangeOf(subnet: string): Range {
  const range = ipv4Range(subnet)
  if (range !== null) return { family: 4, first: BigInt(range.first), last: BigInt(range.last) }
  const address = of(subnet)
  const family = address instanceof Address4 ? 4 : 6
  return { family, first: address.startAddress().bigInt(), last: address.endAddress().bigInt() }
}

/** Whether two ranges share an address. */
export function meet(a: Range, b: Range): boolean {
  return a.family === b.family && a.first <= b.last && b.first <= a.last
}

function withFamily(text: string): Pick<WrittenAddress, 'ip' | 'family'> | null {
  // Without leading zeros an IPv4 address has one spelling.
  if (ipv4Range(text) !== null) return { ip: text, family: 4 }
  // Of every word that is none the library makes an exception: asked for all words of a lab, that takes longer than reading them.
  if (!/^[\da-f:]*:[\da-f:]*$/i.test(text) || !Address6.isValid(text)) return null
  return { ip: new Address6(text).correctForm(), family: 6 }
}

function of(address: string): Address4 | Address6 {
  return address.includes(':') ? new Address6(address) : new Address4(address)
}
