import {
  errorFinding,
  hostLabPath,
  serviceLabPath,
  warningFinding,
  type Finding,
  type Host,
  type Lab,
} from '../renderer.ts'
import { formatDidYouMeanHelp } from '../shared/did-you-mean.ts'
import { nodeBridgeName } from '../shared/network/guest-networks.ts'
import { unique } from '../shared/collections.ts'
import type { BridgeUse } from './bridge-uses.ts'
import { canBeVlanAware } from './extra-options.ts'
import {
  describeNodeInterfaces,
  formatOptionsHelp,
  listBridges,
  listInterfaceNames,
  listPorts,
  locateInterface,
  parseVlanDevice,
  readOption,
  type NodeInterfaces,
} from './node-interfaces.ts'
import { isVlanAware, vlanAwareLines } from './vlan-aware.ts'
import { suggestBridge } from './virtual-port-problems.ts'

/**
 * Checks that a node's VLAN devices fit their bridges. A device such as eno1.20 takes the VLAN's frames before the
 * bridge sees them. That cuts off the guests of a VLAN-aware bridge. On any other bridge Proxmox VE creates that
 * device, which cuts off vmbr0.20.
 */
export function validateVlanPorts(
  lab: Lab,
  interfaces: NodeInterfaces,
  uses: readonly BridgeUse[],
): readonly Finding[] {
  const errors = checkNetworkPorts(lab, interfaces)
  if (errors.length > 0) return errors
  const bridges = listBridges(interfaces)
  const tagged = uses.filter(({ bridge, vlan }) => vlan !== undefined && bridges.includes(bridge))
  const distinct = new Map(tagged.map((use) => [`${use.bridge}.${use.vlan}`, use]))
  return [...distinct.values()].flatMap((use) => checkVlanDevices(lab, interfaces, use))
}

function checkNetworkPorts(lab: Lab, { node, lines, options }: NodeInterfaces): readonly Finding[] {
  return Object.values(node.addresses).flatMap(({ network: name, port }) => {
    const network = lab.networks[name]
    if (network?.vlan === undefined || network.bridge === null) return []
    const { bridge, vlan } = network
    const isGenerated = Object.keys(node.addresses).some((other) => {
      return lab.networks[other]?.bridge === bridge && lab.networks[other].vlan === undefined
    })
    const at = hostLabPath(node, 'addresses', name)
    if (isVlanAware(options[bridge]) && nodeBridgeName(network, port) !== null) {
      const message = `${bridge} is VLAN-aware on ${node.name}, so ${port} would disconnect the guests in "${name}"`
      return [errorFinding('vlan-port', at, message, `write  port: ${bridge}.${vlan}`)]
    }
    if (isVlanAware(lines.get(bridge)) || !isGenerated || port !== `${bridge}.${vlan}`) return []
    const message = `${bridge} is not VLAN-aware on ${node.name}, so ${port} would stop working when a guest in "${name}" starts`
    const help = `remove "port:", or add  vlanAware: [${bridge}]  to services/interfaces.yaml`
    return [errorFinding('vlan-port', at, message, help)]
  })
}

/** The same conflicts among all stanzas, for the VLANs that guests use. */
function checkVlanDevices(lab: Lab, interfaces: NodeInterfaces, { bridge, vlan, host }: BridgeUse): readonly Finding[] {
  const [node, isAware] = [interfaces.node.name, isVlanAware(interfaces.lines.get(bridge))]
  const uplinks = listPorts(interfaces, bridge)
  const reused = isAware ? [] : listPorts(interfaces, `${bridge}v${vlan}`)
  const ports = [...interfaces.lines.keys()].flatMap((name) => listPorts(interfaces, name))
  const makeAware = canBeVlanAware(lab, node, bridge)
    ? `add  vlanAware: [${bridge}]  to services/interfaces.yaml`
    : formatOptionsHelp(node, bridge, vlanAwareLines)
  return listInterfaceNames(interfaces).flatMap((name) => {
    const [device, at] = [parseVlanDevice(interfaces, name), locateInterface(interfaces, name)]
    if (device === null || device.vlan !== vlan || at === null || uplinks.length === 0) return []
    if (device.parent === bridge && !isAware) {
      const message = `${bridge} is not VLAN-aware on ${node}, so ${name} stops working when ${host} starts`
      return [warningFinding('vlan-port', at, message, makeAware)]
    }
    const isInUse = isAware || ports.includes(name) || readOption(interfaces, name, 'address') !== null
    if (!uplinks.includes(device.parent) || reused.includes(name) || !isInUse) return []
    const message = `${name} on ${node} takes VLAN ${vlan} away from ${bridge}, where ${host} needs it`
    const help = `use ${bridge}.${vlan} instead of ${name}${isAware ? '' : `, and ${makeAware}`}`
    return [warningFinding('vlan-port', at, message, help)]
  })
}

/** Reports each name under "vlanAware" that does not apply to any node, or not to every node that has the bridge. */
export function validateVlanAwareBridges(
  lab: Lab,
  nodes: readonly Host[],
  names: readonly string[],
): readonly Finding[] {
  if (names.length === 0) return []
  const bridges = nodes.flatMap((node) => {
    const interfaces = describeNodeInterfaces(lab, node)
    return listBridges(interfaces).map((bridge) => ({
      ...interfaces,
      bridge,
      applies: canBeVlanAware(lab, node.name, bridge),
    }))
  })
  const known = unique(bridges.flatMap(({ bridge, applies }) => (applies ? [bridge] : [])))
  return names.flatMap((name, index) => {
    const at = serviceLabPath('interfaces', 'vlanAware', index)
    if (known.includes(name)) {
      const skipped = bridges.filter(
        ({ bridge, lines, options }) =>
          bridge === name && Object.hasOwn(options, name) && !isVlanAware(lines.get(name)),
      )
      return skipped.flatMap(({ node, applies }) => {
        const message = `${name} is not VLAN-aware on ${node.name}, because only other nodes have an untagged network on it`
        const help = `add "${vlanAwareLines.join('" and "')}" to the options of ${name} on ${node.name}`
        return applies ? [] : [warningFinding('no-effect', at, message, help)]
      })
    }
    const message = `${name} cannot be VLAN-aware, because it is neither the bridge of an untagged physical network of these nodes, nor has "bridge-ports" under "options"`
    const isNamed = Object.values(lab.networks).some(({ bridge, carrier }) => bridge === name && carrier === 'physical')
    const help =
      isNamed && nodes[0] !== undefined
        ? `${suggestBridge(describeNodeInterfaces(lab, nodes[0]), name, false)}; do likewise for each node`
        : known.length === 0
          ? `add  bridge: ${name}  to the nodes' physical network in networks.yaml`
          : formatDidYouMeanHelp(name, known, 'bridge')
    return [errorFinding('unknown-bridge', at, message, help)]
  })
}
