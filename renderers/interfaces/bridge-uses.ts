/** Lists the bridges and VLANs to which the guests of each node connect. */
import { serviceDefinition, type Host, type Lab } from '../renderer.ts'
import { locateGuestNic } from '../shared/network/guest-networks.ts'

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
