/** Treats IP addresses and ports as numeric ranges. */
import type { PortOrRange } from '../../../../renderers/renderer.ts'
import {
  ipToBigInt,
  parseIpv4Range,
  isIpAddressOrCidr,
  subnetPrefixLength,
} from '../../../../renderers/shared/network/subnet.ts'

export interface IpAddressRange {
  readonly family: 4 | 6
  readonly first: bigint
  readonly last: bigint
}

export type PortRange = readonly [first: number, last: number]

/** Returns the range of an address or a subnet, or null for any other text. */
export function parseIpOrSubnet(text: string): IpAddressRange | null {
  const ipv4 = parseIpv4Range(text)
  if (ipv4 !== null) return { family: 4, first: BigInt(ipv4.first), last: BigInt(ipv4.last) }
  if (!text.includes(':') || !isIpAddressOrCidr(text)) return null
  const size = 1n << BigInt(128 - subnetPrefixLength(text))
  const first = (ipToBigInt(text) / size) * size
  return { family: 6, first, last: first + size - 1n }
}

export function containsIpRange(outer: IpAddressRange, inner: IpAddressRange): boolean {
  return outer.family === inner.family && outer.first <= inner.first && inner.last <= outer.last
}

/** Whether the address or subnet `inner` lies within `outer`. */
export function isWithinSubnet(inner: string, outer: string): boolean {
  const innerRange = parseIpOrSubnet(inner)
  const outerRange = parseIpOrSubnet(outer)
  return innerRange !== null && outerRange !== null && containsIpRange(outerRange, innerRange)
}

/** Returns the same key for every notation of an address. */
export function ipKey(ip: string): string {
  return ip.includes(':') ? `6:${parseIpOrSubnet(ip)?.first}` : ip
}

export function isSameIp(one: string, other: string): boolean {
  return ipKey(one) === ipKey(other)
}

export function toPortRange(ports: PortOrRange): PortRange {
  return typeof ports === 'number' ? [ports, ports] : ports
}

/** Whether a single entry of the list contains all the ports. */
export function containsPorts(list: readonly PortOrRange[], ports: PortOrRange): boolean {
  const [first, last] = toPortRange(ports)
  return list.map(toPortRange).some(([from, to]) => from <= first && last <= to)
}

/** Sorts the ports, and merges overlapping and adjacent ranges. */
export function mergePortRanges(list: readonly PortOrRange[]): readonly PortOrRange[] {
  const merged: [number, number][] = []
  for (const [first, last] of list.map(toPortRange).toSorted(([a], [b]) => a - b)) {
    const previous = merged.at(-1)
    if (previous !== undefined && first <= previous[1] + 1) previous[1] = Math.max(previous[1], last)
    else merged.push([first, last])
  }
  return merged.map(([first, last]) => (first === last ? first : [first, last]))
}
