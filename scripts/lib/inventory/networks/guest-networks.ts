/** Adds the networks that only guests' NICs reveal: VLANs, and bridges on which no node has an address. */
import type { GuestImportFact, Lab, Network } from '../../../../renderers/renderer.ts'
import { subnetOfInterfaceAddress, parseCidrAddress } from '../../../../renderers/shared/network/subnet.ts'
import type { ImportFactOfKind } from '../filter-facts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { sanitizeNetworkName, uniqueName } from './assign-network-names.ts'
import type { ImportedNetworkAttachment } from './attachment.ts'
import { isDegenerateSubnet, subnetsOverlap } from './import-networks.ts'

export type ImportedGuestNic = GuestImportFact['feet'][number]

/** The subnet comes first, because a guest can reach it through another bridge than the nodes do. */
export function findNetworkOfNic(networks: Lab['networks'], nic: ImportedGuestNic): Network | undefined {
  const [all, own] = [Object.values(networks), nic.bridge === '' ? [] : subnetsOf([nic])]
  return (
    all.find(
      ({ bridge, subnets }) => bridge !== null && own.length > 0 && own.every((subnet) => subnets.includes(subnet)),
    ) ?? all.find(({ bridge, vlan }) => bridge === nic.bridge && vlan?.toString() === nic.tag)
  )
}

/** `attachments` are those of the nodes. The result is sorted by name. */
export function addGuestNetworks(
  nodeNetworks: Lab['networks'],
  attachments: readonly ImportedNetworkAttachment[],
  nics: readonly ImportedGuestNic[],
  links: readonly ImportFactOfKind<'link'>[],
): Lab['networks'] {
  const networks = { ...nodeNetworks }
  const nodeSubnets = subnetsOf(attachments)
  for (const nic of nics) {
    const { bridge, tag } = nic
    if (bridge === '' || findNetworkOfNic(networks, nic) !== undefined) continue
    const vlan = tag === undefined ? {} : { vlan: Number(tag) }
    const ports = [
      `${bridge}.${tag}`,
      ...links.flatMap((link) => (link.vlanPort === `${bridge}.${tag}` ? [link.interface] : [])),
    ]
    const nodeVlanNetwork = tag === undefined ? undefined : findVlanInterfaceNetwork(networks, attachments, ports)
    if (nodeVlanNetwork !== undefined) {
      networks[nodeVlanNetwork.name] = { ...nodeVlanNetwork, bridge, ...vlan }
      continue
    }
    const name = uniqueName(
      sanitizeNetworkName(tag === undefined ? bridge : `vlan${tag}`),
      new Set(Object.keys(networks)),
    )
    const own = subnetsOf(
      nics.filter(
        (other) => other.bridge === bridge && other.tag === tag && findNetworkOfNic(networks, other) === undefined,
      ),
    )
    const taken = [...nodeSubnets, ...Object.values(networks).flatMap(({ subnets }) => subnets)]
    // Without subnets, each address states its own prefix length.
    const isUsable = (subnet: string) =>
      !isDegenerateSubnet(subnet) &&
      ![...taken, ...own.filter((other) => other !== subnet)].some((other) => subnetsOverlap(other, subnet))
    const subnets = own.every(isUsable) ? own : []
    const plain = { carrier: 'physical', interface: null, mtu: null, router: [] }
    networks[name] = { name, title: name, ...plain, subnets, bridge, ...vlan }
  }
  return Object.fromEntries(Object.entries(networks).toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

/** The network in which all attached nodes use one of these VLAN interfaces of a bridge, such as "vmbr0.20". */
function findVlanInterfaceNetwork(
  networks: Lab['networks'],
  attachments: readonly ImportedNetworkAttachment[],
  ports: readonly string[],
): Network | undefined {
  return Object.values(networks).find(
    ({ name, bridge }) =>
      bridge === null &&
      attachments.every((attachment) => attachment.network !== name || ports.includes(attachment.port ?? '')),
  )
}

function subnetsOf(holders: readonly { readonly addresses: readonly string[] }[]): readonly string[] {
  const addresses = holders.flatMap((holder) => holder.addresses).flatMap(parseCidrAddress)
  return unique(addresses.map(subnetOfInterfaceAddress)).toSorted()
}
