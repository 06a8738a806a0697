/** Feet on ports → networks: what is one follows from the subnet, for every server names its cards another way. */
import { meet, rangeOf, subnetOf } from '../../definition/address.ts'
import type { PhysicalFoot } from './attachment.ts'
import { withPrefix } from './with-prefix.ts'

/** `taken`: names of networks that services carry. */
export function namedFeet(feet: readonly PhysicalFoot[], taken: ReadonlySet<string>): readonly PhysicalFoot[] {
  const names = new Set(taken)
  // Rented servers stand in subnets of their own, and lead to the same internet.
  const networks = joined(joined(bySubnet(feet), isManaged(feet)), ({ gateways }) => gateways.length > 0)
  // Who gets an address by DHCP gets the gateway with it.
  const outward =
    networks.find((own) => own.some(({ gateways }) => gateways.length > 0)) ??
    networks.find((own) => own.some(({ isReached }) => isReached === true))
  const inOrder = outward === undefined ? networks : [outward, ...networks.filter((own) => own !== outward)]
  return inOrder.flatMap((own) => {
    const wanted = own === outward ? (names.has('public') ? 'uplink' : 'public') : networkName(own[0]?.network ?? '')
    const network = free(wanted, names)
    names.add(network)
    return own.map((foot) => ({ ...foot, network }))
  })
}

type Network = readonly PhysicalFoot[]

function bySubnet(feet: readonly PhysicalFoot[]): readonly Network[] {
  const networks: PhysicalFoot[][] = []
  for (const foot of feet) {
    const near = networks.find((own) => isApart(own, [foot]) && own.some((other) => isNear(other, foot)))
    if (near === undefined) networks.push([foot])
    else near.push(foot)
  }
  return networks
}

/** Those with such a foot, as one where no host would stand in it twice. */
function joined(networks: readonly Network[], isMeant: (foot: PhysicalFoot) => boolean): readonly Network[] {
  const [first, ...others] = networks.filter((own) => own.some(isMeant))
  if (first === undefined) return networks
  let whole: Network = first
  const gone = new Set<Network>()
  for (const other of others) {
    if (!isApart(whole, other)) continue
    whole = [...whole, ...other]
    gone.add(other)
  }
  return networks.filter((own) => !gone.has(own)).map((own) => (own === first ? whole : own))
}

/** The foot by which each host was reached, or else its way out: in the same network all of them can be managed. */
function isManaged(feet: readonly PhysicalFoot[]): (foot: PhysicalFoot) => boolean {
  const chosen = new Set(
    [...new Set(feet.map(({ host }) => host))].map((host) => {
      const own = feet.filter((foot) => foot.host === host)
      return (
        own.find(({ isReached }) => isReached === true) ?? own.find(({ gateways }) => gateways.length > 0) ?? own[0]
      )
    }),
  )
  return (foot) => chosen.has(foot)
}

/** No host is in both, and no address: bridges that each host has for itself look the same everywhere. */
function isApart(one: Network, other: Network): boolean {
  const hosts = new Set(one.map(({ host }) => host))
  const ips = new Set(one.flatMap(ipsOf))
  return other.every((foot) => !hosts.has(foot.host) && ipsOf(foot).every((ip) => !ips.has(ip)))
}

function ipsOf({ addresses }: PhysicalFoot): readonly string[] {
  return addresses.flatMap(withPrefix).map(({ ip }) => ip)
}

function isNear(one: PhysicalFoot, other: PhysicalFoot): boolean {
  const ranges = ({ addresses }: PhysicalFoot) =>
    addresses.flatMap(withPrefix).map((address) => rangeOf(subnetOf(address)))
  return ranges(one).some((a) => ranges(other).some((b) => meet(a, b)))
}

function networkName(text: string): string {
  const name = text.toLowerCase().replaceAll(/[^a-z0-9_-]/g, '-')
  return (/^[a-z]/.test(name) ? name : `net-${name}`).slice(0, 28)
}

function free(wanted: string, taken: ReadonlySet<string>): string {
  let name = wanted
  for (let number = 2; taken.has(name); number++) name = `${wanted}-${number}`
  return name
}
