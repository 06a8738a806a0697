/** Finds interfaces that something uses but nothing creates, and ports that are used twice. */
import { hostLabPath, type Finding } from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import { acceptableErrorFinding, type Reporter } from '../shared/model/findings.ts'
import { ifupdownBondOptionLines } from './stanzas.ts'
import {
  formatOptionsHelp,
  isBridgeName,
  listInterfaceNames,
  listPorts,
  locateInterface,
  parseVlanDevice,
  readOption,
  type NodeInterfaces,
  type UsedInterfaces,
} from './node-interfaces.ts'
import { vlanAwareLines } from './extra-options.ts'

export function checkInterfacePorts(report: Reporter, interfaces: UsedInterfaces): void {
  const missingBridges = new Set<string>()
  for (const port of listUsedPorts(interfaces)) checkDefined(report, interfaces, port, missingBridges)
  checkGuestBridges(report, interfaces, missingBridges)
  checkSharedPorts(report, interfaces)
  checkAddressesOnPorts(report.about(hostLabPath(interfaces.node, 'addresses')), interfaces)
}

/** The ports of the node's networks come first. A stanza that only sets options of its own interface uses no port. */
function listUsedPorts(interfaces: NodeInterfaces): readonly string[] {
  const names = listInterfaceNames(interfaces)
  const used = Object.values(interfaces.node.addresses).flatMap(({ port }) => names.filter((name) => name === port))
  for (const name of names) {
    if (parseVlanDevice(interfaces, name) !== null) used.push(name)
    used.push(...listPorts(interfaces, name))
  }
  return unique(used)
}

/**
 * Name patterns of virtual ports, each with the ifupdown2 options that create such a port
 * (ifupdown-addons-interfaces(5)). A VLAN named like eno1.100 needs no options.
 */
const virtualPortHints: readonly (readonly [name: RegExp, lines: string])[] = [
  [/^vlan\d/, '"vlan-raw-device eno1"'],
  [/^wg/, '"pre-up ip link add $IFACE type wireguard" and "pre-up wg setconf $IFACE /etc/wireguard/$IFACE.conf"'],
]

/**
 * The renderer writes only a port's name, and ifupdown2 sets a bond without members down (3.0.0). These are only
 * warnings, because a file outside the lab may define the interface.
 */
function checkDefined(report: Reporter, interfaces: UsedInterfaces, port: string, missingBridges: Set<string>): void {
  const { lab, node, created } = interfaces
  const at = locateInterface(interfaces, port)
  const name = findBaseInterface(interfaces, port)
  if (at === null || created.has(name) || (port.includes('.') && created.has(port))) return
  const warn = (message: string, help: string) => report.about(at).warning('port-not-made', message, help)
  const isAttached = at.path[0] === 'addresses'
  const effect = `${isAttached ? `${node.name} will lose this network` : `it will not work on ${node.name}`} unless a file on the host defines`
  if (/^(?:bond|team)/.test(name)) {
    const help = isAttached
      ? 'list them next to "port:", for example  bond: { ports: [eno1, eno2] }'
      : `with the NICs of the bond, ${formatOptionsHelp(node.name, name, ['bond-slaves eno2 eno3', 'bond-miimon 100', 'bond-mode active-backup'])}`
    return warn(`the lab does not list the ports of "${name}", so ${effect} them`, help)
  }
  // A bridge with another name may be an SDN VNet, which the node's own management address cannot depend on.
  if (/^(?:vm)?br\d+$/.test(name) || lab.networks[lab.management.network]?.bridge === name) {
    if (missingBridges.has(name)) return
    missingBridges.add(name)
    const subject = name === port ? `${port} is a bridge` : `${port} is a VLAN on ${name}`
    const help = suggestBridge(interfaces, name, name !== port)
    return warn(`${subject}, which the lab does not define, so ${effect} it`, help)
  }
  const lines = virtualPortHints.find(([pattern]) => pattern.test(port))?.[1]
  if (lines === undefined || !isAttached || created.has(port)) return
  const help = `add /etc/network/interfaces.d/${port} for ${node.name} as a custom file (services/custom.yaml), containing "iface ${port} inet manual" with ${lines}`
  warn(`"${port}" is not a physical NIC and the lab does not define it, so ${effect} it`, help)
}

function checkGuestBridges(report: Reporter, interfaces: UsedInterfaces, missingBridges: Set<string>): void {
  const { node, created, uses } = interfaces
  for (const { bridge, host, network, isHome } of uses) {
    if (!isHome || !isBridgeName(bridge) || created.has(bridge) || missingBridges.has(bridge)) continue
    missingBridges.add(bridge)
    const message = `the lab does not define the bridge ${bridge} on ${node.name}, so ${host} cannot start unless a file on the node defines it`
    const at = hostLabPath({ name: host, kind: 'guest' }, 'addresses', network)
    report.about(at).warning('unknown-bridge', message, suggestBridge(interfaces, bridge, false))
  }
}

function findBaseInterface(interfaces: NodeInterfaces, name: string): string {
  return (parseVlanDevice(interfaces, name)?.parent ?? name).replace(/(?:\.\d+)+$/, '')
}

/** The lab does not know the node's NICs, so the help has an example that nothing else uses. */
export function suggestBridge(interfaces: NodeInterfaces, bridge: string, isVlanAware: boolean): string {
  const used = listInterfaceNames(interfaces)
  // Proxmox VE reuses a bridge such as vmbr0v20 if its port is a VLAN on the port of vmbr0.
  const vlanPort = used.flatMap((name) => (name.startsWith(`${bridge}v`) ? listPorts(interfaces, name) : []))[0]
  let number = 1
  while (used.includes(`eno${number}`)) number++
  const nic = vlanPort === undefined ? `eno${number}` : findBaseInterface(interfaces, vlanPort)
  const lines = [`bridge-ports ${nic}`, 'bridge-stp off', 'bridge-fd 0', ...(isVlanAware ? vlanAwareLines : [])]
  const hint = vlanPort === undefined ? `, and replace ${nic} with the bridge's NIC` : ''
  return `${formatOptionsHelp(interfaces.node.name, bridge, lines)}${hint}`
}

/** An interface can be the port of only one bridge or bond. The rules for nodes cover the generated stanzas. */
function checkSharedPorts(report: Reporter, interfaces: NodeInterfaces): void {
  const { node, lines, options } = interfaces
  const names = [...lines.keys()]
  for (const name of Object.keys(options)) {
    const others = names.slice(0, names.indexOf(name)).concat(names.filter((each) => !Object.hasOwn(options, each)))
    for (const port of listPorts(interfaces, name)) {
      const other = others.find((each) => each !== name && listPorts(interfaces, each).includes(port))
      if (other === undefined) continue
      const message = `${port} is a port of both ${other} and ${name} on ${node.name}, so one of them loses it`
      report.at(name).acceptableError('port-taken', message, `give ${name} or ${other} another NIC`)
    }
  }
}

/** A bridge or bond takes all untagged frames of its ports, so an address on a port is unreachable. */
function checkAddressesOnPorts(report: Reporter, interfaces: UsedInterfaces): void {
  const { lab, node, options } = interfaces
  for (const { network, port } of Object.values(node.addresses)) {
    if (port === null || readOption(interfaces, port, 'address') === null) continue
    const owner = Object.keys(options).find((name) => listPorts(interfaces, name).includes(port))
    if (owner === undefined) continue
    const { bridge, vlan } = lab.networks[network] ?? {}
    const message = `${port} is a port of ${owner}, so ${node.name} loses its address in "${network}"`
    const help = `write  port: ${bridge === owner && vlan !== undefined ? `${owner}.${vlan}` : owner}  or give ${owner} another NIC`
    report.at(network, 'port').acceptableError('port-taken', message, help)
  }
}

/** "bond" applies to the interface that "port" names, so with a port such as vmbr0.100 the bond takes the bridge's name. */
export function findBondsNamedAsBridges({ lab, node }: UsedInterfaces): readonly Finding[] {
  return Object.values(node.addresses).flatMap(({ network, port, bond }) => {
    const { bridge } = lab.networks[network] ?? {}
    if (bond === undefined || bridge == null || port?.split('.')[0] !== bridge) return []
    const message = `"bond" turns ${bridge} on ${node.name} into a bond instead of a bridge, so guests cannot connect to it`
    const lines = ifupdownBondOptionLines(bond).join(', ')
    const help = `remove "bond:", and write  options: { ${node.name}: { bond0: [${lines}], ${bridge}: [bridge-ports bond0, bridge-stp off, bridge-fd 0, ${vlanAwareLines.join(', ')}] } }  in services/interfaces.yaml`
    return [acceptableErrorFinding('port-taken', hostLabPath(node, 'addresses', network, 'bond'), message, help)]
  })
}
