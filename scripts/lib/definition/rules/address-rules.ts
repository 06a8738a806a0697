/** Checks that every address is usable, inside its network and unique. */
import type { Network } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { nextFreeAddress, isIpInSubnet, containingSubnet, unusableAddressReason } from '../ip-address.ts'
import { errorFinding } from '../../../../renderers/shared/model/findings.ts'
import type { DraftLab, LocatedAddress } from '../resolve/draft.ts'

/** Checks each address against its network's subnets and the reserved addresses of its family. */
export function checkHostAddresses(draft: DraftLab): readonly Finding[] {
  return draft.addresses.flatMap((located) => checkAddress(draft, located))
}

function checkAddress(draft: DraftLab, located: LocatedAddress): readonly Finding[] {
  const { address, at } = located
  const network = draft.lab.networks[located.network]!
  const subnet = network.subnets.find((candidate) => isIpInSubnet(address.ip, candidate))
  if (network.subnets.length > 0 && subnet === undefined) {
    const message = `${address.ip} is not in network "${network.name}" (${network.subnets.join(', ')})`
    return [errorFinding('address-outside-network', at, message, suggestFreeAddress(draft, network, address.family))]
  }
  if (subnet !== undefined && containingSubnet(address) !== subnet) {
    const message = `the prefix length of ${address.ip}/${address.prefix} does not match the network "${network.name}" (${subnet})`
    return [
      errorFinding(
        'prefix-differs',
        at,
        message,
        `omit the prefix length, or write ${address.ip}/${subnet.split('/')[1]}`,
      ),
    ]
  }
  const reason = unusableAddressReason(address)
  if (reason === null) return []
  const help =
    network.subnets.length > 0
      ? suggestFreeAddress(draft, network, address.family)
      : "write the host's own address in this network"
  return [errorFinding('address-unusable', at, `${address.ip} ${reason} and cannot be assigned to a host`, help)]
}

/** Returns help text that suggests an unused address of this family in one of the network's subnets. */
export function suggestFreeAddress(
  draft: DraftLab,
  { name, subnets }: Pick<Network, 'name' | 'subnets'>,
  family: 4 | 6,
): string {
  const subnet = subnets.find((candidate) => candidate.includes(':') === (family === 6))
  if (subnet === undefined) return `add an IPv${family} subnet to the network in networks.yaml, or remove the address`
  const free = cachedFreeAddress(draft, subnet)
  if (free === null) return `add a subnet in networks.yaml, because ${subnet} has no free address`
  // The command does not apply to a network without subnets, in which each host has its own subnet.
  const isNetworkSubnet = draft.lab.networks[name]?.subnets.includes(subnet) ?? false
  return `use a free address, for example ${free}${isNetworkSubnet ? ` (quorate next address ${name})` : ''}`
}

const freeAddressCache = new WeakMap<DraftLab, Map<string, string | null>>()

/** Cached per subnet, because thousands of errors may need the same suggestion. */
function cachedFreeAddress(draft: DraftLab, subnet: string): string | null {
  const bySubnet = freeAddressCache.get(draft) ?? new Map<string, string | null>()
  freeAddressCache.set(draft, bySubnet)
  const free = bySubnet.has(subnet) ? bySubnet.get(subnet)! : nextFreeAddress(subnet, draft.mentioned, draft.leased)
  bySubnet.set(subnet, free)
  return free
}

/** Checks that no address is used twice among hosts, virtual routers and other virtual IPs. */
export function checkUniqueAddresses(draft: DraftLab): readonly Finding[] {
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
      subnet: containingSubnet(address),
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
    const help = suggestFreeAddress(draft, { name: network, subnets: searched }, family)
    return [errorFinding('address-taken', at, `${ip} is already used by ${other}`, help)]
  })
}
