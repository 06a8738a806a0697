import type { RolloutTransition } from '../../renderer.ts'

/**
 * Refuses to move a VPN off its bridge. A node's VPN address is on the bridge or, without one, on the VPN interface.
 * These belong to two services that change in separate steps, and between those steps no node would be reachable
 * through the VPN.
 */
export function refuseVpnBridgeChange(network: string, bridge: string): RolloutTransition {
  return {
    kind: 'refuse',
    why: `the VPN "${network}" leaves its bridge ${bridge}: from the change of a node's interfaces to that of its VPN the others would not reach it there`,
    manual: `Keep "bridge: ${bridge}". If the bridge has to change, take the network "${network}" out of the lab and run quorate deploy; then add the network again as you want it. If the VPN may not be away meanwhile, add a second network with addresses of its own first, and take "${network}" out when nothing uses it any more.`,
  }
}
