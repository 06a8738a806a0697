/** Derives a rehearsal's topology from the lab: its machines and how they are connected. Pure. */
import {
  networkAttachmentId,
  type InterfaceAddress,
  type Attachment,
  type Host,
  type Lab,
  type LinkQuality,
} from '../../../../renderers/renderer.ts'
import {
  nextFreeIpInSubnet,
  isIpInSubnet,
  subnetsOverlap,
  subnetOfInterfaceAddress,
} from '../../../../renderers/shared/network/subnet.ts'
import { sortedEntries, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import { failed } from '../../failure.ts'
import { listInheritedGateways, nodeBridgeName } from '../../../../renderers/shared/network/attachments.ts'
import { buildSshRoute, isPlaceholderAddress } from '../../bundle/ssh-route.ts'

export interface TwinTopology {
  /** Sorted by name. */
  readonly nodes: readonly TwinNode[]
  readonly guests: readonly TwinGuest[]
  /** Guests that the real pct creates and connects. Absent without a node image. */
  readonly containers?: readonly { readonly name: string; readonly node: string; readonly vmid: number }[]
  /**
   * The layer 2 segments that simulate the internet and the providers' networks. Their gateways are addresses in the WAN
   * namespace, with prefix length.
   */
  readonly segments: readonly { readonly gateways: readonly string[] }[]
  /** The network connection of the deployer. All addresses have a prefix length. */
  readonly deployerUplink: { readonly addresses: readonly string[]; readonly gateways: readonly string[] }
  /** A simulated internet address, used to test outbound connectivity from guest networks. */
  readonly internetAddress: string
  /** Test clients that use the lab's services, one per guest network. */
  readonly testClients: readonly TwinClient[]
  /**
   * For each node's connection to a network, such as "net:cluster@pve1", the address to ping and the nodes that ping
   * it.
   */
  readonly attachments: readonly NodeNetworkPingTarget[]
}

export interface TwinNode {
  readonly name: string
  readonly nics: readonly TwinNodeNic[]
}

/** A node's physical port, connected to a segment. */
export interface TwinNodeNic {
  readonly port: string
  readonly network: string
  /** Index into `segments`. */
  readonly segment: number
  readonly bridge: string | null
  readonly addresses: readonly InterfaceAddress[]
  readonly gateways: readonly string[]
  readonly mtu: number | null
  /** The link's latency and packet loss. Null if the lab does not specify them. */
  readonly linkQuality: LinkQuality | null
}

export interface TwinGuest {
  readonly name: string
  readonly node: string
  readonly ports: readonly TwinGuestNic[]
}

export interface TwinGuestNic {
  /** The interface name inside the guest, such as "eth0". */
  readonly port: string
  /** The other end of the veth pair, on the node. It is named as in Proxmox VE and has at most 15 bytes. */
  readonly peer: string
  readonly bridge: string
  /**
   * Set if the node has no bridge with an address in this network, or if the guest's address is unknown. The rehearsal
   * then creates `bridge`, and routes between the guest and this address of the node. VLAN tags are not simulated.
   */
  readonly routedFrom?: string
  readonly addresses: readonly InterfaceAddress[]
  /** The guest's own gateways, or else those of its network. */
  readonly gateways: readonly string[]
  readonly mtu: number | null
}

export interface TwinClient {
  readonly network: string
  readonly node: string
  /**
   * Other nodes with the same bridge. If the client's node fails, the client moves to the first of these nodes that is
   * running.
   */
  readonly fallbackNodes: readonly string[]
  readonly bridge: string
  /** With prefix length. */
  readonly address: string
  readonly gateways: readonly string[]
  readonly mtu: number | null
}

export interface NodeNetworkPingTarget {
  readonly id: string
  readonly network: string
  readonly node: string
  readonly address: string
  /** The nodes that send the pings. If empty, the pings come from the deployer's network namespace. */
  readonly from: readonly string[]
}

/**
 * How many neighbours ping a node's VPN address. Two covers a three-node cluster fully, and is enough to locate an
 * outage in larger ones.
 */
const pingingNeighbours = 2

/** The address ranges reserved for benchmarking (RFC 2544 for IPv4, RFC 5180 for IPv6). */
const reservedSubnets = ['198.18.0.0/15', '2001:2::/48'] as const

/**
 * `labs` are the revisions before and after the change. Hosts that are in only one of them are included, and the last
 * revision decides where a host is placed.
 */
export function buildRehearsalNetworkTopology(labs: readonly Lab[]): TwinTopology {
  const hosts: Record<string, { lab: Lab; host: Host }> = {}
  for (const lab of labs) for (const host of Object.values(lab.hosts)) hosts[host.name] = { lab, host }
  const nodes: TwinNode[] = []
  const guests: TwinGuest[] = []
  const segments: SegmentDraft[] = []
  for (const [name, { lab, host }] of sortedEntries(hosts)) {
    if (host.guest !== null) guests.push({ name, node: host.guest.node, ports: connectGuest(lab, host, host.guest) })
    if (host.kind !== 'node') continue
    const nics = Object.values(host.addresses).map((attachment) => connectNodePort(labs, host, attachment, segments))
    nodes.push({ name, nics: nics.filter((nic) => nic !== null) })
  }
  rejectReservedSubnets(segments.flatMap(({ subnets }) => [...subnets]))
  return {
    nodes,
    guests,
    segments: segments.map(({ gateways }) => ({ gateways: [...gateways] })),
    deployerUplink: { addresses: ['198.18.0.2/30', '2001:2::2/64'], gateways: ['198.18.0.1/30', '2001:2::1/64'] },
    internetAddress: '198.18.255.1',
    testClients: placeTestClients(labs),
    attachments: attachmentPingTargets(labs.at(-1) as Lab),
  }
}

function rejectReservedSubnets(inUse: readonly string[]): void {
  const conflict = inUse.find((subnet) => reservedSubnets.some((reserved) => subnetsOverlap(subnet, reserved)))
  if (conflict === undefined) return
  throw failed('rehearsal-unsupported', 'rehearse', {
    what: `the lab uses ${conflict}, but rehearsals reserve ${reservedSubnets.join(' and ')}`,
    now: 'no real host was touched, and nothing was built',
    next: 'this lab cannot be rehearsed while it uses these addresses, which are reserved for benchmarking network devices (RFC 2544, RFC 5180) and are not routed on the internet',
  })
}

interface SegmentDraft {
  readonly network: string
  readonly subnets: Set<string>
  readonly gateways: Set<string>
}

/** Ports in the same subnet of the same network share a segment. A rented server gets its own segment. */
function connectNodePort(
  labs: readonly Lab[],
  { name }: Host,
  { network, port }: Attachment,
  segments: SegmentDraft[],
): TwinNodeNic | null {
  // A port that has the same name as the bridge means that the bridge has no physical port.
  if (port === null || labs.some((lab) => lab.networks[network]?.bridge === port)) return null
  const attachments = labs.flatMap((lab) => lab.hosts[name]?.addresses[network] ?? [])
  const subnets = attachments.flatMap(({ addresses }) => addresses.map(subnetOfInterfaceAddress))
  const found = segments.find((draft) => draft.network === network && subnets.some((own) => draft.subnets.has(own)))
  const segment = found ?? { network, subnets: new Set(), gateways: new Set() }
  if (found === undefined) segments.push(segment)
  for (const subnet of subnets) segment.subnets.add(subnet)
  for (const gateway of attachments.flatMap(({ gateways }) => gateways)) {
    const subnet = subnets.find((candidate) => isIpInSubnet(gateway, candidate))
    if (subnet !== undefined) segment.gateways.add(`${gateway}/${subnet.split('/')[1] ?? ''}`)
  }
  const first = attachments[0]
  const settings = labs.flatMap((lab) => lab.networks[network] ?? []).at(-1)
  return {
    port,
    network,
    segment: segments.indexOf(segment),
    bridge: settings === undefined ? null : nodeBridgeName(settings, port),
    addresses: first?.addresses ?? [],
    gateways: first?.gateways ?? [],
    mtu: settings?.mtu ?? null,
    linkQuality: attachments.at(-1)?.line ?? null,
  }
}

function connectGuest(lab: Lab, host: Host, guest: NonNullable<Host['guest']>): readonly TwinGuestNic[] {
  const node = lab.hosts[guest.node]
  const attachments = Object.values(host.addresses).filter(
    ({ network }) => (lab.networks[network]?.bridge ?? null) !== null,
  )
  const placeholders = buildSshRoute(lab, host).addresses.filter(isPlaceholderAddress)
  return attachments.map((attachment, index): TwinGuestNic => {
    const { network: networkName, addresses, gateways } = attachment
    const network = lab.networks[networkName]!
    const nic = { port: `eth${index}`, peer: `veth${guest.vmid}i${index}`, mtu: network.mtu }
    const shared = addresses.length === 0 ? undefined : node?.addresses[networkName]
    const bridge = shared === undefined ? null : nodeBridgeName(network, shared.port)
    if (bridge !== null)
      return { ...nic, bridge, addresses, gateways: unlessEmpty(gateways) ?? listInheritedGateways(lab, attachment) }
    const nodeAddresses = (shared ?? node?.addresses[lab.management.network])?.addresses ?? []
    const routedFrom = nodeAddresses.find(({ family }) => family === 4)?.ip ?? ''
    const substitutes = index === 0 ? placeholders.map((ip) => ({ ip, prefix: 32, family: 4 as const })) : []
    const segment = `guests${Object.keys(lab.networks).indexOf(networkName)}`
    return { ...nic, bridge: segment, routedFrom, addresses: [...addresses, ...substitutes], gateways: [] }
  })
}

/** Places each test client on the last node without guests if possible, so that its requests cross the VPN. */
function placeTestClients(labs: readonly Lab[]): readonly TwinClient[] {
  const lab = labs.at(-1) as Lab
  const hosts = Object.values(lab.hosts)
  const inUse = new Set(labs.flatMap(listUsedAddresses))
  const nodesWithGuests = new Set(hosts.map(({ guest }) => guest?.node))
  const clients: TwinClient[] = []
  for (const { name: network, subnets, bridge, carrier, router, mtu } of Object.values(lab.networks)) {
    const subnet = subnets.find((candidate) => !candidate.includes(':'))
    if (bridge === null || carrier === 'physical' || subnet === undefined) continue
    const attached = hosts.filter(({ kind, addresses }) => kind === 'node' && addresses[network] !== undefined)
    const nodes = attached.map(({ name }) => name)
    const node = nodes.findLast((name) => !nodesWithGuests.has(name)) ?? nodes.at(-1)
    const free = nextFreeIpInSubnet(subnet, inUse)
    if (node === undefined || free === null) continue
    const fallbackNodes = nodes.filter((name) => name !== node)
    const address = `${free}/${subnet.split('/')[1] ?? ''}`
    const gateways = router.filter((ip) => !ip.includes(':'))
    clients.push({ network, node, fallbackNodes, bridge, address, gateways, mtu })
  }
  return clients
}

function listUsedAddresses({ hosts, networks }: Lab): readonly string[] {
  const attachments = Object.values(hosts).flatMap((host) => Object.values(host.addresses))
  const shared = Object.values(networks).flatMap(({ router, virtual = {} }) => [router, ...Object.values(virtual)])
  return [...attachments.flatMap(({ addresses }) => addresses.map(({ ip }) => ip)), ...shared.flat()]
}

function attachmentPingTargets(lab: Lab): readonly NodeNetworkPingTarget[] {
  const nodes = Object.values(lab.hosts).filter(({ kind }) => kind === 'node')
  const targets: NodeNetworkPingTarget[] = []
  for (const { name: network } of Object.values(lab.networks)) {
    const attached = nodes.filter(({ addresses }) => addresses[network]?.addresses[0] !== undefined)
    const isPublic = network === lab.management.network
    if (!isPublic && attached.length < 2) continue
    for (const [index, { name: node, addresses }] of attached.entries()) {
      const address = addresses[network]!.addresses[0]!.ip
      const neighbours = [...attached.slice(index + 1), ...attached.slice(0, index)].slice(0, pingingNeighbours)
      const from = isPublic ? [] : neighbours.map(({ name }) => name)
      targets.push({ id: networkAttachmentId(network, node), network, node, address, from })
    }
  }
  return targets
}
