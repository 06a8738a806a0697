/** Addresses that move between hosts → the networks that have them. */
import type { Host, Lab, Network, Remark } from '../../../../renderers/renderer.ts'
import { isIn, readAddress, subnetOf } from '../../definition/address.ts'
import type { FactOf } from '../facts-of.ts'

interface Placed {
  readonly network: string
  readonly name: string
  readonly ip: string
}

/** `routers`: addresses that hosts, guests or clients have for their gateway. What one of them moves with is the network's router; all else has a name. */
export function movingIn(
  facts: readonly FactOf<'moving'>[],
  routers: ReadonlySet<string>,
  networks: Lab['networks'],
  hosts: Lab['hosts'],
  remarks: Remark[],
): Lab['networks'] {
  const standing = new Set(
    Object.values(hosts).flatMap(({ addresses }) =>
      Object.values(addresses).flatMap((attachment) => attachment.addresses.map(({ ip }) => ip)),
    ),
  )
  const known = Object.fromEntries(
    Object.values(networks).map((network) => [network.name, { ...network, ...ownSubnets(network, hosts, facts) }]),
  )
  const owners = new Map<string, string>()
  const placed = facts.flatMap((fact): readonly Placed[] => {
    const ip = readAddress(fact.address)?.ip
    const network =
      ip === undefined || standing.has(ip) ? undefined : networkOf(hosts[fact.at.host], fact.interface, ip, known)
    if (ip === undefined || network === undefined) {
      remarks.push({
        at: fact.at,
        message: `the virtual address ${fact.address} is in no subnet of a network of the lab`,
      })
      return []
    }
    // What another name has already moves with that.
    const name = owners.get(ip) ?? fact.name
    owners.set(ip, name)
    return [{ network: network.name, name, ip }]
  })
  return Object.fromEntries(Object.values(known).map((network) => [network.name, withMoving(network, placed, routers)]))
}

function withMoving(network: Network, placed: readonly Placed[], routers: ReadonlySet<string>): Network {
  const own = placed.filter((one) => one.network === network.name)
  const ips = (name: string) => [...new Set(own.filter((one) => one.name === name).map(({ ip }) => ip))]
  const names = [...new Set(own.map(({ name }) => name))].toSorted()
  const router = names.find((name) => ips(name).some((ip) => routers.has(ip)))
  const virtual: Record<string, readonly string[]> = {}
  for (const name of names) if (name !== router) virtual[free(keyOf(name), virtual)] = ips(name)
  const held = router === undefined ? [] : ips(router)
  return { ...network, router: held, ...(Object.keys(virtual).length === 0 ? {} : { virtual }) }
}

/** Networks.yaml takes letters, digits and "-". */
function keyOf(name: string): string {
  const key = name
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^[^a-z]+|-+$/g, '')
    .slice(0, 28)
  return ['', 'router', 'own'].includes(key) ? `address${key === '' ? '' : `-${key}`}` : key
}

function free(wanted: string, taken: object): string {
  let name = wanted
  for (let number = 2; Object.hasOwn(taken, name); number++) name = `${wanted}-${number}`
  return name
}

/** That of its hosts, where they stand in one, and something moves in it. */
function ownSubnets(
  { name, subnets }: Network,
  hosts: Lab['hosts'],
  facts: readonly FactOf<'moving'>[],
): Pick<Network, 'subnets'> {
  if (subnets.length > 0) return { subnets }
  const own = Object.values(hosts).flatMap(({ addresses }) => (addresses[name]?.addresses ?? []).map(subnetOf))
  const all = [...new Set(own)]
  const [first] = all
  const isMeant = first !== undefined && all.length === 1 && facts.some(({ address }) => isInside(address, first))
  return { subnets: isMeant ? all : [] }
}

function isInside(address: string, subnet: string): boolean {
  const ip = readAddress(address)?.ip
  return ip !== undefined && isIn(ip, subnet)
}

/** By the address; where several networks have such a subnet, by the host's interface. */
function networkOf(host: Host | undefined, name: string, ip: string, networks: Lab['networks']): Network | undefined {
  const attachments = Object.values(host?.addresses ?? {})
  const own = attachments
    .flatMap((attachment) => networks[attachment.network] ?? [])
    .filter(({ subnets }) => subnets.some((subnet) => isIn(ip, subnet)))
  const isBehind = (network: Network) =>
    (network.bridge ?? network.interface ?? host?.addresses[network.name]?.port) === name
  return own.find(isBehind) ?? own[0]
}
