/** Finds MTUs that do not fit the stanzas under "options". The rules for networks cover the generated stanzas. */
import { serviceLabPath, warningFinding, type Finding } from '../renderer.ts'
import type { BridgeUse } from './bridge-uses.ts'
import { listInterfaceNames, listPorts, parseVlanDevice, readOption, type NodeInterfaces } from './node-interfaces.ts'

/** Neither a VLAN nor a guest's NIC can have a larger MTU than the interface below it. */
export function findMtuProblems(interfaces: NodeInterfaces, uses: readonly BridgeUse[]): readonly Finding[] {
  const { node, lines, options } = interfaces
  const hasOption = (name: string, pattern: RegExp) => options[name]?.some((line) => pattern.test(line)) === true
  const isSizedByOptions = (name: string) => hasOption(name, /^(?:mtu|bridge[-_]ports|bond[-_]slaves) /)
  const vlans = listInterfaceNames(interfaces).flatMap((name) => {
    const parent = parseVlanDevice(interfaces, name)?.parent
    if (parent === undefined || !lines.has(parent) || !(isSizedByOptions(parent) || hasOption(name, /^mtu /))) return []
    return [{ user: name, parent, mtu: readMtu(interfaces, name) ?? 0 }]
  })
  const guests = uses.flatMap(({ bridge, host, mtu }) =>
    isSizedByOptions(bridge) ? [{ user: host, parent: bridge, mtu }] : [],
  )
  // The largest need of each parent is reported, so that one change is enough.
  const needs = new Map([...guests, ...vlans].toSorted((a, b) => a.mtu - b.mtu).map((need) => [need.parent, need]))
  return [...needs.values()].flatMap(({ user, parent, mtu }) => {
    const ports = listPorts(interfaces, parent)
    const available = findEffectiveMtu(interfaces, parent)
    if (!(mtu > available)) return []
    const message = `${user} has the MTU ${mtu}, but ${parent} on ${node.name} has only ${available}`
    const help = `write "mtu ${mtu}" in the options of ${[parent, ...ports].join(' and ')}, or lower the MTU of ${user}`
    const at = serviceLabPath('interfaces', 'options', node.name, Object.hasOwn(options, parent) ? parent : user)
    return [warningFinding('mtu-too-large', at, message, help)]
  })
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
