/** Builds the lab's networks from the interfaces of the nodes and the NICs of the guests. */
import {
  reconcileObservedValues,
  type Lab,
  type GuestImportFact,
  type ImportFact,
  type RunningHost,
  type Network,
} from '../../../../renderers/renderer.ts'
import { unique, sortedEntries } from '../../../../renderers/shared/collections.ts'
import { subnetsOverlap } from '../../../../renderers/shared/network/subnet.ts'
import {
  importNodeAttachments,
  subnetsOf,
  type NodeAttachments,
  type FactsContext,
  type NodeAttachment,
} from './node-attachments.ts'
import {
  assignNetworkNames,
  chooseManagementNetwork,
  uniqueName,
  sanitizeNetworkName,
  type LanPredicate,
} from './assign-network-names.ts'

type Networks = Lab['networks']
type InterfaceFact = Extract<ImportFact, { kind: 'link' }>
export type ImportedGuestNic = GuestImportFact['feet'][number]

export interface ImportedNetworks {
  /** Sorted by name. */
  readonly networks: Networks
  readonly management: string
  /** The name of the nodes' LAN, or null. */
  readonly lan: string | null
  readonly attachments: NodeAttachments
}

export function importNetworks(
  context: FactsContext,
  nodes: readonly RunningHost[],
  isLan: LanPredicate,
): ImportedNetworks {
  const found = nodes.flatMap((node) => importNodeAttachments(context, node))
  const inVpns = found.filter(({ port }) => port === null)
  const onPorts = found.filter(({ port }) => port !== null)
  const vpnNames = inVpns.map(({ network }) => network)
  const named = assignNetworkNames(onPorts, vpnNames, isLan)
  const management = chooseManagementNetwork(named)
  // A bridge without a port can serve only guests in the lab, so one that has a gateway or is in the management network
  // is imported as a port instead.
  const keepsBridge = ({ port, bridge, network, gateways }: NodeAttachment) =>
    port !== bridge || (gateways.length === 0 && network !== management)
  const attachments = [...named.map((each) => (keepsBridge(each) ? each : { ...each, bridge: null })), ...inVpns]
  const networks = addGuestNetworks(context, buildNodeNetworks(context, attachments), attachments)
  const lan = attachments.find(({ isOnLan }) => isOnLan === true)?.network ?? null
  return { networks, management, lan, attachments }
}

function buildNodeNetworks({ facts, disagreements }: FactsContext, attachments: NodeAttachments): Networks {
  const guests = facts.filter((fact) => fact.kind === 'guest')
  const guestBridges = new Set<string | null>(guests.flatMap(({ feet }) => feet.map(({ bridge }) => bridge)))
  const networks: Network[] = []
  for (const name of unique(attachments.map(({ network }) => network)).toSorted()) {
    const members = attachments.filter(({ network }) => network === name)
    const commonValue = <K extends 'carrier' | 'interface' | 'mtu'>(key: K, what: string) => {
      const values = members.map((each) => ({ at: each.at, value: each[key] }))
      return reconcileObservedValues<NodeAttachment[K]>(`${what} of the network "${name}"`, values, disagreements)
    }
    // If the hosts use different bridges or some use none, pick the bridge that guests use. A host that differs then
    // names its own bridge in its file.
    const bridges = unique(members.map((each) => each.bridge))
    const bridge = (bridges.length === 1 ? bridges[0] : bridges.find((each) => guestBridges.has(each))) ?? null
    networks.push({
      name,
      title: name,
      carrier: commonValue('carrier', 'the carrier') ?? 'physical',
      subnets: commonSubnets(members, subnetsOf(attachments.filter(({ network }) => network !== name))),
      interface: commonValue('interface', 'the interface') ?? null,
      bridge: networks.some((earlier) => earlier.bridge === bridge) ? null : bridge,
      mtu: commonValue('mtu', 'the MTU') ?? null,
      router: [],
    })
  }
  return Object.fromEntries(networks.map((network) => [network.name, network]))
}

/** Empty if the hosts are in separate subnets, as rented servers are, or disagree on the prefix length. */
function commonSubnets(members: NodeAttachments, taken: readonly string[]): readonly string[] {
  const first = subnetsOf(members.slice(0, 1))
  const isShared = members.every((each) => subnetsOf([each]).some((subnet) => first.includes(subnet)))
  return isShared ? usableSubnets(subnetsOf(members), taken) : []
}

/** Returns all of a network's subnets, or none. Without subnets, each address states its own prefix length. */
function usableSubnets(own: readonly string[], taken: readonly string[]): readonly string[] {
  for (const subnet of own) {
    const bits = Number(subnet.split('/')[1])
    // The subnet is so large that it stands for the internet, or is a single address.
    if (bits < 8 || bits === (subnet.includes(':') ? 128 : 32)) return []
    if ([...taken, ...own.filter((other) => other !== subnet)].some((other) => subnetsOverlap(other, subnet))) return []
  }
  return own
}

/** Adds the networks that only guests' NICs reveal: VLANs, and bridges on which no node has an address. */
function addGuestNetworks({ facts }: FactsContext, nodeNetworks: Networks, attachments: NodeAttachments): Networks {
  const links = facts.filter((fact) => fact.kind === 'link')
  const nics = facts.flatMap((fact) => (fact.kind === 'guest' && fact.isTemplate !== true ? fact.feet : []))
  nics.push(...listFutureLanNics(attachments, links))
  const networks = { ...nodeNetworks }
  const nodeSubnets = subnetsOf(attachments)
  const lacksNetwork = (nic: ImportedGuestNic) => findNetworkOfNic(networks, nic) === undefined
  for (const nic of nics) {
    const { bridge, tag } = nic
    if (bridge === '' || !lacksNetwork(nic)) continue
    const vlan = tag === undefined ? {} : { vlan: Number(tag) }
    const port = `${bridge}.${tag}`
    const ports = [port, ...links.filter(({ vlanPort }) => vlanPort === port).map((link) => link.interface)]
    const ofNodes = Object.values(networks).find((each) => usesOnlyPorts(each, attachments, ports))
    if (tag !== undefined && ofNodes !== undefined) {
      networks[ofNodes.name] = { ...ofNodes, bridge, ...vlan }
      continue
    }
    const name = uniqueName(sanitizeNetworkName(tag === undefined ? bridge : `vlan${tag}`), Object.keys(networks))
    const own = subnetsOf(nics.filter((other) => other.bridge === bridge && other.tag === tag && lacksNetwork(other)))
    const subnets = usableSubnets(own, [...nodeSubnets, ...Object.values(networks).flatMap((each) => each.subnets)])
    const plain = { carrier: 'physical', interface: null, mtu: null, router: [] }
    networks[name] = { name, title: name, ...plain, subnets, bridge, ...vlan }
  }
  return Object.fromEntries(sortedEntries(networks))
}

/** If the nodes are on the LAN through a VLAN of a bridge, returns the NIC that a new guest would have there. */
function listFutureLanNics(attachments: NodeAttachments, links: readonly InterfaceFact[]): readonly ImportedGuestNic[] {
  const port = attachments.find(({ isOnLan, bridge }) => isOnLan === true && bridge === null)?.port ?? ''
  const vlanPort = links.find((link) => link.interface === port)?.vlanPort ?? port
  const [, bridge = '', tag = ''] = /^(.+)\.(\d+)$/.exec(vlanPort) ?? []
  const isBridge = links.some((link) => link.interface === bridge && link.ports !== null)
  return isBridge ? [{ bridge, tag, addresses: [], gateways: [] }] : []
}

/** Whether all nodes in the network use one of these VLAN interfaces of a bridge, such as "vmbr0.20". */
function usesOnlyPorts({ name, bridge }: Network, attachments: NodeAttachments, ports: readonly string[]): boolean {
  return bridge === null && attachments.every(({ network, port }) => network !== name || ports.includes(port ?? ''))
}

/** The subnet comes first, because a guest can reach it through another bridge than the nodes do. */
export function findNetworkOfNic(networks: Networks, nic: ImportedGuestNic): Network | undefined {
  const bridged = Object.values(networks).filter(({ bridge }) => bridge !== null)
  const own = nic.bridge === '' ? [] : subnetsOf([nic])
  const bySubnet = bridged.find(({ subnets }) => own.length > 0 && own.every((subnet) => subnets.includes(subnet)))
  return bySubnet ?? bridged.find(({ bridge, vlan }) => bridge === nic.bridge && vlan?.toString() === nic.tag)
}
