/** Checks that every address is usable, inside its network and unique. */
import type { Network } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { hasHostPrefix, isLoopbackOrDummyName, isRoutedAttachment } from '../../../../renderers/shared/network/mesh.ts'
import {
  nextFreeIpInSubnet,
  isIpInSubnet,
  subnetOfInterfaceAddress,
  unassignableIpReason,
} from '../../../../renderers/shared/network/subnet.ts'
import { errorFinding } from '../../../../renderers/shared/model/findings.ts'
import type { PartiallyResolvedLab, IpAddressWithSourceLocation } from '../resolve/draft.ts'

/** Checks each address against its network's subnets and the reserved addresses of its family. */
export function validateHostIpAddresses(draft: PartiallyResolvedLab): readonly Finding[] {
  return draft.addresses.flatMap((located) => checkAddress(draft, located))
}

function checkAddress(draft: PartiallyResolvedLab, located: IpAddressWithSourceLocation): readonly Finding[] {
  const { address, at } = located
  const network = draft.lab.networks[located.network]!
  const host = draft.lab.hosts[located.host]
  const subnets = located.prefixWritten && host?.addresses[network.name]?.inherit === false ? [] : network.subnets
  const subnet = subnets.find((candidate) => isIpInSubnet(address.ip, candidate))
  if (subnets.length > 0 && subnet === undefined) {
    const message = `${address.ip} is not in network "${network.name}" (${network.subnets.join(', ')})`
    return [errorFinding('address-outside-network', at, message, suggestFreeIpAddress(draft, network, address.family))]
  }
  const isRouted = hasHostPrefix(address) && host !== undefined && isRoutedAttachment(draft.lab, host, network.name)
  if (subnet !== undefined && !isRouted && subnetOfInterfaceAddress(address) !== subnet) {
    const message = `the prefix length of ${address.ip}/${address.prefix} does not match the network "${network.name}" (${subnet})`
    const orKeep = host?.kind === 'guest' ? '. To keep it, add "inherit: false" next to "address:"' : ''
    return [
      errorFinding(
        'prefix-differs',
        at,
        message,
        isLoopbackOrDummyName(host?.addresses[network.name]?.port ?? null) && network.bridge === null
          ? `write ${address.ip}/${address.family === 4 ? 32 : 128}`
          : `omit the prefix length, or write ${address.ip}/${subnet.split('/')[1]}${orKeep}`,
      ),
    ]
  }
  const reason = unassignableIpReason(address)
  if (reason === null) return []
  const help =
    network.subnets.length > 0
      ? suggestFreeIpAddress(draft, network, address.family)
      : "write the host's own address in this network"
  return [errorFinding('address-unusable', at, `${address.ip} ${reason} and cannot be assigned to a host`, help)]
}

/** Returns help text that suggests an unused address of this family in one of the network's subnets. */
export function suggestFreeIpAddress(
  draft: PartiallyResolvedLab,
  { name, subnets }: Pick<Network, 'name' | 'subnets'>,
  family: 4 | 6,
): string {
  const subnet = subnets.find((candidate) => candidate.includes(':') === (family === 6))
  if (subnet === undefined) return `add an IPv${family} subnet to the network in networks.yaml, or remove the address`
  const free = cachedFreeAddress(draft, subnet)
  if (free === null) return `add a subnet in networks.yaml, because ${subnet} has no free address`
  // The command that the help text suggests only works for a network with declared subnets. In other networks each host
  // has its own subnet.
  const isNetworkSubnet = draft.lab.networks[name]?.subnets.includes(subnet) ?? false
  return `use a free address, for example ${free}${isNetworkSubnet ? ` (quorate next address ${name})` : ''}`
}

const freeAddressCache = new WeakMap<PartiallyResolvedLab, Map<string, string | null>>()

/** Cached per subnet, because thousands of errors may need the same suggestion. */
function cachedFreeAddress(draft: PartiallyResolvedLab, subnet: string): string | null {
  const bySubnet = freeAddressCache.get(draft) ?? new Map<string, string | null>()
  freeAddressCache.set(draft, bySubnet)
  const free = bySubnet.has(subnet)
    ? bySubnet.get(subnet)!
    : nextFreeIpInSubnet(subnet, draft.mentionedAddresses, draft.mentionedRanges)
  bySubnet.set(subnet, free)
  return free
}

/** Checks that no address is used twice among hosts, virtual routers and other virtual IPs. */
export function checkUniqueIpAddresses(draft: PartiallyResolvedLab): readonly Finding[] {
  const owners = new Map<string, string>()
  const virtualIps = draft.routers.map((one) => ({
    ...one,
    owner:
      one.name === null ? `the virtual router of "${one.network}"` : `"${one.name}", a virtual IP in "${one.network}"`,
    family: one.ip.includes(':') ? (6 as const) : (4 as const),
    subnet: null,
  }))
  const hostIps = draft.addresses.map(({ address, host, network, at }) => {
    return {
      network,
      ip: address.ip,
      at,
      owner: `"${host}"`,
      family: address.family,
      subnet: subnetOfInterfaceAddress(address),
    }
  })
  return [...virtualIps, ...hostIps].flatMap(({ network, ip, at, owner, family, subnet }) => {
    const other = owners.get(ip)
    if (other === undefined) {
      owners.set(ip, owner)
      return []
    }
    const { subnets } = draft.lab.networks[network]!
    const searched = subnets.length > 0 || subnet === null ? subnets : [subnet]
    const help = suggestFreeIpAddress(draft, { name: network, subnets: searched }, family)
    return [errorFinding('address-taken', at, `${ip} is already used by ${other}`, help)]
  })
}
