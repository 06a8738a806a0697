/** Renderer for WireGuard, which provides routed networks between nodes and remote access for people. */
import {
  listNodes,
  serviceDefinition,
  serviceLabPath,
  type OverlayNetwork,
  type Flow,
  type Lab,
  type PartActivation,
  type PerHost,
  type Renderer,
  type RollbackScope,
  type PortOrRange,
  type Traffic,
} from '../renderer.ts'
import { buildVpnPeerFirewallFlow, buildVpnAvailabilityGroups } from '../shared/network/vpn.ts'
import { describeVpnMemberChanges, listRevokedVpnMembers } from '../shared/network/vpn-access.ts'
import { findVpnPortConflicts } from '../shared/network/vpn-problems.ts'
import { wireguardAddressProbes, renderWireguardServiceParts } from './parts.ts'
import {
  detourInterfaceName,
  maxDetourNodeId,
  wireguardSettingsByHost,
  type WireguardSettings,
  type WireguardVpn,
} from './settings.ts'
import { describePeerChanges, listRevokedPeers } from './peers/effects.ts'
import { renderPeerProfiles } from './peers/profiles.ts'
import { peerFlows } from './peers/flows.ts'
import { isPeerFile, renderPeerPart } from './peers/part.ts'
import { peerInterfaceSettingsByHost } from './peers/settings.ts'
import { validateWireguardService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import type { WireguardService } from './schema.ts'
import { wireguardRolloutStrategy } from './transition.ts'

export const wireguard: Renderer<WireguardSettings> = {
  service: 'wireguard',
  version: 1,
  schema,
  problems: validateWireguardService,
  flowProblems: (lab) => findVpnPortConflicts(lab, 'wireguard', ['udp']),
  flows: (lab) => [...vpnFlows(lab), ...peerFlows(lab)],
  settings,
  parts: (host, { vpns, remoteAccess }) => [
    ...Object.values(vpns).flatMap(renderWireguardServiceParts),
    ...(remoteAccess === undefined ? [] : [renderPeerPart(host, remoteAccess)]),
  ],
  groups: (byHost) => buildVpnAvailabilityGroups<WireguardVpn>('wireguard', byHost, wireguardAddressProbes),
  transition: wireguardRolloutStrategy,
  rollback,
  effects: (before, after) => [
    ...describePeerChanges(before, after),
    ...describeVpnMemberChanges('wireguard', before, after),
  ],
  revokedAccess: (before, after) => [
    ...listRevokedPeers(before?.remoteAccess, after?.remoteAccess),
    ...listRevokedVpnMembers(before, after),
  ],
  clientProfiles: renderPeerProfiles,
  carried: reroutingSupport,
  carrying: (network, over, _more, detours = false) => ({
    over,
    networks: { [network]: { port: 51820, ...(detours ? { detours } : {}) } },
  }),
  reader: async () => (await import('./read.ts')).wireguardImportReader,
}

function settings(lab: Lab): PerHost<WireguardSettings> {
  const byHost = { ...wireguardSettingsByHost(lab) }
  for (const [host, remoteAccess] of Object.entries(peerInterfaceSettingsByHost(lab)))
    byHost[host] = { vpns: byHost[host]?.vpns ?? {}, remoteAccess }
  return byHost
}

function rollback({ files }: PartActivation): RollbackScope {
  const changesPeers = files.some(({ path }) => isPeerFile(path))
  return { state: changesPeers ? ['network', 'nftables', 'sysctl', 'wireguard'] : ['network', 'wireguard'] }
}

function vpnFlows(lab: Lab): readonly Flow[] {
  const { over = '', networks = {} } = serviceDefinition<WireguardService>(lab, 'wireguard') ?? {}
  return Object.entries(networks).flatMap(([network, { port, detours }]) => {
    const ports: readonly PortOrRange[] = [detours ? [port, port + maxDetourNodeId] : port]
    const underlay = buildVpnPeerFirewallFlow(lab, 'wireguard', network, over, [{ protocol: 'udp', ports }])
    if (!detours) return [underlay]
    const main = lab.networks[network]?.interface ?? network
    const alsoBy = listNodes(lab, network).map(({ id }) => detourInterfaceName(main, id ?? 0))
    const traffic: readonly Traffic[] = [{ protocol: 'udp', ports: [6696] }]
    return [underlay, { title: 'babel', from: ['fe80::/64'], network, alsoBy, to: underlay.to, traffic }]
  })
}

function reroutingSupport(lab: Lab): readonly OverlayNetwork[] {
  const { networks = {} } = serviceDefinition<WireguardService>(lab, 'wireguard') ?? {}
  return Object.entries(networks).map(([network, { detours = false }]) => {
    const at = serviceLabPath('wireguard', 'networks', network)
    if (listNodes(lab, network).length > 2) return { network, detours, at, help: 'set  detours: true  for this VPN' }
    return { network, detours: false, at, help: 'add a third node to this VPN, and set  detours: true' }
  })
}
