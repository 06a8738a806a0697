import {
  hostLabPath,
  errorFinding,
  networkLabPath,
  listNodes,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
} from '../renderer.ts'
import {
  validateVpnNetwork,
  findUnconfiguredVpnNetworks,
  validateVpnUnderlayNetwork,
} from '../shared/network/vpn-problems.ts'
import { findWireguardInterfaceNameClashes } from './name-problems.ts'
import { validatePeers } from './peers/problems.ts'
import type { WireguardService } from './schema.ts'
import {
  defaultWireguardMtu,
  wireguardPeerEndpointIp,
  maxNodeIdForWireguardRerouting,
  wireguardSettingsByHost,
} from './settings.ts'
import { nodeVpnEndpointAddresses } from '../shared/network/vpn.ts'

export function validateWireguardService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<WireguardService>(lab, 'wireguard')
  if (service === null) return findUnconfiguredVpnNetworks(lab, 'wireguard', [])
  return [...validateVpns(lab, service), ...validatePeers(lab, service)]
}

function validateVpns(lab: Lab, service: WireguardService): readonly Finding[] {
  const { over, networks = {} } = service
  if (over === undefined) return findUnconfiguredVpnNetworks(lab, 'wireguard', [])
  const names = Object.keys(networks)
  const findings = [
    ...validateVpnUnderlayNetwork(lab, 'wireguard', over, serviceLabPath('wireguard', 'over')),
    ...names.flatMap((name) =>
      validateVpnNetwork(lab, 'wireguard', name, over, {
        overhead: countHeaderBytes(lab, name, over),
        defaultMtu: defaultWireguardMtu,
      }),
    ),
    ...findUnconfiguredVpnNetworks(lab, 'wireguard', names),
  ]
  if (findings.some(({ severity }) => severity === 'error')) return findings
  return [
    ...findings,
    ...names.flatMap((name) => [
      ...checkRoutedOnly(lab, name),
      ...checkPortConflict(service, name),
      ...checkDetourRequirements(lab, service, name),
      ...findWireguardInterfaceNameClashes(lab, service, name),
    ]),
    ...checkCommonAddressFamily(lab),
  ]
}

/** The combined size of the IP, UDP and WireGuard headers. Peers connect to a node's first address. */
function countHeaderBytes(lab: Lab, name: string, over: string): number {
  return listNodes(lab, name).some((node) => nodeVpnEndpointAddresses(node, over)[0]?.includes(':')) ? 80 : 60
}

function checkRoutedOnly(lab: Lab, name: string): readonly Finding[] {
  const { bridge, router, virtual } = lab.networks[name]!
  const key = bridge !== null ? 'bridge' : router.length > 0 ? 'router' : virtual === undefined ? null : 'virtual'
  if (key === null) return []
  const message = `WireGuard routes only the nodes' own addresses, so "${name}" cannot have a bridge or a virtual IP`
  return [
    errorFinding('routed-only', networkLabPath(name, key), message, `remove "${key}", or use tinc for this network`),
  ]
}

function checkPortConflict({ networks = {} }: WireguardService, name: string): readonly Finding[] {
  const { port } = networks[name]!
  const other = Object.entries(networks).find(([otherName, otherVpn]) =>
    otherVpn.port === port
      ? otherName < name
      : otherVpn.detours === true && port > otherVpn.port && port <= otherVpn.port + maxNodeIdForWireguardRerouting,
  )
  if (other === undefined) return []
  const help = `use a port that differs from all other WireGuard ports by more than ${maxNodeIdForWireguardRerouting}`
  return [
    errorFinding(
      'port-taken',
      serviceLabPath('wireguard', 'networks', name, 'port'),
      `"${other[0]}" already uses port ${port}`,
      help,
    ),
  ]
}

function checkDetourRequirements(lab: Lab, { networks = {} }: WireguardService, name: string): readonly Finding[] {
  if (networks[name]?.detours !== true) return []
  const { interface: interfaceName, mtu, subnets } = lab.networks[name]!
  const first = Object.keys(networks).find((otherName) => networks[otherName]?.detours === true)
  const requirements = [
    [first === name, `exclusive use of babeld, which "${first}" already uses`],
    [
      listNodes(lab, name).every(({ id }) => (id ?? 0) <= maxNodeIdForWireguardRerouting),
      `node IDs of ${maxNodeIdForWireguardRerouting} or less`,
    ],
    [(interfaceName ?? name).length <= 12, 'an interface name of at most 12 characters'],
    [(mtu ?? 1280) >= 1280, 'an MTU of 1280 or more'],
    [subnets.length > 0, 'a subnet'],
  ] as const
  const at = serviceLabPath('wireguard', 'networks', name, 'detours')
  return requirements.flatMap(([isMet, requirement]) =>
    isMet
      ? []
      : [
          errorFinding(
            'no-detours',
            at,
            `"detours" in "${name}" requires ${requirement}`,
            'meet this requirement, or remove "detours"',
          ),
        ],
  )
}

function checkCommonAddressFamily(lab: Lab): readonly Finding[] {
  return Object.values(wireguardSettingsByHost(lab))
    .flatMap(({ vpns }) => Object.values(vpns))
    .flatMap(({ self, peers, over }) => {
      const other = peers.find(
        (peer) =>
          peer.host < self.host &&
          (wireguardPeerEndpointIp(self, peer) ?? wireguardPeerEndpointIp(peer, self)) === null,
      )
      if (other === undefined) return []
      const message = `${self.host} and ${other.host} cannot reach each other in "${over}", because one has only IPv4 and the other only IPv6`
      return [
        errorFinding(
          'no-way-to-peer',
          hostLabPath({ name: self.host, kind: 'node' }, 'addresses', over),
          message,
          'give one of them both an IPv4 and an IPv6 address',
        ),
      ]
    })
}
