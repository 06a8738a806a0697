/** Checks the networks and the conflicts between them. */
import { networkLabPath, listNodes, type Network } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import {
  isIpInSubnet,
  doIpRangesOverlap,
  subnetToIpRange,
  subnetOfInterfaceAddress,
} from '../../../../renderers/shared/network/subnet.ts'
import { errorFinding, keyErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import type { PartiallyResolvedLab } from '../resolve/draft.ts'
import { suggestFreeIpAddress } from './address-rules.ts'

/** No address may belong to two networks, because routing would be unpredictable. */
export function checkSubnetOverlaps(draft: PartiallyResolvedLab): readonly Finding[] {
  const networks = Object.values(draft.lab.networks)
  const declared = networks.flatMap(({ name, subnets }) =>
    subnets.map((subnet, index) => ({
      network: name,
      subnet,
      range: subnetToIpRange(subnet),
      at: networkLabPath(name, 'subnets', index),
    })),
  )
  // A network without declared subnets occupies the subnets of its hosts.
  const used = draft.addresses
    .filter(({ network }) => draft.lab.networks[network]!.subnets.length === 0)
    .map(({ network, address, at }) => {
      const subnet = subnetOfInterfaceAddress(address)
      return { network, subnet, range: subnetToIpRange(subnet), at }
    })
  const overlapCache = new Map<string, (typeof declared)[number] | undefined>()
  return [...declared, ...used].flatMap((current, index) => {
    // Cached, because thousands of hosts may be in the same subnet.
    const key = `${current.network} ${current.subnet}`
    const isUsed = index >= declared.length
    const other =
      isUsed && overlapCache.has(key)
        ? overlapCache.get(key)
        : declared
            .slice(0, index)
            .find(
              (earlier) =>
                doIpRangesOverlap(earlier.range, current.range) && (earlier.network !== current.network || !isUsed),
            )
    if (isUsed) overlapCache.set(key, other)
    if (other === undefined) return []
    const which = other.network === current.network ? 'in the same network' : `of network "${other.network}"`
    const message = `${current.subnet} overlaps with ${other.subnet} ${which}`
    const isForGuests = (name: string) =>
      draft.lab.networks[name]?.bridge != null && listNodes(draft.lab, name).length === 0
    const otherBridge =
      other.network !== current.network && [other.network, current.network].some(isForGuests)
        ? '; if guests reach one subnet through another bridge, keep one network, and write "bridge" and "vlan" next to their "address"'
        : ''
    return [
      errorFinding('networks-overlap', current.at, message, `choose a subnet that no other network uses${otherBridge}`),
    ]
  })
}

/** A virtual IP must be in a subnet of its network. */
export function checkVirtualIpsInsideSubnets(draft: PartiallyResolvedLab): readonly Finding[] {
  return draft.routers.flatMap((one) => {
    const { network, ip, at } = one
    const { subnets } = draft.lab.networks[network]!
    if (subnets.length === 0) {
      const what = one.name === null ? 'a virtual router' : 'a virtual IP'
      const help = 'add the subnet that contains the address ("subnets:"), or remove the address'
      return [errorFinding('router-without-subnet', at, `the network "${network}" has ${what} but no subnet`, help)]
    }
    if (subnets.some((subnet) => isIpInSubnet(ip, subnet))) return []
    const what = one.name === null ? 'the virtual router' : `the virtual IP "${one.name}"`
    const message = `${what} has the address ${ip}, which is not in network "${network}" (${subnets.join(', ')})`
    const family = ip.includes(':') ? 6 : 4
    return [
      errorFinding(
        'router-outside-network',
        at,
        message,
        suggestFreeIpAddress(draft, { name: network, subnets }, family),
      ),
    ]
  })
}

/** The names of interfaces and bridges must be unique on a node and short enough for Linux. */
export function validateNetworkInterfaceNames(draft: PartiallyResolvedLab): readonly Finding[] {
  const owners = new Map<string, string>()
  return Object.values(draft.lab.networks).flatMap((network) => [
    ...checkNetworkInterface(network),
    ...claimInterfaceNames(network, owners),
  ])
}

function checkNetworkInterface({ name, carrier, interface: interfaceName }: Network): readonly Finding[] {
  if (carrier === 'physical' && interfaceName !== null) {
    const message = `"${name}" is a physical network, so its interface is set by "port:" on each node`
    return [
      keyErrorFinding(
        'interface-of-physical',
        networkLabPath(name, 'interface'),
        message,
        'remove this line, and set "port:" in nodes/*.yaml',
      ),
    ]
  }
  // The kernel's IFNAMSIZ is 16, including the terminating NUL.
  if (carrier === 'physical' || interfaceName === null || interfaceName.length <= 15) return []
  const message = `the interface of "${name}" would be named "${interfaceName}", but Linux allows at most 15 characters`
  return [
    keyErrorFinding('interface-name-too-long', networkLabPath(name), message, 'set a shorter name with "interface:"'),
  ]
}

function claimInterfaceNames(
  { name, interface: interfaceName, bridge, vlan }: Network,
  owners: Map<string, string>,
): readonly Finding[] {
  // VLANs share their bridge. Each gets the name that Proxmox VE uses for it.
  const segment =
    vlan === undefined ? (['bridge', bridge] as const) : (['vlan', bridge && `${bridge}v${vlan}`] as const)
  const names = [['interface', interfaceName] as const, segment]
  return names.flatMap(([key, value]) => {
    if (value === null) return []
    const owner = owners.get(value)
    owners.set(value, owner ?? `the ${key} of network "${name}"`)
    if (owner === undefined) return []
    const message = `"${value}", the ${key} of network "${name}", is already ${owner}`
    const help = key === 'vlan' ? 'choose another VLAN tag' : 'choose another name'
    return [errorFinding('interface-taken', networkLabPath(name, key), message, help)]
  })
}

/** IPv6 requires an MTU of at least 1280 bytes (RFC 8200). */
export function checkIpv6MinimumMtu(draft: PartiallyResolvedLab): readonly Finding[] {
  return Object.values(draft.lab.networks).flatMap(({ name, mtu, subnets }) => {
    if (mtu === null || mtu >= 1280 || !subnets.some((subnet) => subnet.includes(':'))) return []
    const message = `"${name}" has an IPv6 subnet, but an MTU of ${mtu} is too small for IPv6`
    return [errorFinding('mtu-too-small', networkLabPath(name, 'mtu'), message, 'write 1280 or more')]
  })
}
