/** Derives the peers' interface on each node, and the nftables statements for their traffic (nft(8)). */
import { listNodes, type Attachment, type Host, type Lab, type PerHost } from '../../renderer.ts'
import { hasIpForwarding } from '../../shared/network/ip-forwarding.ts'
import { nodeInterfaceName } from '../../shared/network/attachments.ts'
import { subnetPrefixLength } from '../../shared/network/subnet.ts'
import { unique, unlessEmpty } from '../../shared/collections.ts'
import { buildNftOriginalPortMatches } from '../../shared/network/nftables.ts'
import { resolveRemoteAccess, type RemoteAccess, type PeerGrant, type PeerPorts } from './access.ts'
import {
  createAddressSet,
  hasOverlap,
  mergeSpans,
  subtractAddresses,
  listSubnets,
  type AddressSet,
} from './address-set.ts'
import { nodeTunnelAddress, toTunnelIpv6Address, tunnelIpv6Subnet, type PeerTunnel } from './tunnel.ts'

/** The peers' interface on one node. */
export type PeerInterfaceSettings = {
  readonly port: number
  readonly mtu: number
  readonly keys: PeerTunnel['keys']
  readonly subnets: readonly string[]
  /** With prefix length. */
  readonly addresses: readonly string[]
  readonly peers: readonly { readonly name: string; readonly publicKey: string; readonly allowed: readonly string[] }[]
  /** nftables statements. */
  readonly accepts: readonly string[]
  readonly sourceNat: readonly string[]
  /** The interfaces at which replies to the peers arrive. */
  readonly replyInterfaces: readonly string[]
  /** The interfaces that must not start to route other traffic. Empty if the lab makes the node a router. */
  readonly guardedIpv4: readonly string[]
  readonly guardedIpv6: readonly string[]
}

export function peerInterfaceSettingsByHost(lab: Lab): PerHost<PeerInterfaceSettings> {
  const access = resolveRemoteAccess(lab)
  if (access === null) return {}
  return Object.fromEntries(listNodes(lab).map((node) => [node.name, nodeSettings(lab, access, node)]))
}

function nodeSettings(lab: Lab, access: RemoteAccess, node: Host): PeerInterfaceSettings {
  const { tunnel, peers, dns } = access
  const reached = mergeSpans([dns, ...peers.flatMap(({ grants }) => grants)].flatMap(({ addresses }) => addresses))
  const hasIpv6 = reached.some(({ family }) => family === 6)
  const address = nodeTunnelAddress(tunnel)
  const ipv4 = `${address}/${subnetPrefixLength(tunnel.subnet)}`
  const interfaceNames = (attachments: readonly Attachment[]) =>
    unique(attachments.flatMap(({ network }) => nodeInterfaceName(lab, node, network) ?? []))
  const allInterfaces = interfaceNames(Object.values(node.addresses))
  return {
    port: tunnel.port,
    mtu: tunnel.mtu,
    keys: tunnel.keys,
    subnets: hasIpv6 ? [tunnel.subnet, tunnelIpv6Subnet] : [tunnel.subnet],
    addresses: hasIpv6 ? [ipv4, `${toTunnelIpv6Address(address)}/64`] : [ipv4],
    peers: peers.map(({ name, publicKey, addresses }) => ({ name, publicKey, allowed: addresses.map(toHostPrefix) })),
    accepts: buildAcceptRules(access, node.name),
    sourceNat: buildSourceNatRules(node),
    replyInterfaces: interfaceNames(findUsedAttachments(node, reached)),
    guardedIpv4: hasIpForwarding(lab, node, 4) ? [] : allInterfaces,
    guardedIpv6: hasIpForwarding(lab, node, 6) ? [] : allInterfaces,
  }
}

export function toHostPrefix(ip: string): string {
  return `${ip}/${ip.includes(':') ? 128 : 32}`
}

function findUsedAttachments(node: Host, reached: AddressSet): readonly Attachment[] {
  const attachments = Object.values(node.addresses)
  const onLink = ({ addresses }: Attachment) => createAddressSet(addresses.map(({ ip, prefix }) => `${ip}/${prefix}`))
  const isAnyRouted = subtractAddresses(reached, attachments.flatMap(onLink)).length > 0
  const uplinks = isAnyRouted ? listUplinks(node) : []
  return attachments.filter((each) => uplinks.includes(each) || onLink(each).some((span) => hasOverlap(reached, span)))
}

/** The attachments with a default route, or all if none has one. */
export function listUplinks({ addresses }: Host): readonly Attachment[] {
  const all = Object.values(addresses)
  return unlessEmpty(all.filter(({ gateways, byDhcp }) => gateways.length > 0 || byDhcp === true)) ?? all
}

/**
 * Services that trust a client because it has a node's address, which peers have after source NAT. A peer reaches them
 * only if its entry lists the port. The description of "reach" in schema.json names them.
 */
const nodeOnlyPorts = {
  // rpcbind, NFS, etcd, the quorum device, metrics (HAProxy, node, Ceph), Alertmanager's cluster, migration.
  tcp: [111, 2049, [2379, 2381], 5403, 8404, 9100, 9283, 9094, [60000, 60050]],
  // rpcbind, NFS, VXLAN, corosync, Alertmanager's cluster.
  udp: [111, 2049, 4789, 8472, [5405, 5412], 9094],
} as const

export const nodeOnlyPortMatches = buildPortMatches(nodeOnlyPorts)

/** The statements match the connection's first packet, so they apply to both directions and before any DNAT. */
function buildAcceptRules({ tunnel, peers, dns }: RemoteAccess, node: string): readonly string[] {
  const rules = new Set<string>()
  for (const match of buildAddressMatches([tunnel.subnet, tunnelIpv6Subnet], dns.addresses))
    for (const verdict of buildPortVerdicts(dns)) rules.add(`${match} ${verdict} comment "DNS"`)
  for (const { name, addresses, grants } of peers)
    for (const grant of grants) {
      const verdicts = [...buildPortVerdicts(grant), 'meta l4proto { 1, 58 } goto permit']
      for (const match of buildAddressMatches(addresses, findAddressesViaNode(tunnel, grant, node)))
        for (const verdict of verdicts) rules.add(`${match} ${verdict} comment "${name}"`)
    }
  return [...rules]
}

function buildAddressMatches(sources: readonly string[], destinations: AddressSet): readonly string[] {
  return sources.flatMap((source) => {
    const [family, ip] = source.includes(':') ? [6, 'ip6'] : [4, 'ip']
    const subnets = listSubnets(destinations.filter((span) => span.family === family)).join(', ')
    return subnets === '' ? [] : [`ct original ${ip} saddr ${source} ct original ${ip} daddr { ${subnets} }`]
  })
}

/** The addresses that a grant covers for a peer that is connected to `node`. */
export function findAddressesViaNode(tunnel: PeerTunnel, { addresses, nodes }: PeerGrant, node: string): AddressSet {
  return nodes.includes(node) ? mergeSpans([...addresses, ...createAddressSet([nodeTunnelAddress(tunnel)])]) : addresses
}

function buildPortVerdicts({ ports }: PeerGrant): readonly string[] {
  if (ports === null) return ['meta l4proto { tcp, udp } jump all_ports']
  return buildPortMatches(ports).map((match) => `${match} goto permit`)
}

function buildPortMatches(ports: PeerPorts): readonly string[] {
  return (['tcp', 'udp'] as const).flatMap((protocol) => buildNftOriginalPortMatches(protocol, ports[protocol]))
}

/**
 * Names the node's own address, because masquerading might choose a virtual IP, which can move. Source ports below 1024
 * are avoided, because NFS takes them as proof that the client is root.
 */
function buildSourceNatRules(node: Host): readonly string[] {
  const ownAddresses = Object.values(node.addresses).flatMap(({ addresses }) => addresses)
  const onLink = ownAddresses.flatMap(({ ip, prefix, family }) => {
    const [keyword, address] = family === 4 ? ['ip', ip] : ['ip6', `[${ip}]`]
    const match = `${keyword} daddr ${listSubnets(createAddressSet([`${ip}/${prefix}`])).join('')}`
    return [
      `${match} meta l4proto { tcp, udp } snat ${keyword} to ${address}:1024-65535`,
      `${match} snat ${keyword} to ${ip}`,
    ]
  })
  return [...onLink, 'meta l4proto { tcp, udp } masquerade to :1024-65535', 'masquerade']
}
