/** Lists the bridges that guests need on their node, although the node has no address on them. */
import type { Lab } from '../../../renderers/renderer.ts'
import { isOnUnmanagedBridge } from '../../../renderers/shared/network/guest-networks.ts'

export interface GuestBridge {
  readonly node: string
  readonly network: string
  readonly name: string
  /** One of the guests that need it. */
  readonly guest: string
  /** Set for the bridge of a VLAN, which Proxmox VE creates if it is missing when a guest starts. */
  readonly isCreatedOnDemand?: true
}

export function listGuestBridges(lab: Lab): readonly GuestBridge[] {
  const all = Object.values(lab.hosts).flatMap(({ name: guest, guest: settings, addresses }) =>
    Object.keys(addresses).flatMap((name): readonly GuestBridge[] => {
      const [node, network] = [lab.hosts[settings?.node ?? ''], lab.networks[name]]
      if (node === undefined || network === undefined || network.bridge === null) return []
      if (Object.hasOwn(node.addresses, name)) return []
      const { bridge, vlan } = network
      const user = { node: node.name, network: name, guest }
      return [
        ...(isOnUnmanagedBridge(lab, network) ? [{ ...user, name: bridge }] : []),
        ...(vlan === undefined ? [] : [{ ...user, name: `${bridge}v${vlan}`, isCreatedOnDemand: true as const }]),
      ]
    }),
  )
  return [...new Map(all.map((bridge) => [`${bridge.name}@${bridge.node}`, bridge])).values()]
}
