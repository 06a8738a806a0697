/** Groups physical attachments into networks by subnet, because NIC names differ from server to server. */
import {
  doIpRangesOverlap,
  subnetToIpRange,
  subnetOfInterfaceAddress,
  parseCidrAddress,
} from '../../../../renderers/shared/network/subnet.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { PhysicalNetworkAttachment } from './attachment.ts'
import { hasOnlyRoutedAddresses } from './mesh-attachments.ts'

/** `taken` has the names already used by VPN networks. */
export function assignNetworkNames(
  attachments: readonly PhysicalNetworkAttachment[],
  taken: ReadonlySet<string>,
): readonly PhysicalNetworkAttachment[] {
  const names = new Set(taken)
  // Also merge the groups that have a gateway, because rented servers are in separate subnets that all lead to the
  // internet.
  const networks = mergeGroups(
    mergeGroups(groupBySubnet(attachments), managementPredicate(attachments)),
    ({ gateways }) => gateways.length > 0,
  )
  // A host that uses DHCP has no gateway in its files, so fall back to the network through which a host was reached.
  const uplink =
    networks.find((group) => group.some(({ gateways }) => gateways.length > 0)) ??
    networks.find((group) => group.some(({ isReached }) => isReached === true))
  const ordered = uplink === undefined ? networks : [uplink, ...networks.filter((group) => group !== uplink)]
  return ordered.flatMap((group) => {
    const wanted =
      group === uplink
        ? names.has('public')
          ? 'uplink'
          : 'public'
        : sanitizeNetworkName(group[0]?.network.replace(/^lo$/, 'mesh') ?? '')
    const network = uniqueName(wanted, names)
    names.add(network)
    return group.map((attachment) => ({ ...attachment, network }))
  })
}

type AttachmentGroup = readonly PhysicalNetworkAttachment[]

function groupBySubnet(attachments: readonly PhysicalNetworkAttachment[]): readonly AttachmentGroup[] {
  const networks: PhysicalNetworkAttachment[][] = []
  for (const attachment of attachments) {
    const match = networks.find(
      (group) =>
        areDisjoint(group, [attachment]) &&
        group.some((other) => sharesSubnet(other, attachment) || isSameRoutedMesh(other, attachment)),
    )
    if (match === undefined) networks.push([attachment])
    else match.push(attachment)
  }
  return networks
}

/** Merges the groups that contain a selected attachment, unless a host would then be in the network twice. */
function mergeGroups(
  networks: readonly AttachmentGroup[],
  isSelected: (attachment: PhysicalNetworkAttachment) => boolean,
): readonly AttachmentGroup[] {
  const [first, ...others] = networks.filter((group) => group.some(isSelected))
  if (first === undefined) return networks
  let merged: AttachmentGroup = first
  const mergedGroups = new Set<AttachmentGroup>()
  for (const other of others) {
    if (!areDisjoint(merged, other)) continue
    merged = [...merged, ...other]
    mergedGroups.add(other)
  }
  return networks.filter((group) => !mergedGroups.has(group)).map((group) => (group === first ? merged : group))
}

/**
 * Selects for each host the attachment through which it was reached, or else the one with a gateway. Merging these
 * gives one management network for all hosts.
 */
function managementPredicate(
  attachments: readonly PhysicalNetworkAttachment[],
): (attachment: PhysicalNetworkAttachment) => boolean {
  const chosen = new Set(
    unique(attachments.map(({ host }) => host)).map((host) => {
      const group = attachments.filter((attachment) => attachment.host === host)
      return (
        group.find(({ isReached }) => isReached === true) ??
        group.find(({ gateways }) => gateways.length > 0) ??
        group[0]
      )
    }),
  )
  return (attachment) => chosen.has(attachment)
}

/**
 * Whether two groups share no host and no address. Addresses matter because host-local bridges look the same on every
 * host.
 */
function areDisjoint(one: AttachmentGroup, other: AttachmentGroup): boolean {
  const hosts = new Set(one.map(({ host }) => host))
  const ips = new Set(one.flatMap(attachmentIps))
  return other.every(
    (attachment) => !hosts.has(attachment.host) && attachmentIps(attachment).every((ip) => !ips.has(ip)),
  )
}

function attachmentIps({ addresses }: PhysicalNetworkAttachment): readonly string[] {
  return addresses.flatMap(parseCidrAddress).map(({ ip }) => ip)
}

function isSameRoutedMesh(one: PhysicalNetworkAttachment, other: PhysicalNetworkAttachment): boolean {
  return one.port === other.port && [one, other].every(hasOnlyRoutedAddresses)
}

function sharesSubnet(one: PhysicalNetworkAttachment, other: PhysicalNetworkAttachment): boolean {
  const ranges = ({ addresses }: PhysicalNetworkAttachment) =>
    addresses.flatMap(parseCidrAddress).map((address) => subnetToIpRange(subnetOfInterfaceAddress(address)))
  return ranges(one).some((a) => ranges(other).some((b) => doIpRangesOverlap(a, b)))
}

export function sanitizeNetworkName(text: string): string {
  const name = text.toLowerCase().replaceAll(/[^a-z0-9_-]/g, '-')
  return (/^[a-z]/.test(name) ? name : `net-${name}`).slice(0, 28)
}

export function uniqueName(wanted: string, taken: ReadonlySet<string>): string {
  let name = wanted
  for (let number = 2; taken.has(name); number++) name = `${wanted}-${number}`
  return name
}
