/** Assigns the virtual IPs found on the hosts to the lab's networks. */
import type { Host, Lab, Network, Attachment } from '../../../../renderers/renderer.ts'
import { isIpInSubnet, parseIpAddress, subnetOfInterfaceAddress } from '../../../../renderers/shared/network/subnet.ts'
import { unique, mapValues } from '../../../../renderers/shared/collections.ts'
import type { FactsContext } from './node-attachments.ts'
import { uniqueName } from './assign-network-names.ts'

type Networks = Lab['networks']

interface AssignedVip {
  readonly network: string
  readonly name: string
  readonly ip: string
}

/**
 * A set of virtual IPs becomes the network's `router` if hosts, guests or clients use one of them as their gateway. All
 * other sets are listed by name under `virtual`.
 */
export function importVirtualIps({ facts, remarks }: FactsContext, found: Networks, hosts: Lab['hosts']): Networks {
  const attachments = Object.values(hosts).flatMap(({ addresses }) => Object.values(addresses))
  const hostIps = new Set(attachments.flatMap(({ addresses }) => addresses.map(({ ip }) => ip)))
  const routers = new Set(attachments.flatMap(({ gateways }) => gateways))
  for (const fact of facts) if (fact.kind === 'router') routers.add(fact.address)
  const vips = facts.filter((fact) => fact.kind === 'moving')
  const ips = vips.flatMap(({ address }) => parseIpAddress(address)?.ip ?? [])
  const networks = mapValues(found, (network) => inferSubnets(network, attachments, ips))
  const assigned: AssignedVip[] = []
  for (const { address, at, name, interface: link } of vips) {
    const ip = parseIpAddress(address)?.ip
    const network = ip === undefined || hostIps.has(ip) ? undefined : findVipNetwork(hosts[at.host], link, ip, networks)
    if (ip === undefined || network === undefined) {
      remarks.push({ at, message: `the virtual IP ${address} is not in any subnet of the lab's networks` })
      continue
    }
    // An address that was already seen under another name keeps that name.
    assigned.push({ network: network.name, name: assigned.find((vip) => vip.ip === ip)?.name ?? name, ip })
  }
  return mapValues(networks, (network) => addVips(network, assigned, routers))
}

/** A network without subnets gets the subnet of its hosts, if they all share one and it contains a virtual IP. */
function inferSubnets(network: Network, attachments: readonly Attachment[], vips: readonly string[]): Network {
  if (network.subnets.length > 0) return network
  const members = attachments.filter((each) => each.network === network.name)
  const subnets = unique(members.flatMap(({ addresses }) => addresses.map(subnetOfInterfaceAddress)))
  return subnets.length === 1 && vips.some((ip) => isIpInSubnet(ip, subnets[0]!)) ? { ...network, subnets } : network
}

/** Matches by subnet and, if several networks match, by the host's interface. */
function findVipNetwork(host: Host | undefined, link: string, ip: string, networks: Networks): Network | undefined {
  const attached = Object.values(host?.addresses ?? {}).flatMap(({ network }) => networks[network] ?? [])
  const candidates = attached.filter(({ subnets }) => subnets.some((subnet) => isIpInSubnet(ip, subnet)))
  const usesLink = (each: Network) => (each.bridge ?? each.interface ?? host?.addresses[each.name]?.port) === link
  return candidates.find(usesLink) ?? candidates[0]
}

function addVips(network: Network, assigned: readonly AssignedVip[], routers: ReadonlySet<string>): Network {
  const networkVips = assigned.filter((vip) => vip.network === network.name)
  const ips = (name: string) => unique(networkVips.filter((vip) => vip.name === name).map(({ ip }) => ip))
  const names = unique(networkVips.map(({ name }) => name)).toSorted()
  const router = names.find((name) => ips(name).some((ip) => routers.has(ip)))
  const virtual: Record<string, readonly string[]> = {}
  for (const name of names) if (name !== router) virtual[uniqueName(toYamlKey(name), Object.keys(virtual))] = ips(name)
  const routerIps = router === undefined ? [] : ips(router)
  return { ...network, router: routerIps, ...(Object.keys(virtual).length > 0 && { virtual }) }
}

/** Keys in networks.yaml may contain only letters, digits and "-". */
function toYamlKey(name: string): string {
  const hyphenated = name.toLowerCase().replaceAll(/[^a-z0-9]+/g, '-')
  const key = hyphenated.replaceAll(/^[^a-z]+|-+$/g, '').slice(0, 28) || 'address'
  return ['router', 'own'].includes(key) ? `address-${key}` : key
}
