import { listNodes, type Attachment, type Host, type Lab, type PerHost } from '../../renderer.ts'
import { hasIpForwarding } from '../../shared/network/ip-forwarding.ts'
import { nodeInterfaceNameForNetwork } from '../../shared/network/node-interface.ts'
import { subnetPrefixLength } from '../../shared/network/subnet.ts'
import { unique } from '../../shared/collections.ts'
import { resolveRemoteAccess, type RemoteAccess } from './access.ts'
import { createAddressSet, hasOverlap, mergeSpans, subtractAddresses, type AddressSet } from './address-set.ts'
import { buildAcceptRules, buildSourceNatRules } from './rules.ts'
import { nodeTunnelAddress, toTunnelIpv6Address, tunnelIpv6Subnet, type PeerTunnel } from './tunnel.ts'

/** The peers' interface on one node. */
export type PeerInterfaceSettings = {
  readonly port: number
  readonly mtu: number
  readonly keys: PeerTunnel['keys']
  readonly subnets: readonly string[]
  /** With prefix length. */
  readonly addresses: readonly string[]
  readonly peers: readonly { readonly name: string; readonly publicKey: string; readonly allowed: readonly string[] }[]
  /** nftables statements. */
  readonly accepts: readonly string[]
  readonly sourceNat: readonly string[]
  /** The interfaces at which replies to the peers arrive. */
  readonly replyInterfaces: readonly string[]
  /** The interfaces that must not start to route other traffic. Empty if the lab makes the node a router. */
  readonly guardedIpv4: readonly string[]
  readonly guardedIpv6: readonly string[]
}

export function peerInterfaceSettingsByHost(lab: Lab): PerHost<PeerInterfaceSettings> {
  const access = resolveRemoteAccess(lab)
  if (access === null) return {}
  return Object.fromEntries(listNodes(lab).map((node) => [node.name, nodeSettings(lab, access, node)]))
}

function nodeSettings(lab: Lab, access: RemoteAccess, node: Host): PeerInterfaceSettings {
  const { tunnel, peers, dns } = access
  const reached = mergeSpans([dns, ...peers.flatMap(({ grants }) => grants)].flatMap(({ addresses }) => addresses))
  const hasIpv6 = reached.some(({ family }) => family === 6)
  const address = nodeTunnelAddress(tunnel)
  const interfaceNames = (attachments: readonly Attachment[]) =>
    unique(attachments.flatMap(({ network }) => nodeInterfaceNameForNetwork(lab, node, network) ?? []))
  const allInterfaces = interfaceNames(Object.values(node.addresses))
  return {
    port: tunnel.port,
    mtu: tunnel.mtu,
    keys: tunnel.keys,
    subnets: [tunnel.subnet, ...(hasIpv6 ? [tunnelIpv6Subnet] : [])],
    addresses: [
      `${address}/${subnetPrefixLength(tunnel.subnet)}`,
      ...(hasIpv6 ? [`${toTunnelIpv6Address(address)}/64`] : []),
    ],
    peers: peers.map(({ name, publicKey, addresses }) => ({ name, publicKey, allowed: addresses.map(toHostPrefix) })),
    accepts: buildAcceptRules(access, node.name),
    sourceNat: buildSourceNatRules(node),
    replyInterfaces: interfaceNames(findUsedAttachments(node, reached)),
    guardedIpv4: hasIpForwarding(lab, node, 4) ? [] : allInterfaces,
    guardedIpv6: hasIpForwarding(lab, node, 6) ? [] : allInterfaces,
  }
}

export function toHostPrefix(ip: string): string {
  return `${ip}/${ip.includes(':') ? 128 : 32}`
}

export function hasDefaultRoute({ gateways, byDhcp }: Attachment): boolean {
  return gateways.length > 0 || byDhcp === true
}

function findUsedAttachments(node: Host, reached: AddressSet): readonly Attachment[] {
  const attachments = Object.values(node.addresses)
  const onLink = ({ addresses }: Attachment) => createAddressSet(addresses.map(({ ip, prefix }) => `${ip}/${prefix}`))
  const isAnyRouted = subtractAddresses(reached, attachments.flatMap(onLink)).length > 0
  const uplinks = attachments.some(hasDefaultRoute) ? attachments.filter(hasDefaultRoute) : attachments
  return attachments.filter(
    (attachment) =>
      (isAnyRouted && uplinks.includes(attachment)) || onLink(attachment).some((span) => hasOverlap(reached, span)),
  )
}
