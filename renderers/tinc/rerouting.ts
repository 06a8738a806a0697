import { serviceDefinition, serviceLabPath, type OverlayNetwork, type Lab } from '../renderer.ts'
import { tincReroutingOptionsHelpText, tincSettingsByHost, type TincVpnConfigForOneHost } from './settings.ts'
import type { TincService } from './schema.ts'

/** Reports for each VPN whether its settings, generated or hand-written, reroute packets around a broken link. */
export function listTincVpnReroutingSupport(lab: Lab): readonly OverlayNetwork[] {
  const service = serviceDefinition<TincService>(lab, 'tinc')
  const vpns = Object.values(tincSettingsByHost(lab)).flatMap((hostSettings) => Object.values(hostSettings.vpns))
  return Object.keys(service?.networks ?? {}).flatMap((network) => {
    const vpn = vpns.find((candidate) => candidate.network === network)
    if (vpn === undefined) return []
    const at = serviceLabPath('tinc', 'networks', network)
    return [{ network, detours: vpn.peers.length > 1 && reroutesInTime(vpn), at, help: reroutingHelp(vpn) }]
  })
}

function reroutingHelp({ own, peers }: TincVpnConfigForOneHost): string {
  if (peers.length < 2) return 'add a third node to this VPN, and set  detours: true'
  return own === true
    ? `set  ${tincReroutingOptionsHelpText}  under this VPN's "options"`
    : 'set  detours: true  for this VPN'
}

/**
 * The defaults "mst", 60 and 5 are from tinc.conf(5). A broken link must be detected in under ten seconds, because a
 * cluster does not wait that long for a node.
 */
function reroutesInTime({ detours, own, options }: TincVpnConfigForOneHost): boolean {
  const { Broadcast = 'mst', IndirectData = 'no', PingInterval = '60', PingTimeout = '5' } = options
  const reroutesBroadcasts = own === true ? Broadcast === 'mst' : detours === true
  return reroutesBroadcasts && IndirectData.toLowerCase() === 'yes' && Number(PingInterval) + Number(PingTimeout) < 10
}
