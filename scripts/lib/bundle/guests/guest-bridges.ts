/** The bridges that guests need although their node has no address on them, and whether the node's files have them. */
import type { Host, Lab, Renderer } from '../../../../renderers/renderer.ts'
import { isOnUnmanagedBridge } from '../../../../renderers/shared/network/attachments.ts'
import { hasBridgeInOptions } from '../../../../renderers/shared/network/option-bridges.ts'
import type { GuestBridge, HostBundles } from '../rendering.ts'

export function listGuestBridges(lab: Lab, renderers: readonly Renderer[]): readonly GuestBridge[] {
  const homeBridges = Object.values(lab.hosts).flatMap((host) => listBridgesOnNode(lab, host, host.guest?.node ?? ''))
  if (homeBridges.length === 0) return []
  const bridges = new Map<string, GuestBridge>()
  const add = (bridge: GuestBridge) => bridges.set(`${bridge.name}@${bridge.node}`, bridge)
  for (const { guest, ranks, disks } of renderers.flatMap((renderer) => renderer.failover?.(lab)?.guests ?? [])) {
    const nodes = ranks.flat().filter((node) => disks?.includes(node) ?? true)
    for (const bridge of nodes.flatMap((node) => listBridgesOnNode(lab, lab.hosts[guest], node)))
      if (bridge.isCreatedOnDemand !== true) add({ ...bridge, isForFailover: true })
  }
  for (const bridge of homeBridges) add(bridge)
  return [...bridges.values()]
}

function listBridgesOnNode(lab: Lab, guest: Host | undefined, nodeName: string): readonly GuestBridge[] {
  const node = lab.hosts[nodeName]
  if (guest === undefined || node === undefined) return []
  const bridges: GuestBridge[] = []
  for (const [name, { bridge: own }] of Object.entries(guest.addresses)) {
    const network = lab.networks[name]
    const user = { node: node.name, network: name, guest: guest.name }
    if (own !== undefined) {
      const isManaged = Object.keys(node.addresses).some((each) => lab.networks[each]?.bridge === own)
      if (!isManaged) bridges.push({ ...user, name: own })
    } else if (network?.bridge != null && !Object.hasOwn(node.addresses, name)) {
      const { bridge, vlan } = network
      if (isOnUnmanagedBridge(lab, network)) bridges.push({ ...user, name: bridge })
      if (vlan !== undefined) bridges.push({ ...user, name: `${bridge}v${vlan}`, isCreatedOnDemand: true })
    }
  }
  return bridges
}

type NodeBridge = Pick<GuestBridge, 'node' | 'name'>

/** Whether the node's files create the bridge for one of the node's own networks. */
export function isBridgeGenerated(bundles: HostBundles, { node, name }: NodeBridge): boolean {
  const members = bundles[node]?.groups.flatMap((group) => group.members) ?? []
  return members.some(({ provides }) => provides.includes(`bridge:${name}@${node}`))
}

export function isBridgeDefined(bundles: HostBundles, bridge: NodeBridge): boolean {
  return isBridgeGenerated(bundles, bridge) || hasBridgeInOptions(bundles[bridge.node]?.services ?? {}, bridge.name)
}

/** Whether the rollout from `before` to `after` creates the bridge. */
export function isBridgeAdded(before: HostBundles, after: HostBundles, bridge: GuestBridge): boolean {
  return isBridgeDefined(after, bridge) && !isBridgeDefined(before, bridge)
}
