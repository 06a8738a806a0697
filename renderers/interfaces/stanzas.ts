/** Builds the stanzas of a node's /etc/network/interfaces. */
import { createHash } from 'node:crypto'
import type { Host, Lab, Attachment } from '../renderer.ts'
import { dhcpLeaseCommentPrefix } from '../shared/formats/interfaces.ts'
import { nodeBridgeName } from '../shared/network/attachments.ts'
import { omitUndefined } from '../shared/collections.ts'
import type { Bond } from '../shared/model/lab.ts'
import { extraIfupdownOptionsForNode, mergeOptionLines, optionKey, type ExtraIfupdownOptions } from './extra-options.ts'

export type InterfacesSettings = {
  readonly links: readonly NodeLink[]
  /** Absent if there are no bonds. */
  readonly bonds?: readonly NodeBond[]
  /** The physical networks that this host is attached to through one of the links. */
  readonly networks: readonly string[]
  /** User-supplied option lines, keyed by interface. Absent if there are none. */
  readonly own?: ExtraIfupdownOptions
}

/** One network interface that ifupdown2 configures. */
export type NodeLink = {
  readonly name: string
  readonly network: string
  /**
   * True if the network is on a physical port. Otherwise a VPN carries the network, and adds its tap device to the
   * bridge itself.
   */
  readonly physical: boolean
  /** A VPN's bridge lists no ports, because ifupdown2 fails on a port that does not exist yet (3.0.0, measured). */
  readonly bridge: {
    readonly ports: readonly string[]
    /** The pattern for bridge-ports-condone-regex: the ports that a reload leaves in the bridge. */
    readonly condone: string
    /** Null if the bridge inherits its MAC address from a physical port. */
    readonly hardwareAddress: string | null
  } | null
  readonly addresses: readonly { readonly ip: string; readonly prefix: number; readonly family: 4 | 6 }[]
  readonly gateways: readonly string[]
  readonly mtu: number | null
  /** Set if a DHCP server assigns the interface's only address and its gateway. */
  readonly byDhcp?: true
}

/** A bond that ifupdown2 creates. */
export type NodeBond = {
  readonly name: string
  readonly ports: readonly string[]
  readonly mode: string
}

export function nodeInterfaceSettings(lab: Lab, host: Host): InterfacesSettings {
  const attachments = Object.values(host.addresses)
  const links = attachments.flatMap((attachment) => buildLink(lab, host.name, attachment) ?? [])
  const networks = links.filter((link) => link.physical).map((link) => link.network)
  // By name, because a VLAN on a bond may repeat the bond's definition.
  const bonds = new Map<string, NodeBond>()
  for (const { port, bond } of attachments) {
    const name = port?.split('.')[0]
    if (name !== undefined && bond !== undefined) bonds.set(name, { name, ports: bond.ports, mode: bond.mode })
  }
  const own = extraIfupdownOptionsForNode(lab, host.name)
  return { links, networks, ...(bonds.size > 0 && { bonds: [...bonds.values()] }), ...(own && { own }) }
}

/** Null for a VPN without a bridge, because the VPN's own tap device has the address. */
function buildLink(lab: Lab, host: string, attachment: Attachment): NodeLink | null {
  const network = lab.networks[attachment.network]
  if (network === undefined) return null
  const physical = network.carrier === 'physical'
  const port = physical ? attachment.port : network.interface
  const bridgeName = nodeBridgeName(network, port)
  const name = bridgeName ?? (physical ? port : null)
  if (name === null || port === null) return null
  const bridgeSettings = {
    ports: physical && port !== network.bridge ? [port] : [],
    condone: condonedPortsPattern(port, physical),
    hardwareAddress: physical ? null : stableMacAddress(network.name, host),
  }
  const bridge = bridgeName === null ? null : bridgeSettings
  const { addresses, gateways, byDhcp } = attachment
  return omitUndefined({ name, network: network.name, physical, bridge, addresses, gateways, mtu: network.mtu, byDhcp })
}

/**
 * Matches the bridge ports that ifupdown2 must keep although the file does not list them: the VPN's tap device, and the
 * ports that Proxmox VE or a container adds for guests. Every ifreload removes all other unlisted ports and sets them
 * down (ifupdown2 3.0.0, addons/bridge.py; measured).
 */
function condonedPortsPattern(port: string, physical: boolean): string {
  const vpnPorts = physical ? [] : [port.replaceAll('.', String.raw`\.`)]
  return `^(${[...vpnPorts, 'tap.*', 'veth.*', 'fwpr.*', 'v.*'].join('|')})$`
}

/**
 * Derives a fixed, locally administered MAC address. Otherwise a bridge takes the lowest address of its ports, and a
 * VPN's tap device gets a new one whenever its daemon starts. Neighbours would then send traffic for the node and its
 * virtual router IP to a stale MAC address (measured: for 11 s).
 */
function stableMacAddress(network: string, host: string): string {
  const digits = createHash('sha256').update(`${network}@${host}`).digest('hex').slice(0, 10)
  return ['02', ...(digits.match(/../g) ?? [])].join(':')
}

export function buildStanzas({ links, bonds = [], own = {} }: InterfacesSettings) {
  const generatedNames = [...bonds, ...links].map(({ name }) => name)
  const others = Object.entries(own).filter(([name]) => !generatedNames.includes(name))
  const isAddress = (line: string) => optionKey(line) === 'address'
  return {
    bonds: bonds.map((bond) => ({ ...bond, lines: mergeOptionLines(ifupdownBondOptionLines(bond), own[bond.name]) })),
    links: links.map((link) => linkStanzas(link, bonds, own[link.name])),
    others: others.map(([name, lines]) => ({ name, method: lines.some(isAddress) ? 'static' : 'manual', lines })),
  }
}

/** As the Proxmox web interface writes them, with bridge options only in the first stanza. */
function linkStanzas(link: NodeLink, bonds: readonly NodeBond[], extraLines: readonly string[] | undefined) {
  const options = link.bridge === null ? [] : bridgeLines(link.bridge)
  if (link.mtu !== null) options.push(`mtu ${link.mtu}`)
  const addressLines = (family: 4 | 6) => [
    ...link.addresses.filter((each) => each.family === family).map(({ ip, prefix }) => `address ${ip}/${prefix}`),
    ...link.gateways.filter((ip) => ip.includes(':') === (family === 6)).map((ip) => `gateway ${ip}`),
  ]
  const stanzas = [
    link.byDhcp === undefined
      ? { name: 'inet', method: 'static', lines: addressLines(4) }
      : { name: 'inet', method: 'dhcp', lines: addressLines(4).map((line) => `${dhcpLeaseCommentPrefix}${line}`) },
    { name: 'inet6', method: 'static', lines: addressLines(6) },
  ].filter(({ lines }) => lines.length > 0)
  const [first = { name: 'inet', method: 'manual', lines: [] }, ...rest] = stanzas
  const families = [{ ...first, lines: mergeOptionLines([...first.lines, ...options], extraLines) }, ...rest]
  // A bond already has a stanza that lists its ports, and ifupdown2 merges all stanzas of an interface.
  const ports = link.bridge?.ports.filter((port) => link.mtu !== null || !bonds.some(({ name }) => name === port)) ?? []
  return { name: link.name, mtu: link.mtu, ports, families }
}

function bridgeLines({ ports, condone, hardwareAddress }: NonNullable<NodeLink['bridge']>): string[] {
  const lines = [`bridge-ports ${ports.join(' ') || 'none'}`, 'bridge-stp off', 'bridge-fd 0']
  lines.push(`bridge-ports-condone-regex ${condone}`)
  if (hardwareAddress !== null) lines.push(`hwaddress ${hardwareAddress}`)
  return lines
}

/**
 * Returns the bond options as the Proxmox web interface writes them. Without "miimon" the kernel does not monitor links
 * (bonding.rst), and the bond would keep sending on a failed port.
 */
export function ifupdownBondOptionLines({ ports, mode }: Bond): readonly string[] {
  const lines = [`bond-slaves ${ports.join(' ')}`, 'bond-miimon 100', `bond-mode ${mode}`]
  if (mode === 'active-backup') lines.push(`bond-primary ${ports[0] ?? ''}`)
  // Hashes IP addresses too. With MAC addresses alone, all traffic to one neighbour would use the same port.
  if (mode === '802.3ad' || mode === 'balance-xor') lines.push('bond-xmit-hash-policy layer2+3')
  return lines
}
