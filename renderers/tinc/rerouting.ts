import { serviceDefinition, serviceLabPath, type OverlayNetwork, type Lab } from '../renderer.ts'
import { manualReroutingOptionsText, tincSettings, type TincVpn } from './settings.ts'
import type { TincService } from './schema.ts'

/** Reports for each VPN whether its settings, generated or hand-written, reroute packets around a broken link. */
export function tincReroutingSupport(lab: Lab): readonly OverlayNetwork[] {
  const service = serviceDefinition<TincService>(lab, 'tinc')
  const vpns = Object.values(tincSettings(lab)).flatMap((hostSettings) => Object.values(hostSettings.vpns))
  return Object.keys(service?.networks ?? {}).flatMap((network) => {
    const vpn = vpns.find((candidate) => candidate.network === network)
    if (vpn === undefined) return []
    const at = serviceLabPath('tinc', 'networks', network)
    return [{ network, detours: vpn.peers.length > 1 && reroutesInTime(vpn), at, help: reroutingHelp(vpn) }]
  })
}

function reroutingHelp({ own, peers }: TincVpn): string {
  if (peers.length < 2) return 'add a third node to this VPN, and set  detours: true'
  return own === true
    ? `set  ${manualReroutingOptionsText}  under this VPN's "options"`
    : 'set  detours: true  for this VPN'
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
