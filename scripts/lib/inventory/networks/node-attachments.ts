/** Converts a node's interfaces into network attachments. */
import type {
  VpnImportFact,
  ImportFact,
  InterfaceImportFact,
  ImportRemark,
  RunningHost,
  HostFileLocation,
} from '../../../../renderers/renderer.ts'
import { hasHostPrefix, isLoopbackOrDummyName } from '../../../../renderers/shared/network/node-links.ts'
import {
  isIpInSubnet,
  parseIpAddress,
  subnetOfInterfaceAddress,
  unassignableIpReason,
  parseCidrAddress,
} from '../../../../renderers/shared/network/subnet.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import {
  createPhysicalNetworkAttachment,
  type ImportedNetworkAttachment,
  type PhysicalNetworkAttachment,
} from './attachment.ts'
import { addSshAddressToAttachments } from './connected-address.ts'

export interface NodeNetworkAttachments {
  readonly physical: readonly PhysicalNetworkAttachment[]
  /** Attachments to VPN networks. */
  readonly vpnAttachments: readonly ImportedNetworkAttachment[]
}

/**
 * `reached` is the address at which quorate connected to the node; null if only a DNS name is known. Anything that a
 * lab cannot express is reported in `remarks`.
 */
export function importNodeNetworkAttachments(
  host: RunningHost,
  facts: readonly ImportFact[],
  reached: string | null,
  remarks: ImportRemark[],
): NodeNetworkAttachments {
  const hostFacts = facts.filter(({ at }) => at.host === host.name)
  const links = hostFacts.filter((fact) => fact.kind === 'link')
  // On some hosts it is the bridge's configuration, not the VPN's, that adds the VPN interface to the bridge.
  const findBridge = (name: string) => links.find(({ ports }) => ports?.includes(name))?.interface ?? null
  const carried = hostFacts
    .filter((fact) => fact.kind === 'carried')
    .map((fact) => ({ ...fact, bridge: fact.bridge ?? findBridge(fact.interface) }))
  const taken = new Set(carried.flatMap((fact) => [fact.interface, fact.bridge ?? fact.interface]))
  const rest = addRoutedAddresses(
    links.filter((link) => !taken.has(link.interface)).map((link) => addDhcpAddresses(link, host)),
    host,
  )
  const addressed = rest
    .filter(({ addresses }) => addresses.length > 0)
    .map((link) => createPhysicalNetworkAttachment(host.name, link))
  const attachments = addSshAddressToAttachments(host, rest, addressed, reached, remarks)
  const physical = keepFirstGateways(
    attachments
      .map((attachment) => dropUnusableAddresses(attachment, remarks))
      .filter(({ addresses }) => addresses.length > 0),
  )
  const inVpns = carried.map((fact) => dropUnusableAddresses(carriedAttachment(host.name, fact, links), remarks))
  for (const { addresses, network, at } of inVpns)
    if (addresses.length === 0)
      remarks.push({
        at,
        message: `${host.name} was not added to "${network}", because it has no static address there`,
      })
  return { physical, vpnAttachments: inVpns.filter(({ addresses }) => addresses.length > 0) }
}

/** A routing daemon such as FRR may set the addresses itself. lo comes last, and only if it has a routed address. */
function addRoutedAddresses<T extends InterfaceImportFact>(
  links: readonly T[],
  { standing = [] }: RunningHost,
): readonly T[] {
  const isRouted = (text: string) =>
    parseCidrAddress(text).some((address) => hasHostPrefix(address) && unassignableIpReason(address) === null)
  return links
    .map((link) => {
      if (!isLoopbackOrDummyName(link.interface)) return link
      const written = link.interface === 'lo' ? link.addresses.filter(isRouted) : link.addresses
      const live = standing.filter((each) => each.interface === link.interface).map(({ address }) => address)
      return { ...link, addresses: written.length > 0 ? written : live.filter(isRouted) }
    })
    .filter((link) => link.interface !== 'lo' || link.addresses.length > 0)
    .toSorted((a, b) => Number(a.interface === 'lo') - Number(b.interface === 'lo'))
}

/** Addresses from DHCP appear in no file, so they are taken from the kernel. */
function addDhcpAddresses<T extends InterfaceImportFact>(link: T, { standing = [] }: RunningHost): T {
  const stripPrefix = (address: string) => address.split('/')[0]
  const staticIps = new Set(link.addresses.map(stripPrefix))
  const leased = standing.filter(
    ({ interface: name, address }) =>
      name === link.interface && !address.includes(':') && !staticIps.has(stripPrefix(address)),
  )
  if (link.byDhcp === undefined || leased.length === 0) return link
  return { ...link, addresses: [...leased.map(({ address }) => address), ...link.addresses] }
}

/** If the VPN's tap device is in a bridge, the addresses are on the bridge. */
function carriedAttachment(
  host: string,
  fact: VpnImportFact & { at: HostFileLocation },
  links: readonly InterfaceImportFact[],
): ImportedNetworkAttachment {
  const { network, carrier, bridge, at } = fact
  const ownLinks = links.filter((link) => link.interface === (bridge ?? fact.interface))
  return {
    host,
    network,
    carrier,
    interface: fact.interface,
    bridge,
    port: null,
    addresses: unique([...ownLinks.flatMap(({ addresses }) => addresses), ...fact.addresses]),
    gateways: ownLinks.flatMap(({ gateways }) => gateways),
    mtu: fact.mtu ?? ownLinks.find(({ mtu }) => mtu !== null)?.mtu ?? null,
    at,
  }
}

/** Drops addresses that are not valid for a host, and gateways that the host cannot reach. */
function dropUnusableAddresses<T extends ImportedNetworkAttachment>(attachment: T, remarks: ImportRemark[]): T {
  const { at } = attachment
  const addresses = attachment.addresses.filter((text) => {
    const [address] = parseCidrAddress(text)
    // Every interface has a link-local address, so skip it silently.
    if (address !== undefined && isIpInSubnet(address.ip, 'fe80::/10')) return false
    const reason = address === undefined ? 'is not a valid IP address' : unassignableIpReason(address)
    if (reason !== null) remarks.push({ at, message: `${text} was not imported, because it ${reason}` })
    return reason === null
  })
  const parsed = addresses.flatMap(parseCidrAddress)
  const gateways = attachment.gateways.flatMap((text) => {
    const hop = parseIpAddress(text)
    const sameFamily = parsed.filter(({ family }) => family === hop?.family)
    const isOnLink = sameFamily.some(
      (address) =>
        address.prefix === (address.family === 4 ? 32 : 128) || isIpInSubnet(text, subnetOfInterfaceAddress(address)),
    )
    if (hop !== null && sameFamily.every(({ ip }) => ip !== hop.ip) && (isOnLink || isIpInSubnet(hop.ip, 'fe80::/10')))
      return [hop.ip]
    remarks.push({
      at,
      message: `the gateway ${text} was not imported, because it is outside the subnets of ${attachment.port ?? attachment.interface}`,
    })
    return []
  })
  return { ...attachment, addresses, gateways }
}

/** Keeps only the first gateway of each address family. Any further one applies only to its own interface. */
function keepFirstGateways(attachments: readonly PhysicalNetworkAttachment[]): readonly PhysicalNetworkAttachment[] {
  const families = new Set<boolean>()
  return attachments.map((attachment) => ({
    ...attachment,
    gateways: attachment.gateways.filter((ip) => {
      const isSecond = families.has(ip.includes(':'))
      families.add(ip.includes(':'))
      return !isSecond
    }),
  }))
}
