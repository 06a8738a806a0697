/** Renderer for tinc 1.0 VPNs (in switch mode by default), with one part, one unit and one group per VPN. */
import {
  hostLabPath,
  networkLabPath,
  serviceLabPath,
  serviceDefinition,
  type Part,
  type Renderer,
  type Probe,
  type OverlayNetwork,
  type Lab,
  type Flow,
} from '../renderer.ts'
import { interfaceAddressProbe } from '../shared/network/probes.ts'
import { unitActiveProbe, stopAndDisableActions } from '../shared/units/systemd.ts'
import { describeVpnMemberChanges, listRevokedVpnMembers } from '../shared/network/vpn-access.ts'
import { findVpnPortConflicts } from '../shared/network/vpn-problems.ts'
import { definePart, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { buildVpnAvailabilityGroups, buildVpnPeerFirewallFlow } from '../shared/network/vpn.ts'
import { sortedEntries } from '../shared/collections.ts'
import { tincRestartActions, tincSystemdUnitName } from './effects.ts'
import { renderTincFiles } from './files.ts'
import { validateTincService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { tincSettingsByHost, tincReroutingOptionsHelpText, type TincSettings, type TincVpn } from './settings.ts'
import { tincRolloutStrategy } from './transition.ts'
import type { TincService } from './schema.ts'

export const tinc: Renderer<TincSettings> = {
  service: 'tinc',
  version: 1,
  schema,
  problems: validateTincService,
  flowProblems: (lab) => findVpnPortConflicts(lab, 'tinc', ['udp', 'tcp']),
  flows,
  settings: tincSettingsByHost,
  parts: (host, { vpns }) => Object.values(vpns).map((vpn) => vpnPart(host, vpn)),
  groups: (all) => buildVpnAvailabilityGroups('tinc', all, daemonProbes),
  transition: tincRolloutStrategy,
  rollback: () => ({ state: ['network'] }),
  effects: (before, after) => describeVpnMemberChanges('tinc', before, after),
  revokedAccess: listRevokedVpnMembers,
  carried: listTincVpnReroutingSupport,
  carrying(network, over, more = [], detours = false) {
    const vpn = (index: number) => ({ port: 655 + index, keys: 'on-host', ...(detours && { detours }) })
    return { over, networks: Object.fromEntries([network, ...more].map((name, index) => [name, vpn(index)])) }
  },
  reader: async () => (await import('./read.ts')).tincImportReader,
}

/** The nodes of a VPN reach each other on one port, with TCP for sessions and UDP for packets. */
function flows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<TincService>(lab, 'tinc')
  if (service === null) return []
  return sortedEntries(service.networks).map(([name, { port, over = service.over }]) => {
    const traffic = (['tcp', 'udp'] as const).map((protocol) => ({ protocol, ports: [port] }))
    return buildVpnPeerFirewallFlow(lab, 'tinc', name, over, traffic)
  })
}

function vpnPart(host: string, vpn: TincVpn): Part {
  const addresses = vpn.bridge === null ? vpn.self.addresses : []
  const keyPackages = vpn.self.key && { openssl: '/usr/bin/openssl' }
  const packages = { tinc: '/usr/sbin/tincd', 'iputils-ping': '/usr/bin/ping', ...keyPackages }
  const from = [
    serviceLabPath('tinc', 'networks', vpn.network),
    networkLabPath(vpn.network),
    hostLabPath({ name: host, kind: 'node' }, 'addresses', vpn.network),
    hostLabPath({ name: host, kind: 'node' }, 'addresses', vpn.over),
  ]
  return definePart({
    id: `tinc.${vpn.network}`,
    layer: layers.vpn,
    files: renderTincFiles(host, vpn, from),
    onRemove: { ...tincRestartActions(host, vpn), acts: stopAndDisableActions(tincSystemdUnitName(vpn)) },
    needs: { packages, directories: ['/etc/tinc'] },
    // There is no config check, because tinc 1.0 can only check its files by joining the VPN. That would start a second
    // daemon with the same name, which floods the VPN with conflicting edge updates.
    check: [],
    probe: [...daemonProbes(vpn), ...addresses.map(({ ip }) => interfaceAddressProbe(ip, vpn.interface, 10))],
  })
}

function daemonProbes(vpn: TincVpn): readonly Probe[] {
  const active = unitActiveProbe(tincSystemdUnitName(vpn), 10)
  return vpn.bridge === null ? [active] : [active, interfaceInBridgeProbe(vpn.interface, vpn.bridge)]
}

/** Checks that the interface is a port of the bridge. ifreload removes ports that it is not configured to tolerate. */
function interfaceInBridgeProbe(interfaceName: string, bridge: string): Probe {
  return defineProbe({
    title: `${interfaceName} is a port of ${bridge}`,
    run: ['bridge', 'link', 'show', 'dev', interfaceName],
    stdout: String.raw`\smaster ${bridge.replaceAll('.', String.raw`\.`)}\s`,
    withinSeconds: 10,
  })
}

/** Reports for each VPN whether its settings, generated or hand-written, reroute packets around a broken link. */
function listTincVpnReroutingSupport(lab: Lab): readonly OverlayNetwork[] {
  const service = serviceDefinition<TincService>(lab, 'tinc')
  const vpns = Object.values(tincSettingsByHost(lab)).flatMap((hostSettings) => Object.values(hostSettings.vpns))
  return Object.keys(service?.networks ?? {}).flatMap((network) => {
    const vpn = vpns.find((candidate) => candidate.network === network)
    if (vpn === undefined) return []
    const at = serviceLabPath('tinc', 'networks', network)
    return [{ network, detours: vpn.peers.length > 1 && reroutesInTime(vpn), at, help: reroutingHelp(vpn) }]
  })
}

function reroutingHelp({ own, peers }: TincVpn): string {
  if (peers.length < 2) return 'add a third node to this VPN, and set  detours: true'
  if (own === true) return `set  ${tincReroutingOptionsHelpText}  under this VPN's "options"`
  return 'set  detours: true  for this VPN'
}

/**
 * The defaults "mst", 60 and 5 are from tinc.conf(5). A broken link must be detected in under ten seconds, because a
 * cluster does not wait that long for a node.
 */
function reroutesInTime({ detours, own, options }: TincVpn): boolean {
  const { Broadcast = 'mst', IndirectData = 'no', PingInterval = '60', PingTimeout = '5' } = options
  const reroutesBroadcasts = own === true ? Broadcast === 'mst' : detours === true
  return reroutesBroadcasts && IndirectData.toLowerCase() === 'yes' && Number(PingInterval) + Number(PingTimeout) < 10
}
