/** Derives the SSH route to a host from the lab. The route is stored in the host's bundle. */
import { networkAttachmentId, listNodes, type Host, type Lab } from '../../../renderers/renderer.ts'
import type { SshRouteNetworkDependency, SshRoute } from './rendering.ts'
import { compareStringsByCodeUnit } from './canonical.ts'

/**
 * A node is reached at its addresses in the management network. A guest is reached at its addresses in the networks it
 * shares with its node, through any node attached to those networks.
 */
export function buildSshRoute(lab: Lab, host: Host): SshRoute {
  const { port, otherPorts, user, network } = lab.management
  const networks = host.guest === null ? [network] : networksSharedByGuestAndNode(lab, host, host.guest.node)
  const addresses = networks.flatMap((name) => getOwn(host.addresses, name)?.addresses.map(({ ip }) => ip) ?? [])
  return {
    addresses: host.reachedAt === undefined ? [...new Set(addresses)] : [host.reachedAt],
    port,
    ...(otherPorts === undefined ? {} : { otherPorts }),
    user,
    via: host.guest === null ? [] : jumpHosts(lab, host.guest.node, networks),
    carriers: routeCarriers(lab, host.guest === null ? host : getOwn(lab.hosts, host.guest.node), networks),
  }
}

/** Lists the networks to which both the guest and its node are attached, sorted. */
export function networksSharedByGuestAndNode(lab: Lab, guest: Host, node: string): readonly string[] {
  const nodeHost = getOwn(lab.hosts, node)
  if (nodeHost === undefined) return []
  return Object.keys(guest.addresses)
    .filter((network) => getOwn(nodeHost.addresses, network) !== undefined)
    .toSorted(compareStringsByCodeUnit)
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
        interface: network?.bridge ?? network?.interface ?? attachment.port,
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
