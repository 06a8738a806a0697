/** WireGuard: routed networks between nodes. */
import { nodesIn, serviceOf, servicePlace, type Carried, type Flow, type Lab, type Renderer } from '../renderer.ts'
import { vpnFlow, vpnGroups } from '../shared/network/vpn.ts'
import { addressesThere, partsOf } from './parts.ts'
import { detourName } from './own-interfaces.ts'
import { problems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import type { WireguardService } from './schema.ts'
import { highestId, settings, type WireguardSettings } from './settings.ts'
import { transition } from './transition.ts'

export const wireguard: Renderer<WireguardSettings> = {
  service: 'wireguard',
  version: 1,
  schema,
  problems,
  flows,
  settings,
  parts: (_host, { vpns }) => Object.values(vpns).flatMap(partsOf),
  groups: (all) => vpnGroups('wireguard', all, (vpn) => addressesThere(vpn)),
  transition,
  rollback: () => ({ state: ['network', 'wireguard'] }),
  carried,
  carrying: (network, over, _more, detours = false) => ({
    over,
    networks: { [network]: { port: 51820, ...(detours ? { detours } : {}) } },
  }),
  reader: async () => (await import('./read.ts')).reader,
}

function flows(lab: Lab): readonly Flow[] {
  const { over = '', networks = {} } = serviceOf<WireguardService>(lab, 'wireguard') ?? {}
  return Object.entries(networks).flatMap(([network, { port, detours = false }]): readonly Flow[] => {
    const outer = vpnFlow(lab, 'wireguard', network, over, [
      { protocol: 'udp', ports: [detours ? [port, port + highestId] : port] },
    ])
    if (!detours) return [outer]
    const main = lab.networks[network]?.interface ?? network
    const alsoBy = outer.to.map((node) => detourName(main, { id: lab.hosts[node]?.id ?? 0 }))
    return [
      outer,
      {
        title: 'babel',
        from: ['fe80::/64'],
        network,
        alsoBy,
        to: outer.to,
        traffic: [{ protocol: 'udp', ports: [6696] }],
      },
    ]
  })
}

function carried(lab: Lab): readonly Carried[] {
  return Object.entries(serviceOf<WireguardService>(lab, 'wireguard')?.networks ?? {}).map(
    ([network, { detours = false }]) => {
      const hasThird = nodesIn(lab, network).length > 2
      const help = `${hasThird ? '' : 'give a third node an address in it, and '}set  detours: true  there`
      return { network, detours: detours && hasThird, at: servicePlace('wireguard', 'networks', network), help }
    },
  )
}
