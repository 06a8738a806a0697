/**
 * The interfaces that really carry a node's traffic in a network. They differ from the one that the lab names in a mesh
 * without a switch, and below a VPN, bridge or bond.
 */
import { parseNetworkInterfacesFile } from '../formats/interfaces.ts'
import {
  isHostSelected,
  listNodes,
  serviceDefinition,
  type Host,
  type InterfaceAddress,
  type Lab,
} from '../model/lab.ts'
import { unique } from '../collections.ts'
import { nodeInterfaceName, listIpsInNetwork, listCidrsInNetwork } from './attachments.ts'
import { findContainingSubnet, isIpAddressOrCidr, isIpInSubnet } from './subnet.ts'

type InterfaceOptions = { readonly options?: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> }
type InterfaceLine = { readonly name: string; readonly line: string }

export function hasHostPrefix({ prefix, family }: InterfaceAddress): boolean {
  return prefix === (family === 4 ? 32 : 128)
}

/** An SDN fabric of Proxmox VE puts the node's address on dummy_FABRIC. */
export function isLoopbackOrDummyName(port: string | null): boolean {
  return /^(?:lo\d*$|dummy)/.test(port ?? '')
}

/** Whether routes that the lab does not know choose the link, so that the traffic may arrive on any interface. */
export function isRoutedAttachment(lab: Lab, node: Host, network: string): boolean {
  const attachment = node.addresses[network]
  const definition = lab.networks[network]
  if (attachment?.port == null || definition?.bridge !== null) return false
  const { port, addresses, gateways } = attachment
  if (isLoopbackOrDummyName(port)) return true
  if (gateways.length > 0 || !addresses.some(hasHostPrefix)) return false
  if (listCustomLines(lab, node).some(({ name, line }) => name === port && /\btype dummy\b/.test(line))) return true
  // Without subnets, a /32 is a rented server's or a tunnel's. On only some nodes, it is a typing error.
  return (
    definition.subnets.length > 0 &&
    network !== lab.management.network &&
    listNodes(lab, network).every((other) => other.addresses[network]?.addresses.some(hasHostPrefix))
  )
}

/** Returns the interfaces on which a network's traffic reaches the host. Null in the list means any interface. */
export function listArrivalInterfaces(lab: Lab, host: Host, network: string): readonly (string | null)[] {
  const main = nodeInterfaceName(lab, host, network)
  if (main === null || isRoutedAttachment(lab, host, network)) return [null]
  const others = listCustomLines(lab, host).flatMap(({ name, line }) => {
    const address = parseAddressLine(line)
    if (address !== undefined)
      return findContainingSubnet(address, listIpsInNetwork(host, network)) === null ? [] : [name]
    return isRouteToOtherNode(lab, host, network, line) ? (line.match(/(?<= dev )[\w.-]+/g) ?? [name]) : []
  })
  return unique([main, ...others.filter((name) => /^[\w.-]{1,15}$/.test(name)).toSorted()])
}

/** A route to one guest must not give the guests' bridge the access of this network. */
function isRouteToOtherNode(lab: Lab, host: Host, network: string, line: string): boolean {
  const [, target = ''] = /\b(?:r|ro|route) (?:a|add|append|replace) (?:-host |to )?(\S+)/.exec(line) ?? []
  if (!isIpAddressOrCidr(target)) return false
  const nodes = listNodes(lab, network)
  const isInNetwork =
    findContainingSubnet(target, listCidrsInNetwork(host, network)) !== null ||
    nodes.some((node) => listIpsInNetwork(node, network).includes(target.replace(/\/(?:32|128)$/, '')))
  const isReached = (node: Host) => listIpsInNetwork(node, network).some((ip) => isIpInSubnet(ip, target))
  return isInNetwork && nodes.some((node) => node !== host && isReached(node))
}

/** Whether each node has a cable of its own to each neighbour, and nothing reroutes the traffic of a broken one. */
export function isStaticMesh(lab: Lab, network: string): boolean {
  const nodes = listNodes(lab, network)
  return nodes.length > 2 && nodes.every((node) => listArrivalInterfaces(lab, node, network).length > 1)
}

/** Returns the addresses that the user's own lines give to a node, such as those of point-to-point links. */
export function listCustomInterfaceAddresses(lab: Lab, node: Host): readonly string[] {
  return listCustomLines(lab, node).flatMap(({ line }) => parseAddressLine(line) ?? [])
}

/** Returns the MTU of a node's interface in a network. The user's own lines replace that of the network. */
export function findNodeMtu(lab: Lab, node: Host, network: string): number {
  const main = nodeInterfaceName(lab, node, network)
  const custom = listCustomLines(lab, node).findLast(({ name, line }) => name === main && /^mtu \d+$/.test(line))
  return custom === undefined ? (lab.networks[network]?.mtu ?? 1500) : Number(custom.line.slice('mtu '.length))
}

function parseAddressLine(line: string): string | undefined {
  const [, ip = ''] = /(?:^address|\bip (?:-[46] )?(?:a|addr|address) (?:add|replace)) +([\da-f.:]+)/i.exec(line) ?? []
  return isIpAddressOrCidr(ip) ? ip : undefined
}

const linesCache = new WeakMap<Lab, Map<string, readonly InterfaceLine[]>>()

/** Reads services/interfaces.yaml, imported files and custom files. Cached, because every flow needs the result. */
export function listCustomLines(lab: Lab, node: Host): readonly InterfaceLine[] {
  const byNode = linesCache.get(lab) ?? new Map<string, readonly InterfaceLine[]>()
  const cached = byNode.get(node.name)
  if (cached !== undefined) return cached
  const extra = serviceDefinition<InterfaceOptions>(lab, 'interfaces')?.options?.[node.name] ?? {}
  const lines = [
    ...Object.entries(extra).flatMap(([name, options]) => options.map((line) => ({ name, line }))),
    ...listInterfaceFileStanzas(lab, node).flatMap(({ name, lines: own }) => own.map((line) => ({ name, line }))),
  ]
  linesCache.set(lab, byNode.set(node.name, lines))
  return lines
}

/** Returns the stanzas of the node's imported and custom files in /etc/network/. */
export function listInterfaceFileStanzas(lab: Lab, node: Host): readonly { name: string; lines: readonly string[] }[] {
  return [...Object.entries(lab.asFound ?? {}), ...Object.entries(lab.files)]
    .filter(([path]) => path.includes('/etc/network/interfaces') && isHostSelected(node, path.split('/', 1)))
    .flatMap(([, text]) => parseNetworkInterfacesFile(text))
    .filter(({ kind, options }) => kind === 'iface' || options.length > 0)
    .map(({ words: [name = ''], options }) => ({
      name: name.replace(/:.*/, ''),
      lines: options.map(({ key, value }) => `${key} ${value}`),
    }))
}

type VpnUnderlay = { readonly over?: string; readonly networks?: Readonly<Record<string, { readonly over?: string }>> }

const lowerInterfacesPattern = /^(?:bridge[-_]ports|bond[-_](?:slaves|ports)|vlan[-_]raw[-_]device) ([\w. -]+)$/

/**
 * Returns the NICs through which a node's traffic in a network leaves, below any VPN, VLAN, bridge and bond. A bond
 * whose ports the lab does not list is returned itself.
 */
export function listPhysicalPorts(lab: Lab, node: Host, network: string): readonly string[] {
  const visited = new Set<string>()
  const attachments = Object.values(node.addresses)
  const belowNetwork = (name: string): readonly string[] => {
    const definition = lab.networks[name]
    const attachment = node.addresses[name]
    if (definition === undefined || attachment === undefined || visited.has(name)) return []
    visited.add(name)
    if (definition.carrier === 'physical') return attachment.port === null ? [] : belowPort(attachment.port)
    const vpn = serviceDefinition<VpnUnderlay>(lab, definition.carrier)
    return belowNetwork(vpn?.networks?.[name]?.over ?? vpn?.over ?? lab.management.network)
  }
  const belowPort = (port: string, above: readonly string[] = []): readonly string[] => {
    const parent = withoutVlanTag(port)
    const bridged = attachments.find(({ network: name, port: uplink }) => {
      const { bridge, vlan } = lab.networks[name] ?? {}
      return bridge === parent && vlan === undefined && uplink !== parent
    })
    if (bridged !== undefined) return belowNetwork(bridged.network)
    const bonded = attachments.find((each) => each.bond !== undefined && withoutVlanTag(each.port ?? '') === parent)
    const custom = listCustomLines(lab, node)
      .flatMap(({ name, line }) => (name === parent ? (lowerInterfacesPattern.exec(line)?.[1]?.split(' ') ?? []) : []))
      .filter((name) => name !== 'none' && !above.includes(name))
    if (custom.length > 0) return custom.flatMap((name) => belowPort(name, [...above, parent]))
    return bonded?.bond?.ports ?? [parent]
  }
  return belowNetwork(network)
}

function withoutVlanTag(port: string): string {
  return port.replace(/(?:\.\d+)+$/, '')
}
