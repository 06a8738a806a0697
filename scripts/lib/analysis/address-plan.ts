/** Who has which address, and what is free in between. Pure. */
import type { Json, Lab, Network } from '../../../renderers/renderer.ts'
import { addressAt, hostRange, rangeOf, readAddress, writtenRange, type Range } from '../definition/address.ts'
import { standingIn } from './standing-in.ts'

/** Addresses that follow each other and mean the same. */
export interface Stretch {
  readonly first: string
  readonly last: string
  /** How many they are. */
  readonly count: bigint
  readonly use: Use
}

export type Use =
  | { readonly kind: 'free' }
  | { readonly kind: 'host'; readonly host: string }
  /** Goes to another host when the one that holds it dies; `name`: "router". */
  | { readonly kind: 'moving'; readonly name: string }
  /** The next hop of these hosts, which the lab does not define. */
  | { readonly kind: 'gateway' }
  /** A service speaks of it: a reservation, a range of leases. */
  | { readonly kind: 'named'; readonly by: Written }

/** A value in a service's file. */
export interface Written {
  readonly service: string
  /** The keys that lead to it; places in lists are left out. */
  readonly path: readonly string[]
  readonly value: string | number
}

interface Taken {
  readonly range: Range
  readonly use: Use
}

/** All of a subnet from its first address to its last one, in their order. An address with several uses is told once for each. */
export function subnetPlan(lab: Lab, network: Network, subnet: string): readonly Stretch[] {
  const whole = hostRange(subnet)
  const { family } = whole
  const own = ownUses(lab, network).filter(({ range }) => isWithin(range, rangeOf(subnet)))
  const known = new Set(own.map(({ range }) => range.first))
  const named = namedWithin(lab, whole).filter(({ range }) => !(range.first === range.last && known.has(range.first)))
  const stretches: Stretch[] = []
  let next = whole.first
  const free = (last: bigint) => {
    if (next <= last) stretches.push(stretch({ family, first: next, last }, { kind: 'free' }))
  }
  for (const { range, use } of [...own, ...named].toSorted(byPlace)) {
    free(range.first - 1n)
    stretches.push(stretch(range, use))
    if (range.last >= next) next = range.last + 1n
  }
  free(whole.last)
  return stretches
}

/** Every text and number in the services' files, with the way to it. */
export function writtenIn(lab: Lab): readonly Written[] {
  const leaves = (service: string, value: Json, path: readonly string[]): readonly Written[] => {
    if (typeof value === 'string' || typeof value === 'number') return [{ service, path, value }]
    if (value === null || typeof value !== 'object') return []
    if (Array.isArray(value)) return (value as readonly Json[]).flatMap((item) => leaves(service, item, path))
    return Object.entries(value as Readonly<Record<string, Json>>).flatMap(([key, item]) =>
      leaves(service, item, [...path, key]),
    )
  }
  return Object.entries(lab.services).flatMap(([service, value]) => leaves(service, value, []))
}

function ownUses(lab: Lab, network: Network): readonly Taken[] {
  const attachments = standingIn(lab, network.name).map(({ name, addresses }) => ({
    host: name,
    attachment: addresses[network.name]!,
  }))
  const held = attachments.flatMap(({ host, attachment }) =>
    attachment.addresses.map(({ ip }) => one(ip, { kind: 'host', host })),
  )
  const moving = Object.entries({ router: network.router, ...network.virtual }).flatMap(([name, addresses]) =>
    addresses.map((ip) => one(ip, { kind: 'moving', name })),
  )
  const known = new Set([...held, ...moving].map(({ range }) => range.first))
  const gateways = [...new Set(attachments.flatMap(({ attachment }) => attachment.gateways))].map((ip) =>
    one(ip, { kind: 'gateway' }),
  )
  return [...held, ...moving, ...gateways.filter(({ range }) => !known.has(range.first))]
}

const spokenOf = new WeakMap<Lab['services'], readonly Taken[]>()

/** Of what services speak of. Asked for every subnet: the files are looked through once. */
function namedWithin(lab: Lab, whole: Range): readonly Taken[] {
  const all = spokenOf.get(lab.services) ?? namedUses(lab).toSorted(byPlace)
  spokenOf.set(lab.services, all)
  let [low, high] = [0, all.length]
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if (all[middle]!.range.first < whole.first) low = middle + 1
    else high = middle
  }
  const found: Taken[] = []
  for (; low < all.length && all[low]!.range.first <= whole.last; low += 1) {
    if (isWithin(all[low]!.range, whole)) found.push(all[low]!)
  }
  return found
}

function namedUses(lab: Lab): readonly Taken[] {
  return writtenIn(lab).flatMap((by): readonly Taken[] => {
    const text = String(by.value)
    const address = readAddress(text)
    const range = address === null ? writtenRange(text) : address.prefix === null ? rangeOf(address.ip) : null
    return range === null ? [] : [{ range, use: { kind: 'named', by } }]
  })
}

function one(ip: string, use: Use): Taken {
  return { range: rangeOf(ip), use }
}

function isWithin(inner: Range, outer: Range): boolean {
  return inner.family === outer.family && outer.first <= inner.first && inner.last <= outer.last
}

function stretch({ family, first, last }: Range, use: Use): Stretch {
  return { first: addressAt(family, first), last: addressAt(family, last), count: last - first + 1n, use }
}

function byPlace(a: Taken, b: Taken): number {
  if (a.range.first !== b.range.first) return a.range.first < b.range.first ? -1 : 1
  return a.range.last === b.range.last ? 0 : a.range.last < b.range.last ? 1 : -1
}
