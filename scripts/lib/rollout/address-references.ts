/** Finds the rendered files that refer to a group's addresses, including addresses that a rollout removes. */
import type { Group, FileContent, Id } from '../../../renderers/renderer.ts'
import type { LabRendering, Sha256 } from '../bundle/rendering.ts'
import type { GroupsById } from './groups.ts'

/** The addresses that move between the group's members, or that only one of them has. */
export function groupAddresses({ offers = [] }: Group): readonly string[] {
  return offers.flatMap((offer) => (offer.kind === 'address' ? [offer.address] : []))
}

/** Returns the digests of all file contents that contain any of the addresses. */
export function findContentsMentioningIps(rendering: LabRendering, addresses: readonly string[]): ReadonlySet<Sha256> {
  const patterns = addresses.map((address) => addressPattern(address))
  return matchingDigests(rendering, patterns)
}

/** Like `findContentsMentioningIps`, but also matches an IPv4 address with a port, such as 10.0.1.1:80. */
export function findContentsMentioningIpOrSocket(rendering: LabRendering, ips: readonly string[]): ReadonlySet<Sha256> {
  const patterns = ips.map((ip) => addressPattern(ip, ip.includes(':') ? '' : String.raw`(?::\d+)?`))
  return matchingDigests(rendering, patterns)
}

/** Returns the digests of all file contents that have a URL with one of the addresses and a port. */
export function findContentsWithUrlsOfIps(rendering: LabRendering, ips: readonly string[]): ReadonlySet<Sha256> {
  const hosts = ips.map((ip) => (ip.includes(':') ? String.raw`\[${ip}\]` : ip.replaceAll('.', String.raw`\.`)))
  const patterns = hosts.map((host) => new RegExp(String.raw`://${host}:\d`))
  return matchingDigests(rendering, patterns)
}

function matchingDigests({ contents }: LabRendering, patterns: readonly RegExp[]): ReadonlySet<Sha256> {
  const hasMatch = (text: FileContent) =>
    text.some((piece) => typeof piece === 'string' && patterns.some((pattern) => pattern.test(piece)))
  return new Set(Object.entries(contents).flatMap(([content, text]) => (hasMatch(text) ? [content] : [])))
}

/** Matches whole addresses only, so 10.0.1.1 is not found in 10.0.1.10, and fd00::1 is not found in fd00::1:2. */
function addressPattern(address: string, port = ''): RegExp {
  const escaped = address.replaceAll('.', String.raw`\.`)
  return new RegExp(String.raw`(?<![0-9A-Fa-f:.])${escaped}${port}(?![0-9A-Fa-f:]|\.[0-9])`)
}

export interface RemovedButReferencedIps {
  /** Such as "10.0.1.1". Sorted. */
  readonly addresses: readonly string[]
  /** The files that refer to any of the addresses, such as "/etc/dnsmasq.conf on dns1, dns2". */
  readonly referencedBy: readonly string[]
}

/** For each group, the addresses that it had before the rollout and that no group has afterwards. */
export function findIpsDroppedByRollout(before: GroupsById, after: GroupsById): ReadonlyMap<Id, readonly string[]> {
  const kept = new Set([...after.values()].flatMap(groupAddresses))
  const dropped = [...before.values()].map(
    (group) => [group.id, groupAddresses(group).filter((address) => !kept.has(address))] as const,
  )
  return new Map(dropped.filter(([, addresses]) => addresses.length > 0))
}

/**
 * Finds addresses that disappear with a removed group although files still refer to them. An address that no file
 * refers to is assumed to have been removed on purpose.
 */
export function findRemovedButReferencedIps(
  abandoned: ReadonlyMap<Id, readonly string[]>,
  after: GroupsById,
  rendering: LabRendering,
): ReadonlyMap<Id, RemovedButReferencedIps> {
  const dangling = new Map<Id, RemovedButReferencedIps>()
  for (const [id, dropped] of abandoned) {
    if (after.has(id)) continue
    // In a rollback, the rendering also has the contents of the files that are being removed.
    const addresses = dropped.filter((address) => describeReferringFiles(rendering, [address]).length > 0).toSorted()
    if (addresses.length > 0)
      dangling.set(id, { addresses, referencedBy: describeReferringFiles(rendering, addresses) })
  }
  return dangling
}

function describeReferringFiles(rendering: LabRendering, addresses: readonly string[]): readonly string[] {
  const digests = findContentsMentioningIps(rendering, addresses)
  const found = new Map<string, string[]>()
  for (const { host, parts } of Object.values(rendering.hosts)) {
    const files = parts.flatMap((part) => part.files).filter(({ content }) => digests.has(content))
    for (const { path } of files) found.set(path, [...(found.get(path) ?? []), host])
  }
  return [...found].map(([path, names]) => `${path} on ${names.join(', ')}`)
}
