/** Lists the bridges that guests need on their node, although the node has no address on them. */
import type { Host, Lab, Renderer } from '../../../../renderers/renderer.ts'
import { isOnUnmanagedBridge } from '../../../../renderers/shared/network/guest-networks.ts'

export interface GuestBridge {
  readonly node: string
  readonly network: string
  readonly name: string
  /** One of the guests that need it. */
  readonly guest: string
  /** Set for the bridge of a VLAN, which Proxmox VE creates if it is missing when a guest starts. */
  readonly isCreatedOnDemand?: true
  /** Set if the node needs it only for guests that may fail over to it. */
  readonly isForFailover?: true
}

export function listGuestBridges(lab: Lab, renderers: readonly Pick<Renderer, 'failover'>[]): readonly GuestBridge[] {
  const homeBridges = Object.values(lab.hosts).flatMap((host) => listBridgesOnNode(lab, host, host.guest?.node ?? ''))
  if (homeBridges.length === 0) return []
  const failoverBridges = renderers
    .flatMap((renderer) => renderer.failover?.(lab)?.guests ?? [])
    .flatMap(({ guest, ranks, disks }) =>
      ranks
        .flat()
        .filter((node) => disks?.includes(node) ?? true)
        .flatMap((node) => listBridgesOnNode(lab, lab.hosts[guest], node)),
    )
    .flatMap((bridge) => (bridge.isCreatedOnDemand === true ? [] : [{ ...bridge, isForFailover: true as const }]))
  return [
    ...new Map(
      [...failoverBridges, ...homeBridges].map((bridge) => [`${bridge.name}@${bridge.node}`, bridge]),
    ).values(),
  ]
}

function listBridgesOnNode(lab: Lab, guest: Host | undefined, nodeName: string): readonly GuestBridge[] {
  const node = lab.hosts[nodeName]
  if (guest === undefined || node === undefined) return []
  return Object.keys(guest.addresses).flatMap((name): readonly GuestBridge[] => {
    const [network, own] = [lab.networks[name], guest.addresses[name]?.bridge]
    if (own !== undefined) {
      const isManaged = Object.keys(node.addresses).some((each) => lab.networks[each]?.bridge === own)
      return isManaged ? [] : [{ node: node.name, network: name, guest: guest.name, name: own }]
    }
    if (network === undefined || network.bridge === null || Object.hasOwn(node.addresses, name)) return []
    const { bridge, vlan } = network
    const user = { node: node.name, network: name, guest: guest.name }
    return [
      ...(isOnUnmanagedBridge(lab, network) ? [{ ...user, name: bridge }] : []),
      ...(vlan === undefined ? [] : [{ ...user, name: `${bridge}v${vlan}`, isCreatedOnDemand: true as const }]),
    ]
  })
}
