import type { Transition } from '../../renderer.ts'

/**
 * A node's address in a VPN is on the bridge, and on the VPN's own interface where it has none. The services that write the two change one after the other,
 * and between them no node would be reached through the VPN.
 */
export function leavesBridge(network: string, bridge: string): Transition {
  return {
    kind: 'refuse',
    why: `the VPN "${network}" leaves its bridge ${bridge}: from the change of a node's interfaces to that of its VPN the others would not reach it there`,
    manual: `Keep "bridge: ${bridge}". If the bridge has to change, take the network "${network}" out of the lab and run quorate deploy; then add the network again as you want it. If the VPN may not be away meanwhile, add a second network with addresses of its own first, and take "${network}" out when nothing uses it any more.`,
  }
}
