/** Derives the SSH route to a host from the lab. The route is stored in the host's bundle. */
import { networkAttachmentId, listNodes, type Host, type Lab } from '../../../renderers/renderer.ts'
import { compareStringsByCodeUnit, unique } from '../../../renderers/shared/collections.ts'
import { chooseGuestAccess, nodeBridgeName } from '../../../renderers/shared/network/guest-networks.ts'
import { findLoginUser } from '../../../renderers/shared/model/login-user.ts'
import type { SshRouteNetworkDependency, SshRoute } from './rendering.ts'

/**
 * A node is reached at its addresses in the management network. A guest is reached at its addresses in the networks it
 * shares with its node, through any node attached to those networks. See `GuestAccess` for a guest that shares none.
 */
export function buildSshRoute(lab: Lab, host: Host): SshRoute {
  const { port, otherPorts, network } = lab.management
  const { kind, networks } =
    host.guest === null ? { kind: 'direct' as const, networks: [network] } : chooseGuestAccess(lab, host)
  const indirect =
    host.guest !== null && kind !== 'direct' && kind !== 'routed' ? { through: kind, vmid: host.guest.vmid } : null
  const addresses = networks.flatMap((name) => getOwn(host.addresses, name)?.addresses.map(({ ip }) => ip) ?? [])
  if (indirect !== null && addresses.length === 0) addresses.push(placeholderAddress(indirect.vmid))
  return {
    addresses: host.reachedAt === undefined ? unique(addresses) : [host.reachedAt],
    port,
    ...(otherPorts === undefined ? {} : { otherPorts }),
    user: findLoginUser(lab, host),
    via: host.guest === null ? [] : jumpHosts(lab, host.guest.node, kind === 'direct' ? networks : []),
    ...(indirect === null ? {} : { indirect }),
    carriers: routeCarriers(
      lab,
      host.guest === null ? host : getOwn(lab.hosts, host.guest.node),
      kind === 'direct' ? networks : [network],
    ),
  }
}

/**
 * Identifies a guest whose DHCP address is unknown, wherever an address is needed, as in known_hosts. 240.0.0.0/4 is
 * reserved and never routed (RFC 1112).
 */
function placeholderAddress(vmid: number): string {
  return [240, (vmid >> 16) & 255, (vmid >> 8) & 255, vmid & 255].join('.')
}

export function isPlaceholderAddress(address: string): boolean {
  return address.startsWith('240.')
}

/** Returns a route's address as messages show it. A placeholder would mean nothing to the reader. */
export function describeSshAddress(address: string): string {
  return isPlaceholderAddress(address) ? 'its DHCP address' : address
}

/**
 * Lists the node's attachments to the given networks. `node` is the node at which the SSH connection enters the lab.
 */
function routeCarriers(
  lab: Lab,
  node: Host | undefined,
  networks: readonly string[],
): readonly SshRouteNetworkDependency[] {
  return networks.flatMap((name) => {
    const attachment = node === undefined ? undefined : getOwn(node.addresses, name)
    if (node === undefined || attachment === undefined) return []
    const network = getOwn(lab.networks, name)
    return [
      {
        net: networkAttachmentId(name, node.name),
        interface: (network && nodeBridgeName(network, attachment.port)) ?? network?.interface ?? attachment.port,
      },
    ]
  })
}

function jumpHosts(lab: Lab, first: string, networks: readonly string[]): readonly string[] {
  const isAttached = (host: Host) => networks.every((network) => getOwn(host.addresses, network) !== undefined)
  const nodes = listNodes(lab).filter((node) => node.name !== first && isAttached(node))
  return [first, ...nodes.map(({ name }) => name).toSorted(compareStringsByCodeUnit)]
}

function getOwn<T>(map: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(map, key) ? map[key] : undefined
}
