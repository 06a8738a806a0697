/** The nftables statements for the peers' traffic on one node (nft(8)). */
import type { Host } from '../../renderer.ts'
import { buildNftOriginalPortMatches } from '../../shared/formats/nft-match.ts'
import { unique } from '../../shared/collections.ts'
import type { PeerGrant, PeerPorts, RemoteAccess } from './access.ts'
import { createAddressSet, listSubnets, mergeSpans, type AddressSet } from './address-set.ts'
import { nodeTunnelAddress, tunnelIpv6Subnet, type PeerTunnel } from './tunnel.ts'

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
export function buildAcceptRules({ tunnel, peers, dns }: RemoteAccess, node: string): readonly string[] {
  const rules = [
    ...buildGrantRules('DNS', [tunnel.subnet, tunnelIpv6Subnet], dns.addresses, buildPortVerdicts(dns)),
    ...peers.flatMap(({ name, addresses, grants }) =>
      grants.flatMap((grant) => {
        const verdicts = [...buildPortVerdicts(grant), 'meta l4proto { 1, 58 } goto permit']
        return buildGrantRules(name, addresses, findAddressesViaNode(tunnel, grant, node), verdicts)
      }),
    ),
  ]
  return unique(rules)
}

/** The addresses that a grant covers for a peer that is connected to `node`. */
export function findAddressesViaNode(tunnel: PeerTunnel, { addresses, nodes }: PeerGrant, node: string): AddressSet {
  return nodes.includes(node) ? mergeSpans([...addresses, ...createAddressSet([nodeTunnelAddress(tunnel)])]) : addresses
}

function buildGrantRules(
  comment: string,
  sources: readonly string[],
  destinations: AddressSet,
  verdicts: readonly string[],
): readonly string[] {
  return sources.flatMap((source) => {
    const [family, ip] = source.includes(':') ? [6, 'ip6'] : [4, 'ip']
    const subnets = listSubnets(destinations.filter((span) => span.family === family))
    if (subnets.length === 0) return []
    const addresses = `ct original ${ip} saddr ${source} ct original ${ip} daddr { ${subnets.join(', ')} }`
    return verdicts.map((verdict) => `${addresses} ${verdict} comment "${comment}"`)
  })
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
export function buildSourceNatRules(node: Host): readonly string[] {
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
