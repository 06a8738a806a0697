/** Checks that a node's VLAN devices and its guests' VLANs fit their bridges. */
import { hostLabPath, type Host, type Lab } from '../renderer.ts'
import { formatDidYouMean } from '../shared/did-you-mean.ts'
import { nodeBridgeName } from '../shared/network/attachments.ts'
import { unique } from '../shared/collections.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import {
  describeNodeInterfaces,
  formatOptionsHelp,
  listBridges,
  listInterfaceNames,
  listPorts,
  locateInterface,
  parseVlanDevice,
  readOption,
  type BridgeUse,
  type NodeInterfaces,
  type UsedInterfaces,
} from './node-interfaces.ts'
import { canBeVlanAware, isVlanAware, vlanAwareLines } from './extra-options.ts'
import { suggestBridge } from './virtual-port-problems.ts'

/**
 * A device such as eno1.20 takes the VLAN's frames before the bridge sees them. That cuts off the guests of a VLAN-aware
 * bridge. On any other bridge Proxmox VE creates that device, which cuts off vmbr0.20.
 */
export function checkVlanPorts(report: Reporter, interfaces: UsedInterfaces): void {
  const errors = collectFindings(hostLabPath(interfaces.node, 'addresses'), (nics) =>
    checkNetworkPorts(nics, interfaces),
  )
  if (errors.length > 0) return report.add(errors)
  const bridges = listBridges(interfaces)
  const tagged = interfaces.uses.filter(({ bridge, vlan }) => vlan !== undefined && bridges.includes(bridge))
  const distinct = new Map(tagged.map((use) => [`${use.bridge}.${use.vlan}`, use]))
  for (const use of distinct.values()) checkVlanDevices(report, interfaces, use)
}

function checkNetworkPorts(report: Reporter, { lab, node, lines, options }: UsedInterfaces): void {
  const networks = Object.keys(node.addresses).map((name) => lab.networks[name])
  for (const { network: name, port } of Object.values(node.addresses)) {
    const network = lab.networks[name]
    if (network?.vlan === undefined || network.bridge === null) continue
    const { bridge, vlan } = network
    const isGenerated = networks.some((other) => other?.bridge === bridge && other.vlan === undefined)
    if (isVlanAware(options[bridge]) && nodeBridgeName(network, port) !== null) {
      const message = `${bridge} is VLAN-aware on ${node.name}, so ${port} would disconnect the guests in "${name}"`
      report.at(name).error('vlan-port', message, `write  port: ${bridge}.${vlan}`)
    } else if (!isVlanAware(lines.get(bridge)) && isGenerated && port === `${bridge}.${vlan}`) {
      const message = `${bridge} is not VLAN-aware on ${node.name}, so ${port} would stop working when a guest in "${name}" starts`
      const help = `remove "port:", or add  vlanAware: [${bridge}]  to services/interfaces.yaml`
      report.at(name).error('vlan-port', message, help)
    }
  }
}

/** The same conflicts among all stanzas, for the VLANs that guests use. */
function checkVlanDevices(report: Reporter, interfaces: UsedInterfaces, { bridge, vlan, host }: BridgeUse): void {
  const { lab, node, lines } = interfaces
  const isAware = isVlanAware(lines.get(bridge))
  const uplinks = listPorts(interfaces, bridge)
  const reused = isAware ? [] : listPorts(interfaces, `${bridge}v${vlan}`)
  const ports = [...lines.keys()].flatMap((name) => listPorts(interfaces, name))
  const makeAware = canBeVlanAware(lab, node.name, bridge)
    ? `add  vlanAware: [${bridge}]  to services/interfaces.yaml`
    : formatOptionsHelp(node.name, bridge, vlanAwareLines)
  for (const name of listInterfaceNames(interfaces)) {
    const device = parseVlanDevice(interfaces, name)
    const at = locateInterface(interfaces, name)
    if (device === null || device.vlan !== vlan || at === null || uplinks.length === 0) continue
    const isInUse = isAware || ports.includes(name) || readOption(interfaces, name, 'address') !== null
    if (device.parent === bridge && !isAware) {
      const message = `${bridge} is not VLAN-aware on ${node.name}, so ${name} stops working when ${host} starts`
      report.about(at).acceptableError('vlan-port', message, makeAware)
    } else if (uplinks.includes(device.parent) && !reused.includes(name) && isInUse) {
      const message = `${name} on ${node.name} takes VLAN ${vlan} away from ${bridge}, where ${host} needs it`
      const help = `use ${bridge}.${vlan} instead of ${name}${isAware ? '' : `, and ${makeAware}`}`
      report.about(at).acceptableError('vlan-port', message, help)
    }
  }
}

/** A VLAN that does not pass to the NIC is only a warning, because guests on the same node still reach each other. */
export function checkBridgeVids(report: Reporter, interfaces: UsedInterfaces): void {
  const { node, lines, options, uses } = interfaces
  const devices = [...lines.keys()].flatMap((name) => parseVlanDevice(interfaces, name) ?? [])
  for (const name of listBridges(interfaces).filter((bridge) => isVlanAware(options[bridge]))) {
    const users = new Map<number, string>()
    for (const { bridge, vlan, host } of uses) if (bridge === name && vlan !== undefined) users.set(vlan, host)
    for (const { parent, vlan } of devices) if (parent === name) users.set(vlan, node.name)
    checkBridge(report, interfaces, name, users)
  }
}

/** In ifupdown2, a port's own bridge-vids and bridge-pvid replace those of its bridge. */
function checkBridge(report: Reporter, interfaces: NodeInterfaces, bridge: string, users: Map<number, string>): void {
  const read = (name: string, keys: string) => readOption(interfaces, name, `bridge-(?:${keys})`)
  const node = interfaces.node.name
  const ports = listPorts(interfaces, bridge)
  if (ports[0] === undefined) return
  const allowedVids = ports.flatMap((port) => [
    ...(read(port, 'vids|trunk|access') ?? read(bridge, 'vids|trunk') ?? []),
    ...(read(port, 'pvid') ?? read(bridge, 'pvid') ?? ['1']),
  ])
  const missing = [...users].filter(([vlan]) => !allowedVids.some((range) => isInRange(vlan, range)))
  if (missing.length === 0) return
  const owner = read(ports[0], 'vids') === null ? bridge : ports[0]
  const vids = [...(read(owner, 'vids|trunk') ?? []), ...missing.map(([vlan]) => vlan)]
  const vlans = missing.map(([vlan, host]) => `${vlan} (used by ${host})`).join(', ')
  const message = `${bridge} on ${node} does not pass VLAN ${vlans} to ${ports.join(', ')}, so that traffic cannot leave the node`
  report.at(owner).warning('vlan-not-on-bridge', message, `write  bridge-vids ${vids.join(' ')}`)
}

function isInRange(vlan: number, range: string): boolean {
  const [first, last = first] = range.split('-')
  return Number(first) <= vlan && vlan <= Number(last)
}

/** Reports each name under "vlanAware" that does not apply to any node, or not to every node that has the bridge. */
export function checkVlanAware(report: Reporter, lab: Lab, nodes: readonly Host[], names: readonly string[]): void {
  if (names.length === 0) return
  const all = nodes.map((node) => describeNodeInterfaces(lab, node))
  const known = all.flatMap((each) => listBridges(each).filter((bridge) => canBeVlanAware(lab, each.node.name, bridge)))
  for (const [index, name] of names.entries()) {
    if (!known.includes(name)) {
      const message = `${name} cannot be VLAN-aware, because it is neither the bridge of an untagged physical network of these nodes, nor has "bridge-ports" under "options"`
      report.at(index).error('unknown-bridge', message, unknownBridgeHelp(lab, name, unique(known), all[0]))
      continue
    }
    for (const { node, lines, options } of all.filter((each) => listBridges(each).includes(name))) {
      if (!Object.hasOwn(options, name) || isVlanAware(lines.get(name)) || canBeVlanAware(lab, node.name, name))
        continue
      const message = `${name} is not VLAN-aware on ${node.name}, because only other nodes have an untagged network on it`
      const help = `add "${vlanAwareLines.join('" and "')}" to the options of ${name} on ${node.name}`
      report.at(index).warning('no-effect', message, help)
    }
  }
}

function unknownBridgeHelp(lab: Lab, name: string, known: readonly string[], example?: NodeInterfaces): string {
  const isNamed = Object.values(lab.networks).some(({ bridge, carrier }) => bridge === name && carrier === 'physical')
  if (isNamed && example !== undefined) return `${suggestBridge(example, name, false)}; do likewise for each node`
  if (known.length === 0) return `add  bridge: ${name}  to the nodes' physical network in networks.yaml`
  return formatDidYouMean(name, known, 'bridge')
}
