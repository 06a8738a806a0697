/** What all carriers of networks between nodes share: who can reach whom, and when a node counts as being in the network. */
import {
  netId,
  nodesIn,
  type Flow,
  type Group,
  type Host,
  type Id,
  type Lab,
  type PerHost,
  type Probe,
  type Traffic,
  between,
} from '../../renderer.ts'
import { isPrivate } from './subnet.ts'

export type VpnPeer = {
  readonly host: string
  /** Where it is reached from outside the VPN. */
  readonly endpoints: readonly string[]
  /** Its addresses in the VPN. */
  readonly addresses: readonly { readonly ip: string; readonly prefix: number; readonly family: 4 | 6 }[]
  /** Its key pair is made on itself. Absent: it is a secret of the lab's. */
  readonly key?: 'on-host'
}

/** One VPN as one host sees it. */
export type AnyVpn = {
  readonly network: string
  readonly over: string
  readonly bridge?: string | null
  readonly self: VpnPeer
  readonly peers: readonly VpnPeer[]
}

export type Vpns<Vpn> = PerHost<{ readonly vpns: Readonly<Record<string, Vpn>> }>

/** In the order of the lab's hosts. */
export function byHost<Vpn extends AnyVpn>(lab: Lab, all: readonly Vpn[]): Vpns<Vpn> {
  const own = new Map<string, Record<string, Vpn>>()
  for (const vpn of all) own.set(vpn.self.host, { ...own.get(vpn.self.host), [vpn.network]: vpn })
  return Object.fromEntries(
    nodesIn(lab).flatMap(({ name }) => (own.has(name) ? [[name, { vpns: own.get(name)! }]] : [])),
  )
}

export function endpointsOf(node: Host, over: string): readonly string[] {
  return node.addresses[over]?.addresses.map(({ ip }) => ip) ?? []
}

/** Hosts with private addresses only where others have public ones: they stand behind a router that translates addresses. Nobody reaches them, so they connect. */
export function behindNat(peers: readonly Pick<VpnPeer, 'host' | 'endpoints'>[]): ReadonlySet<string> {
  const hidden = peers.filter(({ endpoints }) => endpoints.length > 0 && endpoints.every(isPrivate))
  return new Set(hidden.length === peers.length ? [] : hidden.map(({ host }) => host))
}

/** Nodes of a VPN that are hidden in the network that carries it. */
export function hiddenNodes(lab: Lab, name: string, over: string): readonly Host[] {
  const nodes = nodesIn(lab, name)
  const behind = behindNat(nodes.map((node) => ({ host: node.name, endpoints: endpointsOf(node, over) })))
  return nodes.filter((node) => behind.has(node.name))
}

/** The nodes of a VPN reach each other over the network that carries it. */
export function vpnFlow(lab: Lab, carrier: string, name: string, over: string, traffic: readonly Traffic[]): Flow {
  const flow = between(lab, `${carrier} ${name}`, nodesIn(lab, name), over, traffic)
  // Who is behind a router comes by that one's address, which the lab does not know.
  return hiddenNodes(lab, name, over).length === 0 ? flow : { ...flow, from: null }
}

/** Who is away while the host is not in the VPN: its member, and its place in the network. */
export function outOfVpn(carrier: string, network: string, host: string): readonly [Id, Id] {
  return [`${carrier}.${network}@${host}`, netId(network, host)]
}

/** A pool per VPN: one host may be away, or the others might be left with no way between them. `own`: what is asked besides whether its peers answer. */
export function vpnGroups<Vpn extends AnyVpn>(
  carrier: string,
  all: Vpns<Vpn>,
  own: (vpn: Vpn) => readonly Probe[],
): readonly Group[] {
  const networks = new Map<string, Group['members'][number][]>()
  const asked = new Map<string, Ping>()
  for (const [host, { vpns }] of Object.entries(all)) {
    for (const vpn of Object.values(vpns)) {
      const { network, over, bridge = null } = vpn
      const [id, net] = outOfVpn(carrier, network, host)
      const needs = [[netId(over, host)], ...(bridge === null ? [] : [[`bridge:${bridge}@${host}`]])]
      const members = networks.get(network) ?? []
      members.push({ id, host, votes: 1, needs, provides: [net], up: [...own(vpn), ...pings(vpn, asked)] })
      networks.set(network, members)
    }
  }
  return [...networks]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([network, members]) => ({
      id: `${carrier}.${network}`,
      kind: 'pool',
      minimum: members.length - 1,
      soakSeconds: 5,
      members,
      agree: [],
    }))
}

type Ping = Omit<Probe, 'title'>

/** `asked`: by peer and address, what all who ask for it have in common. There is a probe for every pair of hosts. */
function pings(vpn: AnyVpn, asked: Map<string, Ping>): readonly Probe[] {
  return vpn.peers.flatMap((peer) => {
    const ip = peer.addresses[0]?.ip
    if (ip === undefined) return []
    const ping = asked.get(`${peer.host} ${ip}`) ?? pingOf(peer.host, ip)
    asked.set(`${peer.host} ${ip}`, ping)
    return [{ title: `${vpn.self.host} reaches ${peer.host} (${ip}) through ${vpn.network}`, ...ping }]
  })
}

function pingOf(peer: string, ip: string): Ping {
  return {
    // Asks again until one is answered: over the internet a packet is lost now and then, and whenever keys expire.
    run: ['ping', '-c', '1', '-i', '0.5', '-w', '2', ip],
    exit: [0],
    // With tinc, two hosts that met while a third one joined may be deaf for each other until keys expire, after 15 s.
    withinSeconds: 30,
    peers: [peer],
    addressed: true,
  }
}
