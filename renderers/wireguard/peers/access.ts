/** Resolves what each peer may reach to addresses and ports. The rules, flows and profiles all derive from this. */
import {
  allNetworkSources,
  listNodes,
  selectHosts,
  serviceDefinition,
  type Host,
  type Lab,
  type PortOrRange,
} from '../../renderer.ts'
import { isIpAddressOrCidr, isPrivateAddress } from '../../shared/network/subnet.ts'
import { parsePortOrRange } from '../../shared/network/ports.ts'
import { listCorosyncNetworks } from '../../shared/network/corosync-links.ts'
import { createAddressSet, subtractAddresses, type AddressSet } from './address-set.ts'
import {
  listEndpointAddresses,
  listPeerDefinitions,
  peerTunnelAddress,
  readPeerTunnel,
  toTunnelIpv6Address,
  tunnelIpv6Subnet,
  type PeerDefinition,
  type PeerTunnel,
} from './tunnel.ts'

export interface PeerPorts {
  readonly tcp: readonly PortOrRange[]
  readonly udp: readonly PortOrRange[]
}

/** One entry of "reach". */
export interface PeerGrant {
  /** As written in the lab. */
  readonly targets: readonly string[]
  readonly addresses: AddressSet
  /** The nodes that the entry selects as hosts. These are also reached at their address in the tunnel. */
  readonly nodes: readonly string[]
  /** Null if the entry lists no ports. */
  readonly ports: PeerPorts | null
}

export interface PeerAccess {
  readonly name: string
  readonly publicKey: string
  /** In the tunnel: IPv4, and IPv6 if the peer may reach an IPv6 address. */
  readonly addresses: readonly string[]
  readonly grants: readonly PeerGrant[]
}

export interface RemoteAccess {
  readonly tunnel: PeerTunnel
  readonly peers: readonly PeerAccess[]
  /** What every peer may reach: port 53 of the servers in `targets`. */
  readonly dns: PeerGrant
}

/** Returns null if the lab has no peers. The lab must have no errors. */
export function resolveRemoteAccess(lab: Lab): RemoteAccess | null {
  const definitions = listPeerDefinitions(lab)
  if (definitions.length === 0) return null
  const tunnel = readPeerTunnel(lab)
  const excluded = findExcludedAddresses(lab, tunnel)
  const grant = (targets: readonly string[], ports: PeerPorts | null): PeerGrant => {
    const addresses = createAddressSet(targets.flatMap((target) => listTargetAddresses(lab, target)))
    const nodes = selectHosts(lab, targets).flatMap(({ kind, name }) => (kind === 'node' ? [name] : []))
    return { targets, addresses: subtractAddresses(addresses, excluded), nodes, ports }
  }
  const dns = grant(tunnel.dns ?? findLabDnsServers(lab), { tcp: [53], udp: [53] })
  const peers = definitions.map(([name, peer]): PeerAccess => {
    const entries = peer.reach.map((entry) => (typeof entry === 'string' ? { to: [entry] } : entry))
    const grants = entries.map((entry) => grant(entry.to, parsePorts(entry)))
    const ipv4 = peerTunnelAddress(tunnel, name, peer)
    const hasIpv6 = [...grants, dns].some(({ addresses }) => addresses.some(({ family }) => family === 6))
    return { name, publicKey: peer.publicKey, addresses: hasIpv6 ? [ipv4, toTunnelIpv6Address(ipv4)] : [ipv4], grants }
  })
  return { tunnel, peers, dns }
}

/** Returns the addresses and subnets of a network, host, group, address or subnet. Empty for an unknown name. */
export function listTargetAddresses(lab: Lab, target: string): readonly string[] {
  if (Object.hasOwn(lab.networks, target)) return allNetworkSources(lab, target)
  return isIpAddressOrCidr(target) ? [target] : selectHosts(lab, [target]).flatMap(listHostAddresses)
}

/** The addresses that no peer reaches through the tunnel, whatever its entries say. */
export function findExcludedAddresses(lab: Lab, tunnel: PeerTunnel): AddressSet {
  return createAddressSet([
    tunnel.subnet,
    tunnelIpv6Subnet,
    ...listNodes(lab).flatMap((node) => listEndpointAddresses(lab, tunnel, node)),
    ...listCorosyncVpns(lab).flatMap((network) => allNetworkSources(lab, network)),
  ])
}

/** The VPNs that carry corosync and no guests. A peer's download must not delay corosync's packets. */
export function listCorosyncVpns(lab: Lab): readonly string[] {
  const links = listCorosyncNetworks(lab)
  return Object.values(lab.networks)
    .filter(({ name, carrier, bridge }) => links.includes(name) && carrier !== 'physical' && bridge === null)
    .map(({ name }) => name)
}

function parsePorts({ tcp, udp }: Exclude<PeerDefinition['reach'][number], string>): PeerPorts | null {
  if (tcp === undefined && udp === undefined) return null
  return { tcp: (tcp ?? []).map(parsePortOrRange), udp: (udp ?? []).map(parsePortOrRange) }
}

export function listHostAddresses(host: Host): readonly string[] {
  return Object.values(host.addresses).flatMap(({ addresses }) => addresses.map(({ ip }) => ip))
}

/** The dnsmasq servers or, without them, the hosts' resolvers that are not on the internet. */
function findLabDnsServers(lab: Lab): readonly string[] {
  const dnsmasq = serviceDefinition<{ readonly network: string; readonly servers: object }>(lab, 'dnsmasq')
  if (dnsmasq === null) {
    const { servers = [] } = serviceDefinition<{ readonly servers?: readonly string[] }>(lab, 'resolver') ?? {}
    return servers.filter((ip) => isIpAddressOrCidr(ip) && isPrivateAddress(ip))
  }
  return selectHosts(lab, Object.keys(dnsmasq.servers)).flatMap((host) => {
    const addresses = host.addresses[dnsmasq.network]?.addresses ?? []
    return (addresses.find(({ family }) => family === 4) ?? addresses[0])?.ip ?? []
  })
}
