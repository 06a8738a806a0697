/** Assigns the virtual IPs found on the hosts to the lab's networks. */
import type { Host, Lab, Network, ImportRemark } from '../../../../renderers/renderer.ts'
import { isIpInSubnet, parseIpAddress, subnetOfInterfaceAddress } from '../../../../renderers/shared/network/subnet.ts'
import type { ImportFactOfKind } from '../filter-facts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

interface AssignedVip {
  readonly network: string
  readonly name: string
  readonly ip: string
}

/**
 * `routers` are the addresses that hosts, guests or clients use as their gateway. A set of virtual IPs that includes
 * such an address becomes the network's `router`. All other sets are listed by name under `virtual`.
 */
export function importVirtualIps(
  facts: readonly ImportFactOfKind<'moving'>[],
  routers: ReadonlySet<string>,
  networks: Lab['networks'],
  hosts: Lab['hosts'],
  remarks: ImportRemark[],
): Lab['networks'] {
  const hostIps = new Set(
    Object.values(hosts).flatMap(({ addresses }) =>
      Object.values(addresses).flatMap((attachment) => attachment.addresses.map(({ ip }) => ip)),
    ),
  )
  const withSubnets = Object.fromEntries(
    Object.values(networks).map((network) => [network.name, { ...network, ...inferSubnets(network, hosts, facts) }]),
  )
  const owners = new Map<string, string>()
  const assigned = facts.flatMap((fact): readonly AssignedVip[] => {
    const ip = parseIpAddress(fact.address)?.ip
    const network =
      ip === undefined || hostIps.has(ip)
        ? undefined
        : findVipNetwork(hosts[fact.at.host], fact.interface, ip, withSubnets)
    if (ip === undefined || network === undefined) {
      remarks.push({
        at: fact.at,
        message: `the virtual IP ${fact.address} is not in any subnet of the lab's networks`,
      })
      return []
    }
    // An address that was already seen under another name keeps that name.
    const name = owners.get(ip) ?? fact.name
    owners.set(ip, name)
    return [{ network: network.name, name, ip }]
  })
  return Object.fromEntries(
    Object.values(withSubnets).map((network) => [network.name, addVips(network, assigned, routers)]),
  )
}

function addVips(network: Network, assigned: readonly AssignedVip[], routers: ReadonlySet<string>): Network {
  const networkVips = assigned.filter((vip) => vip.network === network.name)
  const ips = (name: string) => unique(networkVips.filter((vip) => vip.name === name).map(({ ip }) => ip))
  const names = unique(networkVips.map(({ name }) => name)).toSorted()
  const router = names.find((name) => ips(name).some((ip) => routers.has(ip)))
  const virtual: Record<string, readonly string[]> = {}
  for (const name of names) if (name !== router) virtual[uniqueName(toYamlKey(name), virtual)] = ips(name)
  const routerIps = router === undefined ? [] : ips(router)
  return { ...network, router: routerIps, ...(Object.keys(virtual).length === 0 ? {} : { virtual }) }
}

/** Keys in networks.yaml may contain only letters, digits and "-". */
function toYamlKey(name: string): string {
  const key = name
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^[^a-z]+|-+$/g, '')
    .slice(0, 28)
  return ['', 'router', 'own'].includes(key) ? `address${key === '' ? '' : `-${key}`}` : key
}

function uniqueName(wanted: string, taken: object): string {
  let name = wanted
  for (let number = 2; Object.hasOwn(taken, name); number++) name = `${wanted}-${number}`
  return name
}

/** A network without subnets gets the subnet of its hosts, if they all share one and it contains a virtual IP. */
function inferSubnets(
  { name, subnets }: Network,
  hosts: Lab['hosts'],
  facts: readonly ImportFactOfKind<'moving'>[],
): Pick<Network, 'subnets'> {
  if (subnets.length > 0) return { subnets }
  const hostSubnets = Object.values(hosts).flatMap(({ addresses }) =>
    (addresses[name]?.addresses ?? []).map(subnetOfInterfaceAddress),
  )
  const all = unique(hostSubnets)
  const [first] = all
  const containsVip = first !== undefined && all.length === 1 && facts.some(({ address }) => isInside(address, first))
  return { subnets: containsVip ? all : [] }
}

function isInside(address: string, subnet: string): boolean {
  const ip = parseIpAddress(address)?.ip
  return ip !== undefined && isIpInSubnet(ip, subnet)
}

/** Matches by subnet and, if several networks match, by the host's interface. */
function findVipNetwork(
  host: Host | undefined,
  name: string,
  ip: string,
  networks: Lab['networks'],
): Network | undefined {
  const attachments = Object.values(host?.addresses ?? {})
  const candidates = attachments
    .flatMap((attachment) => networks[attachment.network] ?? [])
    .filter(({ subnets }) => subnets.some((subnet) => isIpInSubnet(ip, subnet)))
  const usesInterface = (network: Network) =>
    (network.bridge ?? network.interface ?? host?.addresses[network.name]?.port) === name
  return candidates.find(usesInterface) ?? candidates[0]
}
