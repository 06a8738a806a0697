import { nodesIn, serviceOf, type Address, type Host, type Lab, type PerHost } from '../renderer.ts'
import { behindNat, byHost, endpointsOf, type VpnPeer } from '../shared/network/vpn.ts'
import { tincName } from './name.ts'
import type { TincService } from './schema.ts'

export type TincSettings = { readonly vpns: Readonly<Record<string, Vpn>> }

/** One VPN as one host sees it. */
export type Vpn = {
  readonly network: string
  readonly interface: string
  readonly bridge: string | null
  readonly mtu: number | null
  /** TCP and UDP, the same on every host. */
  readonly port: number
  /** The network that carries its packets. */
  readonly over: string
  /** Further variables of tinc.conf, by name. */
  readonly options: Readonly<Record<string, string>>
  readonly self: Peer
  /** All others, sorted by host. */
  readonly peers: readonly Peer[]
  /** Those that this host looks for, as tinc knows them; the rest look for this host. */
  readonly connectTo: readonly string[]
  /** It goes by the subnets of the hosts. Absent: it is a switch. */
  readonly mode?: 'router'
  /** Its files have only what the lab says. Absent where they have quorate's additions. */
  readonly own?: true
  /** Packets go round a line between two hosts that breaks. Absent where they do not. */
  readonly detours?: true
}

export type Peer = VpnPeer & {
  /** As tinc knows it. */
  readonly name: string
  /** More lines of its file in hosts/. Absent where there are none. */
  readonly lines?: readonly string[]
}

export type TincNetwork = TincService['networks'][string]

/** Per host, the VPNs it is in. */
export function settings(lab: Lab): PerHost<TincSettings> {
  const service = serviceOf<TincService>(lab, 'tinc')
  if (service === null) return {}
  const names = Object.keys(service.networks).toSorted()
  return byHost(
    lab,
    names.flatMap((name) => vpnOnEach(lab, service, name)),
  )
}

/** The nodes that are in a VPN; guests hang on its bridge instead. Sorted by name. */
export function nodesOf(lab: Lab, network: string): readonly Host[] {
  return nodesIn(lab, network)
}

/** One VPN as each of its nodes sees it. Whoever is a peer of many is held once. */
function vpnOnEach(lab: Lab, service: TincService, name: string): readonly Vpn[] {
  const asked = service.networks[name] as TincNetwork
  const network = lab.networks[name]
  const over = asked.over ?? service.over
  const detours = asked.detours === true && asked.additions !== false
  const peers = nodesOf(lab, name).map((node): Peer => {
    const addresses = node.addresses[name]?.addresses ?? []
    const { name: called = tincName(node.name), options: own = [] } = asked.nodes?.[node.name] ?? {}
    const lines = [...(asked.mode === 'router' && !own.some(isSubnet) ? addresses.map(subnetOf) : []), ...own]
    return {
      host: node.name,
      name: called,
      endpoints: own.some((line) => line.startsWith('Address ')) ? [] : endpointsOf(node, over),
      addresses,
      ...(isMadeThere(asked, node.name) ? { key: 'on-host' } : {}),
      ...(lines.length === 0 ? {} : { lines }),
    }
  })
  const hosts = peers.map(({ host }) => host)
  const behind = behindNat(peers)
  return peers.map((self) => ({
    network: name,
    interface: network?.interface ?? name,
    bridge: network?.bridge ?? null,
    mtu: network?.mtu ?? null,
    port: asked.port,
    over,
    // Back-off grows up to MaxTimeout; at tinc's default of 900 a node stays away for a quarter of an hour after a long outage.
    // A pair of hosts that holds a wrong key for each other (see lookedFor, and the goodbye in files.ts) is deaf until keys expire, after an hour by
    // default. It still happens where a third host joins two that have not met yet, so at the first deployment on bare hosts: seen twice in some sixty.
    // The price: a packet under way is lost at a renewal, which corosync bears where it pings often (docs/safety.md, "corosync over tinc").
    options: {
      ...(asked.additions === false ? {} : { MaxTimeout: '10', KeyExpire: '15' }),
      ...(detours ? forDetours : {}),
      ...texts(asked.options ?? {}),
    },
    self,
    peers: peers.filter((peer) => peer !== self),
    connectTo:
      asked.nodes?.[self.host]?.connect ??
      lookedFor(hosts, self.host, behind).flatMap((host) => peers.find((peer) => peer.host === host)?.name ?? []),
    ...(asked.mode === 'router' ? { mode: asked.mode } : {}),
    ...(asked.additions === false ? { own: true } : {}),
    ...(detours ? { detours: true } : {}),
  }))
}

/**
 * A broken line is noticed after PingInterval and PingTimeout (1.0.36, net.c): here after some 5 s, and
 * after minutes by tinc's default of 60 and 5. PingTimeout also limits the login, and cannot be longer than the interval. With a round trip of 0.1 s, 3 %
 * of the packets lost and a busy processor, 1 s kept 8 of 20 logins waiting for the next try, and 2 s none of 12.
 *
 * IndirectData has packets go where the sessions go. Without it they have a probe of their own, which rests while tinc measures the size of packets (up to
 * 30 s after a start) and while it waits for a key that it asked for over the dead line (net_packet.c): then the line swallows them for 15 to 33 s.
 * MaxTimeout: a host that restarts, and whose own connection is the broken one, is away until another one looks for it.
 */
const forDetours = { IndirectData: 'yes', MaxTimeout: '1', PingInterval: '2', PingTimeout: '2' }

/** The same as options of a VPN to which quorate adds nothing. */
export const detoursByHand = Object.entries({ Broadcast: 'mst', ...forDetours })
  .map((option) => option.join(': '))
  .join(', ')

function isSubnet(line: string): boolean {
  return line.startsWith('Subnet ')
}

/** Its own address, by itself. */
function subnetOf({ ip, family }: Address): string {
  return `Subnet = ${ip}/${family === 4 ? 32 : 128}`
}

function isMadeThere({ keys = {} }: TincNetwork, host: string): boolean {
  return keys === 'on-host' || Object.hasOwn(keys, host)
}

/**
 * Whom a host connects to, of all hosts of a VPN in their order: every pair is connected by one of the two, and everybody looks for somebody, so
 * that whoever comes back is in at once, by a detour where need be.
 *
 * Where both look for each other two connections come up at the same time and the older one is dropped; where there is a third host the way
 * flips between the two and the detour, and so do keys: every key that is sent is another one, and of two that went different ways the wrong one
 * may arrive last (1.0.36, protocol_key.c). Then the pair does not hear each other until keys expire. With three daemons on a busy machine,
 * measured: 3 of 12 restarts, and none of 52 where one of each pair looks. Two hosts have no detour: there it is both, or the one that looks
 * would sleep through the other's return for up to ten seconds.
 */
export function lookedFor(
  hosts: readonly string[],
  host: string,
  hidden: ReadonlySet<string> = new Set(),
): readonly string[] {
  if (hosts.length === 2) return hosts.filter((other) => other !== host && (hidden.has(host) || !hidden.has(other)))
  const own = hosts.indexOf(host)
  // Of those behind it the first, the third, ...; of those before it the second, the fourth, ...
  return hosts.filter((other, index) => {
    if (hidden.has(host) !== hidden.has(other)) return hidden.has(host)
    const behind = index - own
    return behind > 0 ? behind % 2 === 1 : behind < 0 && behind % 2 === 0
  })
}

function texts(options: Readonly<Record<string, string | number>>): Record<string, string> {
  return Object.fromEntries(Object.entries(options).map(([key, value]) => [key, String(value)]))
}
