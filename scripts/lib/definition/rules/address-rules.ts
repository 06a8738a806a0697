/** Checks that addresses are usable, unique and inside their networks, and that gateways are reachable. */
import {
  networkLabPath,
  hostLabPath,
  listNodes,
  type LabPath,
  type InterfaceAddress,
} from '../../../../renderers/shared/model/lab.ts'
import {
  hasHostPrefix,
  isLoopbackOrDummyName,
  isRoutedAttachment,
} from '../../../../renderers/shared/network/node-links.ts'
import {
  isIpInSubnet,
  isSubnetRouterAnycast,
  nextFreeIpInSubnet,
  subnetOfInterfaceAddress,
  unassignableIpReason,
  findContainingSubnet,
  ipFamily,
} from '../../../../renderers/shared/network/subnet.ts'
import type { LabDraft, LocatedAddress, LocatedGateway } from '../resolve/draft.ts'
import type { Reporter } from '../../../../renderers/shared/model/findings.ts'

/** Checks each address against its network's subnets and the reserved addresses of its family. */
export function checkHostAddresses(report: Reporter, draft: LabDraft): void {
  for (const located of draft.addresses) checkAddress(report.about(located.at), draft, located)
}

function checkAddress(report: Reporter, draft: LabDraft, located: LocatedAddress): void {
  const { address } = located
  const { ip, prefix, family } = address
  const network = draft.lab.networks[located.network]!
  const host = draft.lab.hosts[located.host]!
  const attachment = host.addresses[network.name]
  const subnets = located.prefixWritten && attachment?.inherit === false ? [] : network.subnets
  const subnet = findContainingSubnet(ip, subnets)
  const suggestFree = () => suggestFreeIp(draft, network.name, network.subnets, ip)
  if (subnets.length > 0 && subnet === null) {
    const message = `${ip} is not in network "${network.name}" (${network.subnets.join(', ')})`
    return report.error('address-outside-network', message, suggestFree())
  }
  const isRouted = hasHostPrefix(address) && isRoutedAttachment(draft.lab, host, network.name)
  if (subnet !== null && !isRouted && subnetOfInterfaceAddress(address) !== subnet) {
    const message = `the prefix length of ${ip}/${prefix} does not match the network "${network.name}" (${subnet})`
    const orKeep = host.kind === 'guest' ? '. To keep it, add "inherit: false" next to "address:"' : ''
    const help =
      isLoopbackOrDummyName(attachment?.port ?? null) && network.bridge === null
        ? `write ${ip}/${family === 4 ? 32 : 128}`
        : `omit the prefix length, or write ${ip}/${subnet.split('/')[1]}${orKeep}`
    return report.error('prefix-differs', message, help)
  }
  const reason = unassignableIpReason(address) ?? anycastReason(draft, located)
  if (reason === null) return
  const help = network.subnets.length > 0 ? suggestFree() : "write the host's own address in this network"
  report.error('address-unusable', `${ip} ${reason} and cannot be assigned to a host`, help)
}

/**
 * Providers give a rented server the first address of its own IPv6 prefix, which Linux accepts. That works unless
 * another node, which may be a router, is in the subnet.
 */
function anycastReason({ lab, addresses }: LabDraft, { address, host }: LocatedAddress): string | null {
  if (!isSubnetRouterAnycast(address)) return null
  const subnet = subnetOfInterfaceAddress(address)
  const isOtherNode = (other: LocatedAddress) => other.host !== host && lab.hosts[other.host]?.kind === 'node'
  const isShared = addresses.some((other) => isOtherNode(other) && isIpInSubnet(other.address.ip, subnet))
  return isShared ? `is the network address of ${subnet}` : null
}

/** Checks that no address is used twice among hosts, virtual routers and other virtual IPs. */
export function checkUniqueIpAddresses(report: Reporter, draft: LabDraft): void {
  const owners = new Map<string, string>()
  const claim = (ip: string, owner: string, network: string, at: LabPath, address?: InterfaceAddress) => {
    if (!owners.has(ip)) return void owners.set(ip, owner)
    const { subnets } = draft.lab.networks[network]!
    const searched = subnets.length > 0 || address === undefined ? subnets : [subnetOfInterfaceAddress(address)]
    const help = suggestFreeIp(draft, network, searched, ip)
    report.about(at).error('address-taken', `${ip} is already used by ${owners.get(ip)}`, help)
  }
  for (const { ip, name, network, at } of draft.routers) {
    const owner = name === null ? `the virtual router of "${network}"` : `"${name}", a virtual IP in "${network}"`
    claim(ip, owner, network, at)
  }
  for (const { address, host, network, at } of draft.addresses) claim(address.ip, `"${host}"`, network, at, address)
}

/** A virtual IP must be in a subnet of its network. */
export function checkVirtualIpsInsideSubnets(report: Reporter, draft: LabDraft): void {
  for (const { name, network, ip, at } of draft.routers) {
    const { subnets } = draft.lab.networks[network]!
    if (subnets.length === 0) {
      const what = name === null ? 'a virtual router' : 'a virtual IP'
      const help = 'add the subnet that contains the address ("subnets:"), or remove the address'
      report.about(at).error('router-without-subnet', `the network "${network}" has ${what} but no subnet`, help)
    } else if (findContainingSubnet(ip, subnets) === null) {
      const what = name === null ? 'the virtual router' : `the virtual IP "${name}"`
      const message = `${what} has the address ${ip}, which is not in network "${network}" (${subnets.join(', ')})`
      report.about(at).error('router-outside-network', message, suggestFreeIp(draft, network, subnets, ip))
    }
  }
}

/** Returns help text that suggests an unused address in one of the subnets, in the family of `ip`. */
function suggestFreeIp(draft: LabDraft, network: string, subnets: readonly string[], ip: string): string {
  const family = ipFamily(ip)
  const subnet = subnets.find((candidate) => ipFamily(candidate) === family)
  if (subnet === undefined) return `add an IPv${family} subnet to the network in networks.yaml, or remove the address`
  const cache = freeAddressCache.getOrInsertComputed(draft, () => new Map())
  const free = cache.getOrInsertComputed(subnet, () =>
    nextFreeIpInSubnet(subnet, draft.mentionedAddresses, draft.mentionedRanges),
  )
  if (free === null) return `add a subnet in networks.yaml, because ${subnet} has no free address`
  // The command that the help text suggests only works for a network with declared subnets. In other networks each host
  // has its own subnet.
  const isNetworkSubnet = draft.lab.networks[network]!.subnets.includes(subnet)
  return `use a free address, for example ${free}${isNetworkSubnet ? ` (quorate next address ${network})` : ''}`
}

/** Cached per subnet, because thousands of errors may need the same suggestion. */
const freeAddressCache = new WeakMap<LabDraft, Map<string, string | null>>()

/**
 * Link-local addresses are reachable on every link, regardless of its subnets (RFC 4291). Hosting providers use fe80::1
 * as the gateway of rented servers.
 */
const linkLocal = 'fe80::/10'

/** A second default route would make outbound routing unpredictable. */
export function checkDefaultGateways(report: Reporter, { lab, gateways }: LabDraft): void {
  const firstGateways = new Map<string, LocatedGateway>()
  for (const gateway of gateways) {
    const { host, network, ip, family, at } = gateway
    const { addresses } = lab.hosts[host]!.addresses[network]!
    // checkGuestDhcp() reports the gateway of a guest that uses DHCP.
    if (addresses.length === 0 && family === 4) continue
    checkReachable(report.about(at), gateway, addresses)
    const first = firstGateways.getOrInsertComputed(`${host} ${family}`, () => gateway)
    if (first === gateway) continue
    const message = `${ip} is a second IPv${family} default gateway on "${host}", which already has ${first.ip} in "${first.network}"`
    report.about(at).error('two-default-gateways', message, 'remove one of the two')
  }
}

/**
 * A gateway must be in one of the host's subnets, unless the host has a /32 or /128 address. Many providers assign such
 * an address with a gateway outside it, which ifupdown2 then treats as "onlink" (measured with 3.0.0).
 */
function checkReachable(report: Reporter, gateway: LocatedGateway, addresses: readonly InterfaceAddress[]): void {
  const { host, network, ip, family } = gateway
  if (addresses.some((address) => address.ip === ip)) {
    const help = `write the router's address, or remove this gateway if ${host} is the router of "${network}"`
    return report.error('gateway-is-self', `${ip} is the host's own address, and cannot be its gateway`, help)
  }
  const sameFamily = addresses.filter((address) => address.family === family)
  const subnets = sameFamily.map(subnetOfInterfaceAddress)
  const help = "correct the gateway or the address's prefix length"
  if (subnets.length === 0) {
    const message = `the gateway ${ip} is IPv${family}, but this host has no IPv${family} address in this network`
    report.error('gateway-outside-subnet', message, help)
  } else if (!sameFamily.some(hasHostPrefix) && findContainingSubnet(ip, [...subnets, linkLocal]) === null) {
    const message = `the gateway ${ip} is not in a subnet of this host (${subnets.join(', ')})`
    const onlinkHint = `use ${family === 4 ? '/32' : '/128'} if your provider's gateway is outside the subnet`
    report.error('gateway-outside-subnet', message, `${help} (${onlinkHint})`)
  }
}

/** A network's gateway must be in one of its subnets, and be its only default gateway of that address family. */
export function checkNetworkGateways(report: Reporter, { lab }: LabDraft): void {
  for (const { name, gateway = [], router, subnets } of Object.values(lab.networks)) {
    const here = report.about(networkLabPath(name, 'gateway'))
    for (const [index, ip] of gateway.entries()) {
      const other = [...router, ...gateway.slice(0, index)].find((each) => ipFamily(each) === ipFamily(ip))
      if (subnets.length > 0 && findContainingSubnet(ip, [...subnets, linkLocal]) === null) {
        const message = `the gateway ${ip} is not in network "${name}" (${subnets.join(', ')})`
        here.error('gateway-outside-subnet', message, "write the router's address in this network")
      } else if (other !== undefined) {
        const message = `${ip} is a second default gateway in "${name}", which already has ${other}`
        here.error('two-default-gateways', message, 'remove one of the two')
      }
    }
  }
}

/**
 * An external DHCP server can only exist in a physical network. A node that uses DHCP in a network cannot have a second
 * address there. See transition.ts of the interfaces renderer.
 */
export function checkNodeDhcp(report: Reporter, { lab }: LabDraft): void {
  for (const node of listNodes(lab)) {
    for (const { network, addresses, byDhcp } of Object.values(node.addresses)) {
      if (byDhcp === undefined) continue
      const here = report.about(hostLabPath(node, 'addresses', network, 'dhcp'))
      if (lab.networks[network]!.carrier !== 'physical') {
        const message = `"${network}" is not a physical network, so it has no external DHCP server`
        here.keyError('dhcp-not-physical', message, 'remove "dhcp:" to configure the address statically')
      } else if (addresses.length !== 1 || addresses[0]?.family !== 4) {
        const message = `"${node.name}" uses DHCP in "${network}", so it must have exactly one address there, which must be IPv4`
        here.keyError('dhcp-address', message, 'list only the address that the DHCP server assigns, or remove "dhcp:"')
      }
    }
  }
}

export function checkGuestDhcp(report: Reporter, { lab }: LabDraft): void {
  for (const host of Object.values(lab.hosts)) {
    for (const { network, addresses, gateways, byDhcp } of Object.values(host.addresses)) {
      if (host.kind !== 'guest' || byDhcp === undefined) continue
      const here = report.about(hostLabPath(host, 'addresses', network))
      if (addresses.filter(({ family }) => family === 4).length > 1) {
        const message = `"${host.name}" uses DHCP in "${network}", so it can have only one IPv4 address there`
        here.at('address').error('dhcp-address', message, 'list only the reserved address, or remove "dhcp:"')
      } else if (gateways.some((gateway) => ipFamily(gateway) === 4)) {
        const message = `"${host.name}" uses DHCP in "${network}", so it gets its IPv4 gateway from the DHCP server`
        here.at('gateway').keyError('dhcp-gateway', message, 'remove the gateway, or remove "dhcp:"')
      }
    }
  }
}

export function checkUniqueMacs(report: Reporter, { lab }: LabDraft): void {
  const owners = new Map<string, string>()
  for (const host of Object.values(lab.hosts)) {
    for (const { network, mac } of Object.values(host.addresses)) {
      if (mac === undefined) continue
      const here = report.about(hostLabPath(host, 'addresses', network, 'mac'))
      if (!owners.has(mac)) owners.set(mac, host.name)
      else here.error('mac-taken', `"${owners.get(mac)}" already has the MAC address ${mac}`, 'choose another one')
    }
  }
}
