/** Addresses and ports as ranges of numbers. */
import type { Ports } from '../../../../renderers/renderer.ts'
import { addressNumber, ipv4Range, isSubnet, prefixOf } from '../../../../renderers/shared/network/subnet.ts'

export interface AddressRange {
  readonly family: 4 | 6
  readonly first: bigint
  readonly last: bigint
}

export type PortRange = readonly [first: number, last: number]

/** The range of an address or a subnet; null for any other text. */
export function addressRange(text: string): AddressRange | null {
  const four = ipv4Range(text)
  if (four !== null) return { family: 4, first: BigInt(four.first), last: BigInt(four.last) }
  if (!text.includes(':') || !isSubnet(text)) return null
  const size = 1n << BigInt(128 - prefixOf(text))
  const first = (addressNumber(text) / size) * size
  return { family: 6, first, last: first + size - 1n }
}

export function containsRange(outer: AddressRange, inner: AddressRange): boolean {
  return outer.family === inner.family && outer.first <= inner.first && inner.last <= outer.last
}

/** Whether an address or a subnet lies within another one. */
export function isWithin(inner: string, outer: string): boolean {
  const [small, large] = [addressRange(inner), addressRange(outer)]
  return small !== null && large !== null && containsRange(large, small)
}

/** The same text for every spelling of an address. */
export function addressKey(ip: string): string {
  return ip.includes(':') ? `6:${addressRange(ip)?.first}` : ip
}

export function portRange(ports: Ports): PortRange {
  return typeof ports === 'number' ? [ports, ports] : ports
}

/** Whether one entry of the list holds all the ports. */
export function containsPorts(list: readonly Ports[], ports: Ports): boolean {
  const [first, last] = portRange(ports)
  return list.map(portRange).some(([from, to]) => from <= first && last <= to)
}

/** Sorted, with overlapping and adjacent ranges joined. */
export function mergePorts(list: readonly Ports[]): readonly Ports[] {
  const merged: [number, number][] = []
  for (const [first, last] of list.map(portRange).toSorted(([a], [b]) => a - b)) {
    const previous = merged.at(-1)
    if (previous !== undefined && first <= previous[1] + 1) previous[1] = Math.max(previous[1], last)
    else merged.push([first, last])
  }
  return merged.map(([first, last]) => (first === last ? first : [first, last]))
}
