/** Finds VLANs that a VLAN-aware bridge does not pass to its NIC. */
import { serviceLabPath, warningFinding, type Finding } from '../renderer.ts'
import type { BridgeUse } from './bridge-uses.ts'
import { listBridges, listPorts, parseVlanDevice, readOption, type NodeInterfaces } from './node-interfaces.ts'
import { isVlanAware } from './vlan-aware.ts'

/** These are warnings, because guests on the same node still reach each other in such a VLAN. */
export function findVlansMissingFromBridges(
  interfaces: NodeInterfaces,
  guestUses: readonly BridgeUse[],
): readonly Finding[] {
  const ownUses = [...interfaces.lines.keys()].flatMap((name) => {
    const device = parseVlanDevice(interfaces, name)
    return device === null ? [] : [{ bridge: device.parent, vlan: device.vlan, host: interfaces.node.name }]
  })
  const uses = [...guestUses, ...ownUses]
  return listBridges(interfaces)
    .filter((bridge) => isVlanAware(interfaces.options[bridge]))
    .flatMap((name) => {
      const tagged = uses.flatMap(({ bridge, vlan, host }) =>
        bridge === name && vlan !== undefined ? [[vlan, host] as const] : [],
      )
      return checkBridge(interfaces, name, new Map(tagged))
    })
}

/** In ifupdown2, a port's own bridge-vids and bridge-pvid replace those of its bridge. */
function checkBridge(
  interfaces: NodeInterfaces,
  bridge: string,
  users: ReadonlyMap<number, string>,
): readonly Finding[] {
  const read = (name: string, keys: string) => readOption(interfaces, name, `bridge-(?:${keys})`)
  const [ports, node] = [listPorts(interfaces, bridge), interfaces.node.name]
  if (ports[0] === undefined) return []
  const allowedVids = ports.flatMap((port) => [
    ...(read(port, 'vids|trunk|access') ?? read(bridge, 'vids|trunk') ?? []),
    ...(read(port, 'pvid') ?? read(bridge, 'pvid') ?? ['1']),
  ])
  const missing = [...users].filter(([vlan]) => !allowedVids.some((range) => isInRange(vlan, range)))
  if (missing.length === 0) return []
  const owner = read(ports[0], 'vids') === null ? bridge : ports[0]
  const vids = [...(read(owner, 'vids|trunk') ?? []), ...missing.map(([vlan]) => vlan)]
  const vlans = missing.map(([vlan, host]) => `${vlan} (used by ${host})`).join(', ')
  const message = `${bridge} on ${node} does not pass VLAN ${vlans} to ${ports.join(', ')}, so that traffic cannot leave the node`
  const at = serviceLabPath('interfaces', 'options', node, owner)
  return [warningFinding('vlan-not-on-bridge', at, message, `write  bridge-vids ${vids.join(' ')}`)]
}

function isInRange(vlan: number, range: string): boolean {
  const [first, last = first] = range.split('-')
  return Number(first) <= vlan && vlan <= Number(last)
}
