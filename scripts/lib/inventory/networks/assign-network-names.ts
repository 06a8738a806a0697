/** Groups physical attachments into networks by subnet, because NIC names differ from server to server. */
import { parseCidrAddress, subnetsOverlap } from '../../../../renderers/shared/network/subnet.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { isLoopbackOrDummyName, hasHostPrefix } from '../../../../renderers/shared/network/node-links.ts'
import { lanNetworkName } from './lan.ts'
import { subnetsOf, listIps, type NodeAttachment, type NodeAttachments } from './node-attachments.ts'

const hasGateway = ({ gateways }: NodeAttachment): boolean => gateways.length > 0
const wasReached = ({ isReached }: NodeAttachment): boolean => isReached === true

/** Decides whether the network with the default gateway is a LAN, given the nodes' attachments to it. */
export type LanPredicate = (uplink: NodeAttachments) => boolean

/** `taken` has the names already used by VPN networks. They stay, because a VPN's files are named after its network. */
export function assignNetworkNames(
  physical: NodeAttachments,
  taken: readonly string[],
  isLan: LanPredicate,
): NodeAttachments {
  const attachments = dropRedundantMeshAttachments(physical)
  // Merging the groups of each host's main attachment gives one management network for all hosts.
  const perHost = [...Map.groupBy(attachments, ({ host }) => host).values()]
  const main = new Set(perHost.map((own) => own.find(wasReached) ?? own.find(hasGateway) ?? own[0]))
  const merged = mergeGroups(groupBySubnet(attachments), (each) => main.has(each))
  // Also merge the groups that have a gateway, because rented servers are in separate subnets that all lead to the
  // internet.
  const groups = mergeGroups(merged, hasGateway)
  // A host that uses DHCP has no gateway in its files, so fall back to the network through which a host was reached.
  const uplink = groups.find((group) => group.some(hasGateway)) ?? groups.find((group) => group.some(wasReached))
  const ordered = uplink === undefined ? groups : unique([uplink, ...groups])
  const lan = uplink !== undefined && isLan(uplink) ? uplink : undefined
  const uplinkNames = lan === undefined ? ['public'] : [lanNetworkName, 'public']
  const uplinkName = uplinkNames.find((name) => !taken.includes(name)) ?? 'uplink'
  const names = [...taken]
  return ordered.flatMap((group) => {
    const wanted = group === uplink ? uplinkName : sanitizeNetworkName(group[0]?.network.replace(/^lo$/, 'mesh') ?? '')
    const network = uniqueName(wanted, names)
    names.push(network)
    return group.map((attachment) => ({ ...attachment, network, ...(group === lan && { isOnLan: true as const }) }))
  })
}

/**
 * Drops what does not form a network: links that repeat an address of their node, anycast addresses on lo, and lo
 * itself if only one node has an address there.
 */
function dropRedundantMeshAttachments(all: NodeAttachments): NodeAttachments {
  const unicast = all.flatMap((attachment) => {
    if (attachment.port !== 'lo') return [attachment]
    const others = all.filter(({ host }) => host !== attachment.host).flatMap(({ addresses }) => addresses)
    const addresses = attachment.addresses.filter((address) => !others.includes(address))
    return addresses.length === 0 ? [] : [{ ...attachment, addresses }]
  })
  const hasLoopbackMesh = unicast.filter(({ port }) => port === 'lo').length > 1
  const kept = unicast.filter((each) => each.port !== 'lo' || hasLoopbackMesh || wasReached(each))
  return kept.filter((attachment) => {
    const { host, addresses, bridge } = attachment
    if (bridge !== null || hasGateway(attachment)) return true
    const owners = kept.filter((other) => other.host === host && addresses.every((ip) => other.addresses.includes(ip)))
    return (owners.find(({ port }) => isLoopbackOrDummyName(port ?? '')) ?? owners[0]) === attachment
  })
}

function groupBySubnet(attachments: NodeAttachments): NodeAttachments[] {
  const groups: NodeAttachment[][] = []
  for (const one of attachments) {
    const match = groups.find((group) => areDisjoint(group, [one]) && group.some((other) => areLinked(one, other)))
    if (match === undefined) groups.push([one])
    else match.push(one)
  }
  return groups
}

/** Whether both are in one subnet, or in one routed mesh without a switch. */
function areLinked(one: NodeAttachment, other: NodeAttachment): boolean {
  if (subnetsOf([one]).some((a) => subnetsOf([other]).some((b) => subnetsOverlap(a, b)))) return true
  const isRouted = (each: NodeAttachment) =>
    each.bridge === null && !hasGateway(each) && each.addresses.flatMap(parseCidrAddress).every(hasHostPrefix)
  return one.port === other.port && isRouted(one) && isRouted(other)
}

/** Merges the groups that contain a selected attachment, unless a host would then be in the network twice. */
function mergeGroups(groups: NodeAttachments[], isSelected: (each: NodeAttachment) => boolean): NodeAttachments[] {
  const result: NodeAttachment[][] = []
  for (const group of groups) {
    const first = group.some(isSelected) ? result.find((earlier) => earlier.some(isSelected)) : undefined
    if (first !== undefined && areDisjoint(first, group)) first.push(...group)
    else result.push([...group])
  }
  return result
}

/**
 * Addresses matter as well as hosts, because host-local bridges look the same on every host. An uplink needs only one
 * address of its own, because several servers may have a provider's failover address.
 */
function areDisjoint(one: NodeAttachments, other: NodeAttachments): boolean {
  const hosts = new Set(one.map(({ host }) => host))
  const ips = new Set(one.flatMap(listIps))
  const isOwn = (ip: string) => !ips.has(ip)
  const isDistinct = (each: NodeAttachment) =>
    listIps(each).every(isOwn) || ((hasGateway(each) || wasReached(each)) && listIps(each).some(isOwn))
  return other.every((each) => !hosts.has(each.host) && isDistinct(each))
}

/**
 * Prefers the physical network with the most hosts. Ties go to the network through which most hosts were reached, and
 * then to the one with a default gateway.
 */
export function chooseManagementNetwork(attachments: NodeAttachments): string {
  const weights = [...Map.groupBy(attachments, ({ network }) => network)].map(([name, members]) => ({
    name,
    hosts: unique(members.map(({ host }) => host)).length,
    reached: members.filter(wasReached).length,
    gateways: members.filter(hasGateway).length,
  }))
  const [best] = weights.toSorted((a, b) => b.hosts - a.hosts || b.reached - a.reached || b.gateways - a.gateways)
  return best?.name ?? ''
}

export function sanitizeNetworkName(text: string): string {
  const name = text.toLowerCase().replaceAll(/[^a-z0-9_-]/g, '-')
  return (/^[a-z]/.test(name) ? name : `net-${name}`).slice(0, 28)
}

export function uniqueName(wanted: string, taken: readonly string[]): string {
  let name = wanted
  for (let number = 2; taken.includes(name); number++) name = `${wanted}-${number}`
  return name
}
