/** Tells whether a node's rendered files have a bridge that guests need. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import { hasBridgeInOptions } from '../../../../renderers/shared/network/option-bridges.ts'
import type { HostConfigBundle } from '../rendering.ts'
import type { GuestBridge } from './guest-bridges.ts'

/** Whether the node's files create the bridge for one of the node's own networks. */
export function isBridgeGenerated(bundles: PerHost<HostConfigBundle>, { node, name }: GuestBridge): boolean {
  const members = bundles[node]?.groups.flatMap((group) => group.members) ?? []
  return members.some(({ provides }) => provides.includes(`bridge:${name}@${node}`))
}

export function isBridgeDefined(bundles: PerHost<HostConfigBundle>, bridge: GuestBridge): boolean {
  return isBridgeGenerated(bundles, bridge) || hasBridgeInOptions(bundles[bridge.node]?.services ?? {}, bridge.name)
}

/** Whether the rollout from `before` to `after` creates the bridge. */
export function isBridgeAdded(
  before: PerHost<HostConfigBundle>,
  after: PerHost<HostConfigBundle>,
  bridge: GuestBridge,
): boolean {
  return isBridgeDefined(after, bridge) && !isBridgeDefined(before, bridge)
}
