/** Answers which interfaces a node has, from its rendered and sourced stanzas, and which of them its guests use. */
import { hostLabPath, serviceLabPath, serviceDefinition, type Host, type Lab, type LabPath } from '../renderer.ts'
import { listInterfaceFileStanzas } from '../shared/network/node-links.ts'
import { unique } from '../shared/collections.ts'
import { locateGuestNic } from '../shared/network/attachments.ts'
import { optionKey, type ExtraIfupdownOptions } from './extra-options.ts'
import { buildStanzas, nodeInterfaceSettings } from './stanzas.ts'

export interface NodeInterfaces {
  readonly node: Host
  /** The lines of each interface that has a stanza. ifupdown2 merges the stanzas of an interface from all files. */
  readonly lines: ReadonlyMap<string, readonly string[]>
  /** The lines that come from "options" and "vlanAware". */
  readonly options: ExtraIfupdownOptions
  /** The virtual interfaces that a stanza creates. Any stanza in a custom file counts. */
  readonly created: ReadonlySet<string>
}

const creatingOptionPattern =
  /^(?:bridge-ports|ovs-type|vlan-raw-device|bond-slaves|bond-ports|slaves|link-type|pre-up)$/

export function describeNodeInterfaces(lab: Lab, node: Host): NodeInterfaces {
  const settings = nodeInterfaceSettings(lab, node)
  const { bonds, links, others } = buildStanzas(settings)
  const custom = listInterfaceFileStanzas(lab, node)
  const generated = links.flatMap(({ name, mtu, ports, families }) => [
    ...ports.map((port) => ({ name: port, lines: mtu === null ? [] : [`mtu ${mtu}`] })),
    { name, lines: families.flatMap((family) => family.lines) },
  ])
  const lines = new Map<string, readonly string[]>()
  for (const { name, lines: own } of [...bonds, ...generated, ...others, ...custom])
    lines.set(name, [...(lines.get(name) ?? []), ...own])
  const created = [...lines].filter(([, own]) => own.some((line) => creatingOptionPattern.test(optionKey(line))))
  const names = [...created.map(([name]) => name), ...custom.map(({ name }) => name)]
  return { node, lines, options: settings.own ?? {}, created: new Set(names) }
}

/** Returns the values of an option, or null if no line sets it. `key` is a regular expression with hyphens. */
export function readOption({ lines }: NodeInterfaces, name: string, key: string): readonly string[] | null {
  const pattern = new RegExp(`^(?:${key})$`)
  const matching = (lines.get(name) ?? []).filter((line) => pattern.test(optionKey(line)))
  return matching.length === 0 ? null : matching.flatMap((line) => line.replace(/ #.*/, '').split(/[ ,]+/).slice(1))
}

/** Linux bridges only, not those of Open vSwitch. */
export function listBridges(interfaces: NodeInterfaces): readonly string[] {
  return [...interfaces.lines.keys()].filter((name) => readOption(interfaces, name, 'bridge-ports') !== null)
}

/** Returns the ports of a bridge or bond. Empty if a pattern selects them. */
export function listPorts(interfaces: NodeInterfaces, name: string): readonly string[] {
  const ports = readOption(interfaces, name, 'bridge-ports|bond-slaves|bond-ports|slaves') ?? []
  return ports.some((port) => ['none', 'regex', 'glob', 'all'].includes(port)) ? [] : ports
}

/** Returns null if the interface is not a VLAN on another one. */
export function parseVlanDevice(interfaces: NodeInterfaces, name: string): { parent: string; vlan: number } | null {
  const [, prefix, number] = /^(?:(.+)\.|vlan)(\d+)$/.exec(name) ?? []
  const parent = readOption(interfaces, name, 'vlan-raw-device')?.[0] ?? prefix
  const vlan = readOption(interfaces, name, 'vlan-id')?.[0] ?? number
  return parent === undefined || vlan === undefined ? null : { parent, vlan: Number(vlan) }
}

/** Lists every interface that has a stanza or is a port, because ifupdown2 creates a port such as eno1.20 without one. */
export function listInterfaceNames(interfaces: NodeInterfaces): readonly string[] {
  return unique([...interfaces.lines.keys()].flatMap((name) => [name, ...listPorts(interfaces, name)]))
}

/** Returns where the lab names an interface, or null if only a custom file does. */
export function locateInterface({ node, options }: NodeInterfaces, name: string): LabPath | null {
  const attachment = Object.values(node.addresses).find(({ port }) => port === name)
  if (attachment !== undefined) return hostLabPath(node, 'addresses', attachment.network, 'port')
  const stanza = Object.hasOwn(options, name)
    ? name
    : Object.keys(options).find((key) => options[key]?.some((line) => line.split(' ').includes(name)))
  return stanza === undefined ? null : serviceLabPath('interfaces', 'options', node.name, stanza)
}

/** Proxmox VE's names for the bridges in /etc/network/interfaces. Others, such as SDN VNets, are defined elsewhere. */
export function isBridgeName(name: string): boolean {
  return /^vmbr\d+$/.test(name)
}

export function formatOptionsHelp(node: string, name: string, lines: readonly string[]): string {
  return `add  options: { ${node}: { ${name}: [${lines.join(', ')}] } }  to services/interfaces.yaml`
}

/** What the checks of one node's stanzas need. */
export interface UsedInterfaces extends NodeInterfaces {
  readonly lab: Lab
  readonly uses: readonly BridgeUse[]
}

/** One of the guests that use this bridge with this VLAN and MTU. */
export interface BridgeUse {
  readonly bridge: string
  readonly vlan: number | undefined
  readonly mtu: number
  readonly host: string
  readonly network: string
  /** False if the guest only fails over to the node. */
  readonly isHome: boolean
}

interface HaDefinition {
  readonly resources: object
  readonly placement?: Readonly<Record<string, { guests: readonly string[]; nodes: object; only?: boolean }>>
}

/** Returns a function that lists the uses on a node. The guests are read once, because there may be thousands. */
export function indexBridgeUses(lab: Lab): (node: string) => readonly BridgeUse[] {
  // The key null has the guests that may fail over to any node.
  const byNode = new Map<string | null, Map<string, BridgeUse>>()
  for (const host of Object.values(lab.hosts).filter(({ guest }) => guest !== null)) {
    for (const nic of Object.values(host.addresses).filter(({ network }) => Object.hasOwn(lab.networks, network))) {
      const { bridge, vlan, mtu: networkMtu } = locateGuestNic(lab, nic)
      if (bridge === null) continue
      const mtu = Number(nic.options?.['mtu'] ?? (nic.inherit === false ? null : networkMtu))
      for (const node of [host.guest!.node, ...listFailoverNodes(lab, host)]) {
        const use = { bridge, vlan, mtu, host: host.name, network: nic.network, isHome: node === host.guest!.node }
        const uses = byNode.get(node) ?? new Map<string, BridgeUse>()
        byNode.set(node, uses.set(`${bridge}.${vlan} ${mtu} ${use.isHome}`, use))
      }
    }
  }
  return (node) => [null, node].flatMap((key) => [...(byNode.get(key)?.values() ?? [])])
}

function listFailoverNodes(lab: Lab, { name, guest }: Host): readonly (string | null)[] {
  const { resources = {}, placement = {} } = serviceDefinition<{ ha?: HaDefinition }>(lab, 'proxmox')?.ha ?? {}
  if (guest?.lossMinutes === undefined && !Object.hasOwn(resources, name)) return []
  const strict = Object.values(placement).find(({ guests, only }) => only === true && guests.includes(name))
  return strict === undefined ? [null] : Object.keys(strict.nodes)
}
