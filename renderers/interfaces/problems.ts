/** Checks the hosts, routes, MTUs and options of the service, and runs the checks of ports and VLANs. */
import {
  hostLabPath,
  selectServiceHosts,
  isAsFound,
  listNodes,
  serviceDefinition,
  serviceLabPath,
  warningFinding,
  setDifference,
  type Finding,
  type Host,
  type Lab,
  type Renderer,
  type InterfaceAddress,
} from '../renderer.ts'
import { findContainingSubnet } from '../shared/network/subnet.ts'
import { unknownHostErrors } from '../shared/unknown-name.ts'
import { isRoutedAttachment, listCustomLines } from '../shared/network/node-links.ts'
import { formatDidYouMean } from '../shared/did-you-mean.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import {
  indexBridgeUses,
  describeNodeInterfaces,
  listInterfaceNames,
  listPorts,
  parseVlanDevice,
  readOption,
  isBridgeName,
  type NodeInterfaces,
  type UsedInterfaces,
} from './node-interfaces.ts'
import { findBondsNamedAsBridges, checkInterfacePorts } from './virtual-port-problems.ts'
import type { InterfacesService } from './schema.ts'
import { checkVlanAware, checkVlanPorts, checkBridgeVids } from './vlan-problems.ts'

/** Reports hosts that do not exist or are not nodes, and virtual ports that nothing creates. */
export function validateInterfacesService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<InterfacesService>(lab, 'interfaces')
  if (service === null) return []
  const hosts = selectServiceHosts(lab, service.hosts)
  const nodes = hosts.filter(({ kind }) => kind === 'node')
  const listUses = indexBridgeUses(lab)
  return collectFindings(serviceLabPath('interfaces'), (report) => {
    report.add(unknownHostErrors(lab, service.hosts, report.at('hosts').location))
    for (const { name } of hosts.filter(({ kind }) => kind === 'guest')) {
      const message = `"${name}" is a guest, so its network is configured by its node`
      report.at('hosts').error('interfaces-of-a-guest', message, 'list only nodes')
    }
    for (const node of nodes) {
      checkRoutes(report.about(hostLabPath(node, 'addresses')), lab, node)
      if (isAsFound(lab, node.name, '/etc/network/interfaces')) continue
      const interfaces = { ...describeNodeInterfaces(lab, node), lab, uses: listUses(node.name) }
      checkStanzas(report.at('options', node.name), interfaces)
    }
    checkVlanAware(report.at('vlanAware'), lab, nodes, service.vlanAware ?? [])
    report.add(findUnusedOptions(lab, service, hosts))
  })
}

/**
 * Reports a node without a gateway that has peers in another subnet. This is only a warning if a custom file or
 * "options" may add the route.
 */
function checkRoutes(report: Reporter, lab: Lab, host: Host): void {
  const attachments = Object.values(host.addresses)
  if (attachments.some(({ gateways, byDhcp }) => gateways.length > 0 || byDhcp === true)) return
  const lines = listCustomLines(lab, host).map(({ line }) => line)
  if (lines.some((line) => line.startsWith('gateway '))) return
  const hasOwnRoutes = () =>
    isAsFound(lab, host.name, '/etc/network/interfaces') ||
    [...lines, ...Object.values(lab.files)].some((text) => /\b(?:gateway|route)\b/i.test(text))
  for (const { network, addresses } of attachments.filter(({ port }) => port !== null)) {
    const subnets = addresses.map(({ ip, prefix }) => `${ip}/${prefix}`)
    const isRemote = ({ ip }: InterfaceAddress) => findContainingSubnet(ip, subnets) === null
    const remoteNode = listNodes(lab, network).find((node) => node.addresses[network]?.addresses.every(isRemote))
    if (remoteNode === undefined || isRoutedAttachment(lab, host, network)) continue
    const message = `${host.name} has no gateway, so it cannot reach ${remoteNode.name}, which is in another subnet`
    const help = 'add "gateway:" with the address of its router'
    // The route may be unnecessary if a second network connects the same nodes.
    if (network !== lab.management.network || hasOwnRoutes()) report.at(network).warning('no-route', message, help)
    else report.at(network).error('no-route', message, help)
  }
}

function checkStanzas(report: Reporter, interfaces: UsedInterfaces): void {
  // The other checks would report only the consequences.
  const misnamed = findBondsNamedAsBridges(interfaces)
  if (misnamed.length > 0) return report.add(misnamed)
  for (const check of [checkInterfacePorts, checkVlanPorts, checkBridgeVids, checkMtus]) check(report, interfaces)
}

/**
 * Neither a VLAN nor a guest's NIC can have a larger MTU than the interface below it. The rules for networks cover the
 * generated stanzas.
 */
function checkMtus(report: Reporter, interfaces: UsedInterfaces): void {
  const { node, lines, options, uses } = interfaces
  const hasOption = (name: string, pattern: RegExp) => options[name]?.some((line) => pattern.test(line)) === true
  const isSizedByOptions = (name: string) => hasOption(name, /^(?:mtu|bridge[-_]ports|bond[-_]slaves) /)
  const needs: { user: string; parent: string; mtu: number }[] = []
  for (const { bridge, host, mtu } of uses)
    if (isSizedByOptions(bridge)) needs.push({ user: host, parent: bridge, mtu })
  for (const name of listInterfaceNames(interfaces)) {
    const parent = parseVlanDevice(interfaces, name)?.parent
    if (parent !== undefined && lines.has(parent) && (isSizedByOptions(parent) || hasOption(name, /^mtu /)))
      needs.push({ user: name, parent, mtu: readMtu(interfaces, name) ?? 0 })
  }
  // The largest need of each parent is reported, so that one change is enough.
  const largest = new Map(needs.toSorted((a, b) => a.mtu - b.mtu).map((need) => [need.parent, need]))
  for (const { user, parent, mtu } of largest.values()) {
    const ports = listPorts(interfaces, parent)
    const available = findEffectiveMtu(interfaces, parent)
    const message = `${user} has the MTU ${mtu}, but ${parent} on ${node.name} has only ${available}`
    const help = `write "mtu ${mtu}" in the options of ${[parent, ...ports].join(' and ')}, or lower the MTU of ${user}`
    if (mtu > available)
      report.at(Object.hasOwn(options, parent) ? parent : user).acceptableError('mtu-too-large', message, help)
  }
}

/** Without an MTU of its own, a VLAN has that of its parent, and a bridge the smallest of its ports. A bond sets that of its ports. */
function findEffectiveMtu(interfaces: NodeInterfaces, name: string, above: readonly string[] = []): number {
  const isBridge = readOption(interfaces, name, 'bridge-ports') !== null
  const below = isBridge ? listPorts(interfaces, name) : [parseVlanDevice(interfaces, name)?.parent ?? []].flat()
  const mtus = above.includes(name) ? [] : below.map((each) => findEffectiveMtu(interfaces, each, [...above, name]))
  return readMtu(interfaces, name) ?? (mtus.length === 0 ? 1500 : Math.min(...mtus))
}

function readMtu(interfaces: NodeInterfaces, name: string): number | null {
  const value = readOption(interfaces, name, 'mtu')?.at(-1)
  return value === undefined ? null : Number(value)
}

/** Finds lines that would not reach their node or bridge. These are warnings, because the lab deploys without them. */
function findUnusedOptions(lab: Lab, { options = {} }: InterfacesService, hosts: readonly Host[]): readonly Finding[] {
  return collectFindings(serviceLabPath('interfaces', 'options'), (report) => {
    for (const [name, lines] of Object.entries(options)) {
      const host = hosts.find((each) => each.name === name)
      if (host === undefined) reportIgnoredOptions(report.at(name), lab, name)
      else checkBridgeNames(report.at(name), describeNodeInterfaces(lab, host), Object.keys(lines))
    }
  })
}

function reportIgnoredOptions(report: Reporter, lab: Lab, name: string): void {
  const describe = (reason: string) => `these options are ignored, because ${reason}`
  const nodes = listNodes(lab).map((node) => node.name)
  if (nodes.includes(name))
    return report.keyWarning(
      'no-effect',
      describe(`"hosts" does not include ${name}`),
      `add ${name} to "hosts", or remove its options`,
    )
  const members = selectServiceHosts(lab, [name]).filter(({ kind }) => kind === 'node')
  const help = `move them under the name of each node: ${members.map((node) => node.name).join(', ')}`
  if (members.length > 0)
    report.acceptableKeyError('unknown-host', describe(`"${name}" is a group and not a node`), help)
  else
    report.acceptableKeyError(
      'unknown-host',
      describe(`there is no node "${name}"`),
      formatDidYouMean(name, nodes, 'node'),
    )
}

function checkBridgeNames(report: Reporter, { node, created }: NodeInterfaces, names: readonly string[]): void {
  for (const name of setDifference(names, created).filter(isBridgeName)) {
    const message = `no untagged network of ${node.name} has the bridge ${name}, and these lines give it no ports`
    const help = 'correct the name, or define the bridge with a line such as "bridge-ports eno2" or "bridge-ports none"'
    report.at(name).keyWarning('unknown-bridge', message, help)
  }
}

/**
 * Warns about VLANs and bonds in a lab without the interfaces service, because no installer creates them. Each is
 * reported once, at the first node that uses it.
 */
export const warnOfUnmanagedVlansAndBonds: NonNullable<Renderer['missed']> = ({ hosts }) => {
  const nodes = Object.values(hosts).filter(({ kind }) => kind !== 'guest')
  const nics = nodes.flatMap((host) => Object.values(host.addresses).map((nic) => ({ host, ...nic })))
  const virtual = nics.filter(({ port, bond }) => port !== null && (bond !== undefined || /\.\d+$/.test(port)))
  return [...Map.groupBy(virtual, ({ port }) => port)].map(([port, uses]) => {
    const { host, network } = uses[0]!
    const message = `quorate will not create ${port} on ${uses.map((use) => use.host.name).join(', ')}, because the lab does not manage /etc/network/interfaces`
    const help =
      'add "hosts: [nodes]" to services/interfaces.yaml, or create the interface on the nodes manually and accept this warning in lab.yaml'
    return warningFinding('port-not-set-up', hostLabPath(host, 'addresses', network, 'port'), message, help)
  })
}
