/** Builds the lab's networks from the attachments of all nodes. */
import { reconcileObservedValues, type ImportConflict, type Lab, type Network } from '../../../../renderers/renderer.ts'
import {
  doIpRangesOverlap,
  subnetToIpRange,
  subnetOfInterfaceAddress,
  parseCidrAddress,
} from '../../../../renderers/shared/network/subnet.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { ImportedNetworkAttachment } from './attachment.ts'

/** Returns the networks sorted by name. `guestBridges` are the bridges to which guests are connected. */
export function importNetworks(
  attachments: readonly ImportedNetworkAttachment[],
  guestBridges: ReadonlySet<string>,
  disagreements: ImportConflict[],
): Lab['networks'] {
  const names = unique(attachments.map(({ network }) => network)).toSorted()
  const bridges = new Set<string | null>()
  const networks = names.map((name): Network => {
    const entries = attachments.filter(({ network }) => network === name)
    const network = buildNetwork(name, entries, guestBridges, disagreements)
    const isTaken = network.bridge !== null && bridges.has(network.bridge)
    bridges.add(network.bridge)
    return isTaken ? { ...network, bridge: null } : network
  })
  return Object.fromEntries(
    networks.map((network) => [network.name, dropOverlappingSubnets(network, networks, attachments)]),
  )
}

function buildNetwork(
  name: string,
  attachments: readonly ImportedNetworkAttachment[],
  guestBridges: ReadonlySet<string>,
  disagreements: ImportConflict[],
): Network {
  const commonValue = <K extends 'carrier' | 'interface' | 'mtu'>(key: K, what: string) =>
    reconcileObservedValues<ImportedNetworkAttachment[K]>(
      `${what} of the network "${name}"`,
      attachments.map((attachment) => ({ at: attachment.at, value: attachment[key] })),
      disagreements,
    )
  return {
    name,
    title: name,
    carrier: commonValue('carrier', 'the carrier') ?? 'physical',
    subnets: commonSubnets(attachments),
    interface: commonValue('interface', 'the interface') ?? null,
    bridge: chooseBridge(attachments, guestBridges),
    mtu: commonValue('mtu', 'the MTU') ?? null,
    router: [],
  }
}

/**
 * If the hosts use different bridges or some use none, picks the bridge that guests use. A host that differs then names
 * its own bridge in its file.
 */
function chooseBridge(
  attachments: readonly ImportedNetworkAttachment[],
  guestBridges: ReadonlySet<string>,
): string | null {
  const bridges = unique(attachments.map(({ bridge }) => bridge))
  if (bridges.length === 1) return bridges[0] ?? null
  return bridges.find((bridge) => bridge !== null && guestBridges.has(bridge)) ?? null
}

/** Empty if the hosts are in separate subnets, as rented servers are, or disagree on the prefix length. */
function commonSubnets(attachments: readonly ImportedNetworkAttachment[]): readonly string[] {
  const perHost = attachments.map(({ addresses }) =>
    unique(addresses.flatMap(parseCidrAddress).map(subnetOfInterfaceAddress)),
  )
  const all = unique(perHost.flat()).toSorted()
  if (
    all.some(
      (subnet) => isDegenerateSubnet(subnet) || all.some((other) => other !== subnet && subnetsOverlap(other, subnet)),
    )
  )
    return []
  const [first = []] = perHost
  const isShared = perHost.every((entries) => entries.some((subnet) => first.includes(subnet)))
  return isShared ? all : []
}

/** Whether the subnet is a single address, or so large that it stands for the internet. */
export function isDegenerateSubnet(subnet: string): boolean {
  const bits = Number(subnet.split('/')[1])
  return bits < 8 || bits === (subnet.includes(':') ? 128 : 32)
}

export function subnetsOverlap(one: string, other: string): boolean {
  return doIpRangesOverlap(subnetToIpRange(one), subnetToIpRange(other))
}

/** Clears the network's subnets if one overlaps another network. Each address then states its own prefix length. */
function dropOverlappingSubnets(
  network: Network,
  all: readonly Network[],
  attachments: readonly ImportedNetworkAttachment[],
): Network {
  const isTaken = (subnet: string) =>
    all.some((other) => other !== network && other.subnets.some((one) => subnetsOverlap(one, subnet))) ||
    attachments.some(
      (attachment) =>
        attachment.network !== network.name &&
        attachment.addresses
          .flatMap(parseCidrAddress)
          .some((one) => subnetsOverlap(subnetOfInterfaceAddress(one), subnet)),
    )
  return network.subnets.some(isTaken) ? { ...network, subnets: [] } : network
}
