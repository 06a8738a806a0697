/** Converts a node's interfaces into network attachments. */
import type {
  ImportFact,
  ImportRemark,
  RunningHost,
  HostFileLocation,
  PerHost,
  ImportConflict,
} from '../../../../renderers/renderer.ts'
import { hasHostPrefix, isLoopbackOrDummyName } from '../../../../renderers/shared/network/node-links.ts'
import {
  isIpInSubnet,
  parseIpAddress,
  subnetOfInterfaceAddress,
  unassignableIpReason,
  parseCidrAddress,
  ipFamily,
} from '../../../../renderers/shared/network/subnet.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { SshRoute } from '../../bundle/rendering.ts'

/** What was found on all hosts, and the lists for what a lab cannot express. */
export interface FactsContext {
  readonly facts: readonly ImportFact[]
  /** The SSH routes by which the hosts were reached. */
  readonly routes: PerHost<SshRoute>
  readonly remarks: ImportRemark[]
  readonly disagreements: ImportConflict[]
}

/** A node's interface and the network that it connects to. */
export interface NodeAttachment {
  readonly host: string
  /** For a physical port, this is the name of the interface until the networks are named. */
  readonly network: string
  readonly carrier: string
  /** The VPN's interface, or null if the network is not a VPN. */
  readonly interface: string | null
  readonly bridge: string | null
  /** The physical interface, or null in a VPN. A bridge without a port uses its own name as the port. */
  readonly port: string | null
  /** In CIDR notation. */
  readonly addresses: readonly string[]
  readonly gateways: readonly string[]
  readonly mtu: number | null
  readonly at: HostFileLocation
  readonly byDhcp?: true | undefined
  /** Set if quorate connected to the host through one of this attachment's addresses. */
  readonly isReached?: true
  /** Set if the network was recognized as the nodes' LAN. */
  readonly isOnLan?: true
}

export type NodeAttachments = readonly NodeAttachment[]
type Link = Extract<ImportFact, { kind: 'link' }>
type Vpn = Extract<ImportFact, { kind: 'carried' }>

export function importNodeAttachments(context: FactsContext, host: RunningHost): NodeAttachments {
  const { remarks } = context
  const facts = context.facts.filter(({ at }) => at.host === host.name)
  const links = facts.filter((fact) => fact.kind === 'link')
  const vpns = facts.filter((fact) => fact.kind === 'carried').map((vpn) => createVpnAttachment(vpn, links))
  const taken = new Set(vpns.flatMap((vpn) => [vpn.interface, vpn.bridge]))
  // lo comes last, and only if it has a routed address.
  const rest = links
    .filter((link) => !taken.has(link.interface))
    .map((link) => addRoutedAddresses(addDhcpAddresses(link, host), host))
    .filter((link) => link.interface !== 'lo' || hasAddress(link))
    .toSorted((a, b) => Number(a.interface === 'lo') - Number(b.interface === 'lo'))
  const physical = importLinks(context, host, rest).map((each) => dropUnusableAddresses(each, remarks))
  const inVpns = vpns.map((each) => dropUnusableAddresses(each, remarks))
  for (const { network, at } of inVpns.filter((each) => !hasAddress(each)))
    remarks.push({ at, message: `${host.name} was not added to "${network}", because it has no static address there` })
  return [...keepFirstGateways(physical.filter(hasAddress)), ...inVpns.filter(hasAddress)]
}

/** If the VPN's tap device is in a bridge, the addresses are on the bridge. */
function createVpnAttachment(vpn: Vpn, links: readonly Link[]): NodeAttachment {
  const { network, carrier, interface: name, at } = vpn
  // On some hosts it is the bridge's configuration, not the VPN's, that adds the VPN interface to the bridge.
  const bridge = vpn.bridge ?? links.find(({ ports }) => ports?.includes(name))?.interface ?? null
  const own = links.filter((link) => link.interface === (bridge ?? name))
  const addresses = unique([...own, vpn].flatMap((each) => each.addresses))
  const gateways = own.flatMap((link) => link.gateways)
  const mtu = vpn.mtu ?? own.find((link) => link.mtu !== null)?.mtu ?? null
  return { host: at.host, network, carrier, interface: name, bridge, port: null, addresses, gateways, mtu, at }
}

function createPhysicalAttachment(link: Link): NodeAttachment {
  const { interface: name, ports, addresses, gateways, mtu, at, byDhcp } = link
  const device = { interface: null, bridge: ports === null ? null : name, port: ports?.[0] ?? name }
  return { host: at.host, network: name, carrier: 'physical', ...device, addresses, gateways, mtu, at, byDhcp }
}

/** Addresses from DHCP appear in no file, so they are taken from the kernel. */
function addDhcpAddresses(link: Link, host: RunningHost): Link {
  if (link.byDhcp === undefined) return link
  const staticIps = new Set(link.addresses.map(stripPrefix))
  const leased = listLiveAddresses(link, host).filter(
    (each) => !each.includes(':') && !staticIps.has(stripPrefix(each)),
  )
  return { ...link, addresses: [...leased, ...link.addresses] }
}

/** A routing daemon such as FRR may set the addresses itself. */
function addRoutedAddresses(link: Link, host: RunningHost): Link {
  if (!isLoopbackOrDummyName(link.interface)) return link
  const isRouted = (text: string) =>
    parseCidrAddress(text).some((address) => hasHostPrefix(address) && unassignableIpReason(address) === null)
  const written = link.interface === 'lo' ? link.addresses.filter(isRouted) : link.addresses
  return { ...link, addresses: written.length > 0 ? written : listLiveAddresses(link, host).filter(isRouted) }
}

function listLiveAddresses(link: Link, { standing = [] }: RunningHost): readonly string[] {
  return standing.filter((each) => each.interface === link.interface).map(({ address }) => address)
}

/**
 * Also imports the address at which quorate reached the host, even if no file mentions it. If the host has attachments
 * but does not own that address, another machine forwards the address and nothing is added.
 */
function importLinks(context: FactsContext, host: RunningHost, links: readonly Link[]): NodeAttachments {
  const attachments = links.filter(hasAddress).map(createPhysicalAttachment)
  const reached = connectedAddress(context, host)
  const hasReachedIp = ({ addresses }: NodeAttachment) => addresses.some((each) => stripPrefix(each) === reached)
  if (attachments.some(hasReachedIp))
    return attachments.map((each) => (hasReachedIp(each) ? { ...each, isReached: true } : each))
  const found = host.standing?.find(({ address, interface: name }) =>
    reached === null ? name !== 'lo' && !address.includes(':') : stripPrefix(address) === reached,
  )
  const owner = attachments.find((each) => found !== undefined && listIps(each).includes(stripPrefix(found.address)))
  // For a host that was given by a DNS name, a gateway says more about its main network than its first address does.
  if (owner !== undefined && attachments.some(({ gateways }) => gateways.length > 0)) return attachments
  if (owner !== undefined) return attachments.map((each) => (each === owner ? { ...each, isReached: true } : each))
  const leased = links.find(({ byDhcp, gateways }) => byDhcp === true && gateways.length === 0)
  if (found === undefined && leased === undefined && attachments.length > 0) return attachments
  const address = found?.address ?? (reached === null ? null : `${reached}/${reached.includes(':') ? 128 : 32}`)
  if (address === null) return attachments
  // Guess the interface only if the kernel did not report it.
  const link = found === undefined ? (leased ?? links[0]) : links.find((each) => each.interface === found.interface)
  const at = link?.at ?? { host: host.name, path: '/etc/network/interfaces', line: 0 }
  const name = found?.interface ?? link?.interface ?? 'eth0'
  const what = `${host.name} was reached at ${stripPrefix(address)}, but no configuration file defines that address`
  if (found === undefined)
    context.remarks.push({ at, message: `${what}, so it was imported on ${name} without its real prefix length` })
  const index = attachments.findIndex(({ bridge, port }) => (bridge ?? port) === name)
  const emptyLink: Link = { kind: 'link', interface: name, ports: null, addresses: [], gateways: [], mtu: null, at }
  const attachment = attachments[index] ?? createPhysicalAttachment(link ?? emptyLink)
  const added: NodeAttachment = { ...attachment, addresses: [...attachment.addresses, address], isReached: true }
  return index < 0 ? [...attachments, added] : attachments.with(index, added)
}

/** Null if the host was given by a DNS name. */
export function connectedAddress({ routes }: FactsContext, { name }: RunningHost): string | null {
  return parseIpAddress(routes[name]?.addresses[0] ?? '')?.ip ?? null
}

/** Drops addresses that are not valid for a host, and gateways that the host cannot reach. */
function dropUnusableAddresses(attachment: NodeAttachment, remarks: ImportRemark[]): NodeAttachment {
  const drop = (what: string, why: string) =>
    remarks.push({ at: attachment.at, message: `${what} was not imported, because it ${why}` })
  const addresses = attachment.addresses.filter((text) => {
    const [address] = parseCidrAddress(text)
    // Every interface has a link-local address, so skip it silently.
    if (address !== undefined && isIpInSubnet(address.ip, 'fe80::/10')) return false
    const reason = address === undefined ? 'is not a valid IP address' : unassignableIpReason(address)
    if (reason !== null) drop(text, reason)
    return reason === null
  })
  const gateways: string[] = []
  for (const text of attachment.gateways) {
    const reason = unusableGatewayReason(text, addresses, attachment.port ?? attachment.interface)
    if (reason === null) gateways.push(parseIpAddress(text)!.ip)
    else drop(`the gateway ${text}`, reason)
  }
  return { ...attachment, addresses, gateways }
}

function unusableGatewayReason(text: string, addresses: readonly string[], link: string | null): string | null {
  const hop = parseIpAddress(text)
  if (hop === null) return 'is not a valid IP address'
  const own = addresses.flatMap(parseCidrAddress).filter(({ family }) => family === hop.family)
  if (own.length === 0) return `needs an IPv${hop.family} address on ${link}, and the lab has none there`
  if (own.some(({ ip }) => ip === hop.ip)) return "is the host's own address"
  const subnets = [...own.map(subnetOfInterfaceAddress), 'fe80::/10']
  const isOnLink = own.some(hasHostPrefix) || subnets.some((subnet) => isIpInSubnet(hop.ip, subnet))
  return isOnLink ? null : `is outside the subnets of ${link}`
}

/** Keeps only the first gateway of each address family. Any further one applies only to its own interface. */
function keepFirstGateways(attachments: NodeAttachments): NodeAttachments {
  const families = new Set<number>()
  const isFirst = (ip: string) => {
    const isSeen = families.has(ipFamily(ip))
    families.add(ipFamily(ip))
    return !isSeen
  }
  return attachments.map((each) => ({ ...each, gateways: each.gateways.filter(isFirst) }))
}

/** An attachment, an interface or a guest's NIC. */
type Addressed = Pick<NodeAttachment, 'addresses'>

function hasAddress({ addresses }: Addressed): boolean {
  return addresses.length > 0
}

export function listIps({ addresses }: Addressed): readonly string[] {
  return addresses.flatMap(parseCidrAddress).map(({ ip }) => ip)
}

export function subnetsOf(holders: readonly Addressed[]): readonly string[] {
  const addresses = holders.flatMap((holder) => holder.addresses).flatMap(parseCidrAddress)
  return unique(addresses.map(subnetOfInterfaceAddress)).toSorted()
}

function stripPrefix(address: string): string {
  return address.split('/')[0] ?? ''
}
