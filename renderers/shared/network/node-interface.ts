import type { Host, Lab } from '../../renderer.ts'
import { nodeBridgeName } from './guest-networks.ts'

/**
 * Returns the interface that attaches a node to a network: its bridge, the VPN's tap device or the port. Null for a
 * guest, or if the node is not attached.
 */
export function nodeInterfaceNameForNetwork(lab: Lab, host: Host, network: string): string | null {
  const attachment = host.addresses[network]
  const net = lab.networks[network]
  if (host.kind !== 'node' || attachment === undefined || net === undefined) return null
  return nodeBridgeName(net, attachment.port) ?? net.interface ?? attachment.port
}
