/** Code that all VPN services share: which nodes can reach each other, and when a node counts as connected. */
import {
  networkAttachmentId,
  listNodes,
  fullMeshFlow,
  type Flow,
  type Group,
  type Host,
  type Id,
  type Lab,
  type PerHost,
  type Probe,
  type Traffic,
  type RolloutTransition,
} from '../../renderer.ts'
import { serviceDefinition } from '../model/lab.ts'
import type { GroupMember } from '../model/group.ts'
import { isPrivateAddress } from './subnet.ts'
import { listIpsInNetwork } from './attachments.ts'

export type VpnPeer = {
  readonly host: string
  /** The addresses at which the peer is reached from outside the VPN. */
  readonly endpoints: readonly string[]
  /** The peer's addresses inside the VPN. */
  readonly addresses: readonly { readonly ip: string; readonly prefix: number; readonly family: 4 | 6 }[]
  /** Set if the key pair is generated on the host. If absent, the key pair is a lab secret. */
  readonly key?: 'on-host'
}

/** One VPN from the perspective of one host. */
export type VpnConfigForOneHost = {
  readonly network: string
  readonly over: string
  readonly bridge?: string | null
  readonly self: VpnPeer
  readonly peers: readonly VpnPeer[]
}

export type VpnSettingsByHost<Vpn> = PerHost<{ readonly vpns: Readonly<Record<string, Vpn>> }>

/** The result follows the lab's host order. */
export function groupVpnsByHost<T extends VpnConfigForOneHost>(lab: Lab, all: readonly T[]): VpnSettingsByHost<T> {
  const vpnsByHost = new Map<string, Record<string, T>>()
  for (const vpn of all) vpnsByHost.set(vpn.self.host, { ...vpnsByHost.get(vpn.self.host), [vpn.network]: vpn })
  const nodes = listNodes(lab).filter(({ name }) => vpnsByHost.has(name))
  return Object.fromEntries(nodes.map(({ name }) => [name, { vpns: vpnsByHost.get(name)! }]))
}

/**
 * Returns the hosts that have only private addresses while others have public ones. They are behind NAT and cannot be
 * reached, so they must open the connections.
 */
export function findHostsBehindNat(peers: readonly Pick<VpnPeer, 'host' | 'endpoints'>[]): ReadonlySet<string> {
  const privateOnly = peers.filter(({ endpoints }) => endpoints.length > 0 && endpoints.every(isPrivateAddress))
  return new Set(privateOnly.length === peers.length ? [] : privateOnly.map(({ host }) => host))
}

/** Returns the nodes of a VPN that are behind NAT in the underlying network. */
export function vpnNodesBehindNat(lab: Lab, name: string, over: string): readonly Host[] {
  const nodes = listNodes(lab, name)
  const hosts = findHostsBehindNat(nodes.map((node) => ({ host: node.name, endpoints: listIpsInNetwork(node, over) })))
  return nodes.filter((node) => hosts.has(node.name))
}

/** Creates the flow that lets the nodes of a VPN connect to each other over the underlying network. */
export function buildVpnPeerFirewallFlow(
  lab: Lab,
  carrier: string,
  name: string,
  over: string,
  traffic: readonly Traffic[],
): Flow {
  const flow = fullMeshFlow(lab, `${carrier} ${name}`, listNodes(lab, name), over, traffic)
  // A node behind NAT connects from its router's address, which the lab does not know.
  return vpnNodesBehindNat(lab, name, over).length === 0 ? flow : { ...flow, from: null }
}

/**
 * Returns the IDs that are down while the host is disconnected from the VPN: its group member and its network
 * attachment.
 */
export function idsDownDuringVpnDisconnect(carrier: string, network: string, host: string): readonly [Id, Id] {
  return [`${carrier}.${network}@${host}`, networkAttachmentId(network, host)]
}

/**
 * Returns one availability group (a pool) per VPN. Only one host may be down at a time, because the remaining hosts
 * might otherwise have no route between them. `serviceProbes` returns the probes to run besides pinging the peers.
 */
export function buildVpnAvailabilityGroups<Vpn extends VpnConfigForOneHost>(
  carrier: string,
  all: VpnSettingsByHost<Vpn>,
  serviceProbes: (vpn: Vpn) => readonly Probe[],
): readonly Group[] {
  const networks = new Map<string, GroupMember[]>()
  const pingCache = new Map<string, PingProbe>()
  for (const [host, { vpns }] of Object.entries(all)) {
    for (const vpn of Object.values(vpns)) {
      const { network, over, bridge = null } = vpn
      const [id, net] = idsDownDuringVpnDisconnect(carrier, network, host)
      const needs = [[networkAttachmentId(over, host)], ...(bridge === null ? [] : [[`bridge:${bridge}@${host}`]])]
      const up = [...serviceProbes(vpn), ...peerPingProbes(vpn, pingCache)]
      const members = networks.get(network) ?? []
      members.push({ id, host, votes: 1, needs, provides: [net], up })
      networks.set(network, members)
    }
  }
  return [...networks.keys()].toSorted().map((network) => {
    const members = networks.get(network)!
    return {
      id: `${carrier}.${network}`,
      kind: 'pool',
      minimum: members.length - 1,
      soakSeconds: 5,
      members,
      agree: [],
    }
  })
}

type PingProbe = Omit<Probe, 'title'>

/** There is a probe for every pair of hosts, so `pingCache` shares the common fields, keyed by peer and address. */
function peerPingProbes(vpn: VpnConfigForOneHost, pingCache: Map<string, PingProbe>): readonly Probe[] {
  return vpn.peers.flatMap((peer) => {
    const ip = peer.addresses[0]?.ip
    if (ip === undefined) return []
    const ping = pingCache.get(`${peer.host} ${ip}`) ?? createPingProbe(peer.host, ip)
    pingCache.set(`${peer.host} ${ip}`, ping)
    return [{ title: `${vpn.self.host} reaches ${peer.host} (${ip}) through ${vpn.network}`, ...ping }]
  })
}

function createPingProbe(peer: string, ip: string): PingProbe {
  return {
    // Retries until one ping is answered, because packets are lost occasionally on the internet and whenever keys
    // expire.
    run: ['ping', '-c', '1', '-i', '0.5', '-w', '2', ip],
    exit: [0],
    // With tinc, two hosts that connected while a third was joining may be unable to communicate until their keys
    // expire, after 15 s.
    withinSeconds: 30,
    peers: [peer],
    addressed: true,
  }
}

/**
 * Refuses to move a VPN off its bridge. A node's VPN address is on the bridge or, if there is no bridge, on the VPN
 * interface. The bridge and the interface belong to two services, which change in separate steps. Between those steps,
 * no node would be reachable through the VPN.
 */
export function refuseVpnBridgeChange(network: string, bridge: string): RolloutTransition {
  return {
    kind: 'refuse',
    why: `the VPN "${network}" is moved off its bridge ${bridge}, so each node would be unreachable through the VPN between the step that changes its interfaces and the step that changes its VPN`,
    manual: `Keep "bridge: ${bridge}". If the bridge has to change, remove the network "${network}" from the lab and run quorate deploy --apply, then add it again with the new settings. If the VPN must stay up, first add a second network with its own addresses, and remove "${network}" once nothing uses it.`,
  }
}

/** The interface on every node at which people's devices connect by WireGuard. */
export const peerInterfaceName = 'wg-peers'

/** Whether the nodes have that interface. */
export function hasWireguardPeers(lab: Lab): boolean {
  return Object.keys(serviceDefinition<{ readonly peers?: object }>(lab, 'wireguard')?.peers ?? {}).length > 0
}
