/** Renderer for WireGuard, which provides routed networks between nodes. */
import {
  listNodes,
  serviceDefinition,
  serviceLabPath,
  type OverlayNetwork,
  type Flow,
  type Lab,
  type Renderer,
} from '../renderer.ts'
import { vpnFlow, vpnGroups } from '../shared/network/vpn.ts'
import { wireguardAddressProbes, wireguardParts } from './parts.ts'
import { detourInterfaceName } from './detour-interfaces.ts'
import { wireguardProblems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import type { WireguardService } from './schema.ts'
import { maxDetourNodeId, wireguardSettings, type WireguardSettings } from './settings.ts'
import { wireguardTransition } from './transition.ts'

export const wireguard: Renderer<WireguardSettings> = {
  service: 'wireguard',
  version: 1,
  schema,
  problems: wireguardProblems,
  flows,
  settings: wireguardSettings,
  parts: (_host, { vpns }) => Object.values(vpns).flatMap(wireguardParts),
  groups: (byHost) => vpnGroups('wireguard', byHost, (vpn) => wireguardAddressProbes(vpn)),
  transition: wireguardTransition,
  rollback: () => ({ state: ['network', 'wireguard'] }),
  carried: reroutingSupport,
  carrying: (network, over, _more, detours = false) => ({
    over,
    networks: { [network]: { port: 51820, ...(detours ? { detours } : {}) } },
  }),
  reader: async () => (await import('./read.ts')).wireguardReader,
}

function flows(lab: Lab): readonly Flow[] {
  const { over = '', networks = {} } = serviceDefinition<WireguardService>(lab, 'wireguard') ?? {}
  return Object.entries(networks).flatMap(([network, { port, detours = false }]): readonly Flow[] => {
    const underlayFlow = vpnFlow(lab, 'wireguard', network, over, [
      { protocol: 'udp', ports: [detours ? [port, port + maxDetourNodeId] : port] },
    ])
    if (!detours) return [underlayFlow]
    const main = lab.networks[network]?.interface ?? network
    const alsoBy = underlayFlow.to.map((node) => detourInterfaceName(main, { id: lab.hosts[node]?.id ?? 0 }))
    return [
      underlayFlow,
      {
        title: 'babel',
        from: ['fe80::/64'],
        network,
        alsoBy,
        to: underlayFlow.to,
        traffic: [{ protocol: 'udp', ports: [6696] }],
      },
    ]
  })
}

function reroutingSupport(lab: Lab): readonly OverlayNetwork[] {
  return Object.entries(serviceDefinition<WireguardService>(lab, 'wireguard')?.networks ?? {}).map(
    ([network, { detours = false }]) => {
      const hasThird = listNodes(lab, network).length > 2
      const help = hasThird
        ? 'set  detours: true  for this VPN'
        : 'add a third node to this VPN, and set  detours: true'
      return { network, detours: detours && hasThird, at: serviceLabPath('wireguard', 'networks', network), help }
    },
  )
}
