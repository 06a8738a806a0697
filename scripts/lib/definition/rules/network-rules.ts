/** Checks the networks, including VLANs, and the conflicts between them. */
import { showValue } from '../../../../renderers/shared/display-value.ts'
import {
  networkLabPath,
  listNodes,
  hostLabPath,
  type Network,
  type Host,
  type Lab,
} from '../../../../renderers/shared/model/lab.ts'
import {
  doIpRangesOverlap,
  subnetToIpRange,
  subnetOfInterfaceAddress,
  ipFamily,
  type IpRange,
} from '../../../../renderers/shared/network/subnet.ts'
import { isUnresolvedNetwork, type LabDraft } from '../resolve/draft.ts'
import { findUntaggedNetwork, nodeBridgeName } from '../../../../renderers/shared/network/attachments.ts'
import { findNodeMtu } from '../../../../renderers/shared/network/node-links.ts'
import { formatDidYouMean } from '../../../../renderers/shared/did-you-mean.ts'
import type { Reporter } from '../../../../renderers/shared/model/findings.ts'
import { filterValues, getOwn } from '../../../../renderers/shared/collections.ts'

/**
 * The management network must be physical. If it were one of the lab's own VPNs, an error in that VPN would cut the
 * connection needed to fix it.
 */
export function checkManagementNetwork(report: Reporter, { lab, unresolved }: LabDraft): void {
  const name = lab.management.network
  // An empty name means that lab.yaml has an error that is already reported.
  if (name === '' || isUnresolvedNetwork(unresolved, name)) return
  const here = report.at('management', 'network')
  const physical = Object.keys(filterValues(lab.networks, ({ carrier }) => carrier === 'physical'))
  const network = getOwn(lab.networks, name)
  if (network === undefined) {
    const help = formatDidYouMean(name, physical, 'physical network in networks.yaml')
    return here.error('unknown-network', `there is no network ${showValue(name)}`, help)
  }
  if (network.carrier !== 'physical') {
    const message = `the management network "${name}" runs over ${network.carrier}, so an error in that VPN would lock you out`
    const help = `use a physical network${physical.length > 0 ? `: ${physical.join(' or ')}` : ''}`
    return here.error('management-on-carried-network', message, help)
  }
  for (const node of listNodes(lab)) {
    if (Object.hasOwn(node.addresses, name)) continue
    const message = `"${node.name}" has no address in the management network "${name}"`
    const help = `add "${name}:" with the node's address`
    report.about(hostLabPath(node, 'addresses')).keyError('node-unreachable', message, help)
  }
}

interface NetworkSubnet {
  readonly network: string
  readonly subnet: string
  readonly range: IpRange
}

/** No address may belong to two networks, because routing would be unpredictable. */
export function checkSubnetOverlaps(report: Reporter, { lab, addresses }: LabDraft): void {
  const declared: NetworkSubnet[] = []
  const findOverlap = (range: IpRange) => declared.find((each) => doIpRangesOverlap(each.range, range)) ?? null
  for (const { name: network, subnets } of Object.values(lab.networks)) {
    for (const [index, subnet] of subnets.entries()) {
      const range = subnetToIpRange(subnet)
      const other = findOverlap(range)
      if (other) reportOverlap(report.about(networkLabPath(network, 'subnets', index)), lab, network, subnet, other)
      declared.push({ network, subnet, range })
    }
  }
  // Cached, because thousands of hosts may be in the same subnet.
  const overlaps = new Map<string, NetworkSubnet | null>()
  // A network without declared subnets occupies the subnets of its hosts.
  for (const { network, address, at } of addresses) {
    if (lab.networks[network]!.subnets.length > 0) continue
    const subnet = subnetOfInterfaceAddress(address)
    const other = overlaps.getOrInsertComputed(subnet, () => findOverlap(subnetToIpRange(subnet)))
    if (other) reportOverlap(report.about(at), lab, network, subnet, other)
  }
}

function reportOverlap(report: Reporter, lab: Lab, network: string, subnet: string, other: NetworkSubnet): void {
  const which = other.network === network ? 'in the same network' : `of network "${other.network}"`
  const isForGuests = (name: string) => lab.networks[name]?.bridge != null && listNodes(lab, name).length === 0
  let help = 'choose a subnet that no other network uses'
  if (other.network !== network && [other.network, network].some(isForGuests))
    help +=
      '; if guests reach one subnet through another bridge, keep one network, and write "bridge" and "vlan" next to their "address"'
  report.error('networks-overlap', `${subnet} overlaps with ${other.subnet} ${which}`, help)
}

/** The names of interfaces and bridges must be unique on a node and short enough for Linux. */
export function checkInterfaceNames(report: Reporter, { lab }: LabDraft): void {
  const owners = new Map<string, string>()
  for (const { name, carrier, interface: interfaceName, bridge, vlan } of Object.values(lab.networks)) {
    const here = report.about(networkLabPath(name))
    if (interfaceName !== null && carrier === 'physical') {
      const message = `"${name}" is a physical network, so its interface is set by "port:" on each node`
      const help = 'remove this line, and set "port:" in nodes/*.yaml'
      here.at('interface').keyError('interface-of-physical', message, help)
    } else checkNameLengths(here, name, [interfaceName], 'set a shorter name with "interface:"')
    const claim = (key: string, value: string, help = 'choose another name') => {
      const owner = `the ${key} of network "${name}"`
      if (!owners.has(value)) owners.set(value, owner)
      else here.at(key).error('interface-taken', `"${value}", ${owner}, is already ${owners.get(value)}`, help)
    }
    if (interfaceName !== null) claim('interface', interfaceName)
    if (bridge === null) continue
    // VLANs share their bridge. Each gets the name that Proxmox VE uses for it.
    if (vlan === undefined) claim('bridge', bridge)
    else claim('vlan', `${bridge}v${vlan}`, 'choose another VLAN tag')
  }
}

/** The kernel's IFNAMSIZ is 16, including the terminating NUL. */
const maxNameLength = 15

function checkNameLengths(report: Reporter, network: string, names: readonly (string | null)[], help: string): void {
  const tooLong = names.find((name) => name !== null && name.length > maxNameLength)
  if (tooLong === undefined) return
  const message = `the interface of "${network}" would be named "${tooLong}", but Linux allows at most 15 characters`
  report.keyError('interface-name-too-long', message, help)
}

/** IPv6 requires an MTU of at least 1280 bytes (RFC 8200). */
export function checkIpv6MinimumMtu(report: Reporter, { lab }: LabDraft): void {
  for (const { name, mtu, subnets } of Object.values(lab.networks)) {
    if (mtu === null || mtu >= 1280 || !subnets.some((subnet) => ipFamily(subnet) === 6)) continue
    const message = `"${name}" has an IPv6 subnet, but an MTU of ${mtu} is too small for IPv6`
    report.about(networkLabPath(name, 'mtu')).error('mtu-too-small', message, 'write 1280 or more')
  }
}

export function checkVlans(report: Reporter, { lab }: LabDraft): void {
  for (const network of Object.values(lab.networks))
    if (network.vlan !== undefined) checkVlan(report.about(networkLabPath(network.name)), lab, network)
}

function checkVlan(report: Reporter, lab: Lab, network: Network): void {
  const { name, bridge, vlan, carrier, mtu } = network
  if (bridge === null) {
    const help = `add "bridge: vmbr0"; for a VLAN without guests, remove "vlan" and write "port: eno1.${vlan}" on each node`
    return report.at('vlan').keyError('vlan-without-bridge', `the VLAN "${name}" has no bridge`, help)
  }
  const untagged = findUntaggedNetwork(lab, network)
  if (carrier !== 'physical' || (untagged !== undefined && untagged.carrier !== 'physical')) {
    const message = `the VLAN "${name}" is on a VPN, but Proxmox VE passes tagged traffic only to physical ports`
    const help = 'remove "vlan", and give the network its own bridge'
    return report.at('vlan').keyError('vlan-not-physical', message, help)
  }
  const bridgeMtu = untagged?.mtu ?? 1500
  if (untagged !== undefined && mtu !== null && mtu > bridgeMtu && !isMtuRaised(lab, untagged.name, mtu)) {
    const message = `"${name}" is a VLAN on the bridge of "${untagged.name}", whose MTU is only ${bridgeMtu}`
    return report.at('mtu').error('mtu-too-large', message, `write  mtu: ${bridgeMtu}`)
  }
  for (const node of listNodes(lab)) {
    const here = report.about(hostLabPath(node, 'addresses'))
    const parentPort = untagged && node.addresses[untagged.name]?.port
    if (parentPort) checkPortIsFree(here, node, network, `${parentPort}.${vlan}`)
    const port = node.addresses[name]?.port ?? null
    const help = `add  vlanAware: [${bridge}]  to services/interfaces.yaml, and write  port: ${bridge}.${vlan}`
    checkNameLengths(here.at(name), name, [port, nodeBridgeName(network, port)], help)
  }
}

function isMtuRaised(lab: Lab, network: string, mtu: number): boolean {
  const nodes = listNodes(lab, network)
  return nodes.length > 0 && nodes.every((node) => findNodeMtu(lab, node, network) >= mtu)
}

/**
 * Proxmox VE moves PORT.TAG into a bridge of its own when a tagged guest starts (pve-common 9.2.1, Network.pm). An
 * address on that port would stop working.
 */
function checkPortIsFree(report: Reporter, node: Host, { name, bridge, vlan }: Network, port: string): void {
  const other = Object.values(node.addresses).find((each) => each.port === port && each.network !== name)?.network
  if (other === undefined) return
  const message = `${port} is the port of "${other}" on "${node.name}", but Proxmox VE needs it for the guests in "${name}"`
  const help = `describe the VLAN once: remove "${name}", and give "${other}" the keys  bridge: ${bridge}  and  vlan: ${vlan}`
  report.at(other, 'port').error('port-taken', message, help)
}
