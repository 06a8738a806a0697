/** The SSH route to a host, which is stored in the host's bundle, and the endpoints at which quorate can log in. */
import { networkAttachmentId, listNodes, type Host, type Lab, type QuorumDevice } from '../../../renderers/renderer.ts'
import { compareStrings, unique, getOwn } from '../../../renderers/shared/collections.ts'
import { chooseGuestAccess, nodeBridgeName } from '../../../renderers/shared/network/attachments.ts'
import { findLoginUser } from '../../../renderers/shared/model/login-user.ts'
import type { SshRouteNetworkDependency, SshRoute, LabRendering } from './rendering.ts'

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
  const entryNode = host.guest === null ? host : getOwn(lab.hosts, host.guest.node)
  return {
    addresses: host.reachedAt === undefined ? unique(addresses) : [host.reachedAt],
    port,
    ...(otherPorts && { otherPorts }),
    user: findLoginUser(lab, host),
    via: host.guest === null ? [] : jumpHosts(lab, host.guest.node, kind === 'direct' ? networks : []),
    ...(indirect && { indirect }),
    carriers: entryNode ? routeCarriers(lab, entryNode, kind === 'direct' ? networks : [network]) : [],
  }
}

function jumpHosts(lab: Lab, first: string, networks: readonly string[]): readonly string[] {
  const isAttached = (host: Host) => networks.every((network) => getOwn(host.addresses, network) !== undefined)
  const nodes = listNodes(lab).filter((node) => node.name !== first && isAttached(node))
  return [first, ...nodes.map(({ name }) => name).toSorted(compareStrings)]
}

/**
 * Lists the node's attachments to the given networks. `node` is the node at which the SSH connection enters the lab.
 */
function routeCarriers(lab: Lab, node: Host, networks: readonly string[]): readonly SshRouteNetworkDependency[] {
  const attached = networks.filter((name) => Object.hasOwn(node.addresses, name))
  return attached.map((name) => {
    const { port } = node.addresses[name]!
    const network = getOwn(lab.networks, name)
    const bridge = network && nodeBridgeName(network, port)
    return { net: networkAttachmentId(name, node.name), interface: bridge ?? network?.interface ?? port }
  })
}

/** A quorum device that is a lab host is reached like any other host. */
export function quorumDeviceSshRoute({ hosts }: LabRendering, { host, address, ssh }: QuorumDevice): SshRoute {
  return hosts[host]?.way ?? { addresses: [address], ...ssh, via: [] }
}

/**
 * Whether a guest that quorate creates (one with a `create` key) is no longer reachable at one of its old addresses.
 */
export function hasGuestSshAddressBeenRemoved(old: SshRoute | undefined, next: SshRoute | undefined): boolean {
  if (next?.noLogin === true) return false
  return next?.guest !== undefined && old?.addresses.some((address) => !next.addresses.includes(address)) === true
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

/** An address, port and user for an SSH login. */
export interface SshEndpoint {
  readonly address: string
  readonly port: number
  readonly user: string
}

/** Lists all endpoints of a route. The main port comes first, with every address, and then the other ports. */
export function listSshRouteEndpoints({ addresses, port, otherPorts = [], user }: SshRoute): readonly SshEndpoint[] {
  return [port, ...otherPorts].flatMap((sshPort) => addresses.map((address) => ({ address, port: sshPort, user })))
}

/** Returns the endpoints of `list` that are also in `other` ("intersect"), or that are not in it ("subtract"). */
export function intersectOrSubtractSshEndpoints(
  list: readonly SshEndpoint[],
  mode: 'intersect' | 'subtract',
  other: readonly SshEndpoint[],
): readonly SshEndpoint[] {
  const otherKeys = new Set(other.map(endpointKey))
  return list.filter((endpoint) => otherKeys.has(endpointKey(endpoint)) === (mode === 'intersect'))
}

/**
 * For example "198.51.100.11, 2001:db8:1::11 port 22 and 198.51.100.11 port 2222". The user is included unless it is
 * root.
 */
export function formatSshEndpoints(endpoints: readonly SshEndpoint[]): string {
  const byPort = Map.groupBy(endpoints, ({ port, user }) => `port ${port}${user === 'root' ? '' : ` as ${user}`}`)
  return [...byPort]
    .map(([port, group]) => `${group.map(({ address }) => describeSshAddress(address)).join(', ')} ${port}`)
    .join(' and ')
}

function endpointKey({ address, port, user }: SshEndpoint): string {
  return JSON.stringify([address, port, user])
}
