import type { RolloutTransition } from '../../renderer.ts'

/**
 * Refuses to move a VPN off its bridge. A node's VPN address is on the bridge or, if there is no bridge, on the VPN
 * interface. The bridge and the interface belong to two services, which change in separate steps. Between those steps,
 * no node would be reachable through the VPN.
 */
export function refuseVpnBridgeChange(network: string, bridge: string): RolloutTransition {
  return {
    kind: 'refuse',
    why: `the VPN "${network}" is moved off its bridge ${bridge}, so each node would be unreachable through the VPN between the step that changes its interfaces and the step that changes its VPN`,
    manual: `Keep "bridge: ${bridge}". If the bridge has to change, remove the network "${network}" from the lab and run quorate deploy --apply, then add it again with the new settings. If the VPN must stay up, first add a second network with its own addresses, and remove "${network}" once nothing uses it.`,
  }
}
