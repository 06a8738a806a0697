/**
 * How hosts are attached to networks: their addresses, interfaces and bridges. A node needs no address in a network of
 * its guests if that is a VLAN or on an unmanaged bridge.
 */
import { listNodes, runsProxmox, type Attachment, type Host, type Lab, type Network } from '../model/lab.ts'
import { filterValues } from '../collections.ts'

export function listIpsInNetwork(host: Host | undefined, network: string): readonly string[] {
  return host?.addresses[network]?.addresses.map(({ ip }) => ip) ?? []
}

/** Returns the host's addresses with their prefixes, such as "10.0.1.5/24". */
export function listCidrsInNetwork(host: Host, network: string): readonly string[] {
  return host.addresses[network]?.addresses.map(({ ip, prefix }) => `${ip}/${prefix}`) ?? []
}

/** Returns a host's first address of this family in a network, or null if it has none. */
export function firstIpInNetwork(host: Host, network: string, family: 4 | 6 = 4): string | null {
  return host.addresses[network]?.addresses.find((address) => address.family === family)?.ip ?? null
}

/**
 * Returns the interface that attaches a node to a network: its bridge, the VPN's tap device or the port. Null for a
 * guest, or if the node is not attached.
 */
export function nodeInterfaceName(lab: Lab, host: Host, network: string): string | null {
  const attachment = host.addresses[network]
  const net = lab.networks[network]
  if (host.kind !== 'node' || attachment === undefined || net === undefined) return null
  return nodeBridgeName(net, attachment.port) ?? net.interface ?? attachment.port
}

/**
 * Returns the bridge that has a node's address in a network, or null if the address is on `port` itself. For a VLAN on
 * a NIC it is the bridge that Proxmox VE would create for tagged guests, and reuses (pve-common 9.2.1, Network.pm). A
 * port such as vmbr0.20 on a VLAN-aware bridge needs none.
 */
export function nodeBridgeName({ bridge, vlan }: Network, port: string | null): string | null {
  if (bridge === null || vlan === undefined) return bridge
  return port !== null && port.endsWith(`.${vlan}`) && port !== `${bridge}.${vlan}` ? `${bridge}v${vlan}` : null
}

/** Returns the untagged network on the bridge of `network`, which may be that network itself. */
export function findUntaggedNetwork({ networks }: Pick<Lab, 'networks'>, network: Network): Network | undefined {
  if (network.vlan === undefined) return network
  return Object.values(networks).find(({ bridge, vlan }) => bridge === network.bridge && vlan === undefined)
}

/** Whether the network's bridge is defined outside the lab, as an SDN VNet is. No node has an address on such a bridge. */
export function isOnUnmanagedBridge(lab: Lab, network: Network): boolean {
  if (network.carrier !== 'physical' || network.bridge === null) return false
  const untagged = findUntaggedNetwork(lab, network)
  return untagged === undefined || listNodes(lab, untagged.name).length === 0
}

/**
 * Returns the network of `node` that carries the traffic of its guests in `name`, or null if the node cannot run such
 * guests. The uplink of an unmanaged bridge is unknown, so the management network is assumed.
 */
export function findUplinkNetwork(lab: Lab, node: Host, name: string): string | null {
  if (Object.hasOwn(node.addresses, name)) return name
  const network = lab.networks[name]
  if (network === undefined) return null
  if (isOnUnmanagedBridge(lab, network)) return lab.management.network
  const untagged = findUntaggedNetwork(lab, network)
  return untagged !== undefined && Object.hasOwn(node.addresses, untagged.name) ? untagged.name : null
}

/** Returns the network of a guest's NIC, with the NIC's own bridge and VLAN if it has any. */
export function locateGuestNic({ networks }: Pick<Lab, 'networks'>, { network, bridge, vlan }: Attachment): Network {
  const declared = networks[network]!
  if (bridge === undefined && vlan === undefined) return declared
  const { vlan: _, ...untagged } = declared
  return { ...untagged, bridge: bridge ?? declared.bridge, ...(vlan !== undefined && { vlan }) }
}

/** Returns the gateways that a guest's NIC gets from its network. */
export function listInheritedGateways({ networks }: Pick<Lab, 'networks'>, nic: Attachment): readonly string[] {
  const { gateway = [], router = [] } = networks[nic.network] ?? {}
  const isUsable = (ip: string) => nic.addresses.some(({ family }) => ip.includes(':') === (family === 6))
  return nic.inherit === false ? [] : [...gateway.filter(isUsable), ...router]
}

/** Whether a guest gets its address by DHCP and the lab does not know it. */
export function hasUnknownAddress({ addresses }: Attachment): boolean {
  return addresses.length === 0
}

/** How a node reaches one of its guests. */
export interface GuestAccess {
  /**
   * - direct: the node has an address in the guest's network.
   * - namespace: the node connects from inside the container's network namespace.
   * - routed: the connection goes through a router.
   * - agent: the VM's guest agent reports its address.
   * - link: the VM has no gateway, so the node connects to its IPv6 link-local address from a temporary port on its bridge.
   */
  readonly kind: 'direct' | 'namespace' | 'routed' | 'agent' | 'link'
  /** The guest's networks that are used, sorted. Empty if the lab knows none of its addresses. */
  readonly networks: readonly string[]
}

export function chooseGuestAccess(lab: Lab, host: Host): GuestAccess {
  const { guest, addresses } = host
  const node = guest !== null && Object.hasOwn(lab.hosts, guest.node) ? lab.hosts[guest.node] : undefined
  if (node === undefined) return { kind: 'direct', networks: [] }
  const known = Object.keys(filterValues(addresses, (nic) => !hasUnknownAddress(nic))).toSorted()
  const shared = known.filter((name) => Object.hasOwn(node.addresses, name))
  if (shared.length > 0) return { kind: 'direct', networks: shared }
  if (!runsProxmox(node)) return { kind: 'routed', networks: known }
  if (guest?.type === 'lxc') return { kind: 'namespace', networks: known }
  const usesDhcp = Object.values(addresses).some(hasUnknownAddress)
  if (usesDhcp) return { kind: 'agent', networks: [] }
  return { kind: isCreatedWithoutGateway(lab, host) ? 'link' : 'routed', networks: known }
}

/** False for a guest that quorate does not create, because the lab does not know its routes. */
function isCreatedWithoutGateway(lab: Lab, { guest, addresses }: Host): boolean {
  if (guest?.create === undefined || guest.create.existing === true) return false
  return Object.values(addresses).every(({ network, gateways, byDhcp }) => {
    const { gateway = [], router = [] } = lab.networks[network] ?? {}
    return byDhcp !== true && gateways.length + gateway.length + router.length === 0
  })
}
