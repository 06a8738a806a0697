/** Checks the physical ports of the nodes, and their bonds. */
import {
  hostLabPath,
  networkLabPath,
  listNodes,
  networksFile,
  type Host,
  type Lab,
  type Attachment,
} from '../../../../renderers/shared/model/lab.ts'
import type { LabDraft } from '../resolve/draft.ts'
import { findNodeMtu, hasHostPrefix } from '../../../../renderers/shared/network/node-links.ts'
import type { Reporter } from '../../../../renderers/shared/model/findings.ts'

/**
 * A node needs a `port` in each physical network, and must not use a port twice. `port` and `line` are not allowed in
 * other networks.
 */
export function checkNodePorts(report: Reporter, { lab }: LabDraft): void {
  const generated = listGeneratedInterfaces(lab)
  for (const node of listNodes(lab)) {
    const owners = new Map<string, string>()
    for (const { network, port, line, gateways } of Object.values(node.addresses)) {
      const here = report.about(hostLabPath(node, 'addresses', network))
      const { carrier, bridge } = lab.networks[network]!
      if (carrier !== 'physical') {
        const describe = (key: string) => `"${network}" is not a physical network, so "${key}:" does not apply`
        if (port !== null) here.at('port').keyError('port-not-physical', describe('port'), 'remove "port:"')
        if (line !== null) here.at('line').keyError('line-not-physical', describe('line'), 'remove "line:"')
        continue
      }
      if (port === null) {
        const message = `"${node.name}" has no port for the physical network "${network}"`
        here.keyError('port-missing', message, 'add "port:", for example { port: eno1, address: … }')
        continue
      }
      // A bridge without a physical port can only connect guests to each other. That cannot be intended if the node has
      // a gateway in this network or is managed through it.
      if (port === bridge && gateways.length === 0 && network !== lab.management.network) continue
      const owner = generated.get(port) ?? owners.get(port)
      const help = 'use the NIC that is connected to this network'
      if (owner === undefined) owners.set(port, `the port of network "${network}"`)
      else here.at('port').error('port-taken', `"${port}" is already ${owner} on "${node.name}"`, help)
    }
  }
}

/** Describes the interfaces and bridges that the lab creates on every node, by name. */
function listGeneratedInterfaces(lab: Lab): ReadonlyMap<string, string> {
  const owners = new Map<string, string>()
  for (const { name, carrier, interface: interfaceName, bridge } of Object.values(lab.networks)) {
    const network = `network "${name}" (${networksFile})`
    if (interfaceName !== null && carrier !== 'physical') owners.set(interfaceName, `the interface of ${network}`)
    if (bridge !== null) owners.set(bridge, `the bridge of ${network}`)
  }
  return owners
}

export function checkLoopbackNotUsedAsNic(report: Reporter, { lab }: LabDraft): void {
  for (const network of Object.values(lab.networks)) {
    for (const key of ['interface', 'bridge'] as const) {
      if (network[key] !== 'lo') continue
      const message = '"lo" is the loopback interface, which cannot reach other hosts'
      report.about(networkLabPath(network.name, key)).error('loopback-interface', message, 'choose another name')
    }
  }
  for (const node of listNodes(lab)) {
    for (const { network, port, addresses } of Object.values(node.addresses)) {
      if (port !== 'lo') continue
      const withSubnet = addresses.filter((address) => !hasHostPrefix(address) && !/^(?:127\.|::1$)/.test(address.ip))
      if (withSubnet.length === 0) continue
      const routed = withSubnet.map(({ ip, family }) => `${ip}/${family === 4 ? 32 : 128}`).join(' and ')
      const message = `with a whole subnet on "lo", ${node.name} cannot reach other hosts in "${network}"`
      const help = `for a routed mesh without a bridge, write ${routed}; otherwise use a NIC that "ip link" lists, for example eno1`
      report.about(hostLabPath(node, 'addresses', network, 'port')).acceptableError('loopback-interface', message, help)
    }
  }
}

/** A VLAN cannot have a larger MTU than its parent port. */
export function checkVlanMtuFitsParentPort(report: Reporter, { lab }: LabDraft): void {
  const mtuOf = (network: string) => lab.networks[network]?.mtu ?? 1500
  const tooSmallParents = new Map<string, string>()
  for (const node of listNodes(lab)) {
    const all = Object.values(node.addresses)
    for (const { network, port } of all) {
      const parent = all.find((other) => other.port !== port && other.port === port?.replace(/\.\d+$/, ''))?.network
      if (parent === undefined || mtuOf(network) <= mtuOf(parent)) continue
      if (findNodeMtu(lab, node, network) > findNodeMtu(lab, node, parent)) tooSmallParents.set(network, parent)
    }
  }
  for (const [network, parent] of tooSmallParents) {
    const message = `"${network}" is a VLAN on the port of "${parent}", whose MTU is only ${mtuOf(parent)}`
    // Interfaces that are configured by hand may have any MTU.
    const isKnown = lab.networks[parent]?.mtu != null || Object.hasOwn(lab.services, 'interfaces')
    const item = report.about(networkLabPath(network, 'mtu'))
    item[isKnown ? 'acceptableError' : 'warning']('mtu-too-large', message, `write  mtu: ${mtuOf(parent)}`)
  }
}

/** A bond must have its own name, be in a physical network, and use ports that nothing else uses. */
export function checkBonds(report: Reporter, { lab }: LabDraft): void {
  for (const node of listNodes(lab))
    for (const attachment of Object.values(node.addresses))
      checkBond(report.about(hostLabPath(node, 'addresses', attachment.network)), lab, node, attachment)
}

function checkBond(report: Reporter, lab: Lab, node: Host, { network, port, bond }: Attachment): void {
  if (bond === undefined) return
  if (lab.networks[network]!.carrier !== 'physical') {
    const message = `"${network}" is not a physical network, so it cannot use a bond`
    return report.at('bond').keyError('bond-not-physical', message, 'remove "bond:"')
  }
  const name = port?.split('.')[0] ?? ''
  if (bond.ports.includes(name)) {
    const message = `"${name}" is a member of the bond, so it cannot also be the bond's name`
    return report.at('port').error('bond-without-name', message, 'give the bond its own name, for example bond0')
  }
  for (const [index, member] of bond.ports.entries()) {
    const owner = findPortOwner(node, member, name)
    if (owner === null) continue
    const message = `"${member}" is already ${owner} on "${node.name}"`
    report.at('bond', 'ports', index).error('bond-port-taken', message, 'list the NICs that are cabled for this bond')
  }
}

/**
 * Describes what else uses a port: another network directly, or another network's bond. A VLAN on the same bond may
 * list the bond's ports again.
 */
function findPortOwner(node: Host, member: string, bondName: string): string | null {
  for (const { network, port, bond } of Object.values(node.addresses)) {
    if (port === member || port?.startsWith(`${member}.`)) return `the port of network "${network}"`
    if (port?.split('.')[0] !== bondName && bond?.ports.includes(member)) return `in the bond of network "${network}"`
  }
  return null
}
