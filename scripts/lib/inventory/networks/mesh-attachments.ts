/** Recognizes the attachments of a mesh without a switch. */
import { hasHostPrefix, isLoopbackOrDummyName } from '../../../../renderers/shared/network/node-links.ts'
import { parseCidrAddress } from '../../../../renderers/shared/network/subnet.ts'
import type { PhysicalNetworkAttachment } from './attachment.ts'

export function hasOnlyRoutedAddresses({ addresses, gateways, bridge }: PhysicalNetworkAttachment): boolean {
  return bridge === null && gateways.length === 0 && addresses.flatMap(parseCidrAddress).every(hasHostPrefix)
}

/**
 * Drops what does not form a network: links that repeat an address of their node, anycast addresses on lo, and lo
 * itself if only one node has an address there.
 */
export function dropRedundantMeshAttachments(
  all: readonly PhysicalNetworkAttachment[],
): readonly PhysicalNetworkAttachment[] {
  const unicast = all.flatMap((attachment) => {
    if (attachment.port !== 'lo') return [attachment]
    const others = all.filter(({ host }) => host !== attachment.host).flatMap(({ addresses }) => addresses)
    const addresses = attachment.addresses.filter((address) => !others.includes(address))
    return addresses.length === 0 ? [] : [{ ...attachment, addresses }]
  })
  const hasLoopbackMesh = unicast.filter(({ port }) => port === 'lo').length > 1
  const kept = unicast.filter(({ port, isReached }) => port !== 'lo' || hasLoopbackMesh || isReached === true)
  return kept.filter((attachment) => {
    const { host, addresses, bridge, gateways } = attachment
    if (bridge !== null || gateways.length > 0) return true
    const owners = kept.filter((other) => other.host === host && addresses.every((ip) => other.addresses.includes(ip)))
    return (owners.find(({ port }) => isLoopbackOrDummyName(port)) ?? owners[0]) === attachment
  })
}
