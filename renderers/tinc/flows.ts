import { serviceOf, type Flow, type Lab } from '../renderer.ts'
import { vpnFlow } from '../shared/network/vpn.ts'
import type { TincService } from './schema.ts'

/** The nodes of a VPN reach each other over the network that carries it: sessions by TCP, packets by UDP, at one port. */
export function flows(lab: Lab): readonly Flow[] {
  const service = serviceOf<TincService>(lab, 'tinc')
  if (service === null) return []
  const vpns = Object.entries(service.networks).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return vpns.map(([name, { port, over = service.over }]) =>
    vpnFlow(lab, 'tinc', name, over, [
      { protocol: 'tcp', ports: [port] },
      { protocol: 'udp', ports: [port] },
    ]),
  )
}
