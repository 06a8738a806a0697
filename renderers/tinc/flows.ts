import { serviceDefinition, type Flow, type Lab } from '../renderer.ts'
import { buildVpnPeerFirewallFlow } from '../shared/network/vpn.ts'
import type { TincService } from './schema.ts'

/**
 * The nodes of a VPN reach each other over its underlying network on one port, with TCP for sessions and UDP for
 * packets.
 */
export function tincNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<TincService>(lab, 'tinc')
  if (service === null) return []
  const vpns = Object.entries(service.networks).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return vpns.map(([name, { port, over = service.over }]) =>
    buildVpnPeerFirewallFlow(lab, 'tinc', name, over, [
      { protocol: 'tcp', ports: [port] },
      { protocol: 'udp', ports: [port] },
    ]),
  )
}
