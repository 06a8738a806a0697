/** What a restart or a reload of a VPN's daemon interrupts. */
import type { HostEffect, HostAction } from '../renderer.ts'
import { idsDownDuringVpnDisconnect } from '../shared/network/vpn.ts'
import { daemonReloadAction } from '../shared/units/systemd.ts'
import type { TincVpn } from './settings.ts'

/**
 * A restart recreates the tap interface and all of the host's sessions. Measured ping loss is 0.3 s if both sides
 * connect, plus the pause between stop and start.
 */
export function tincRestartActions(host: string, vpn: TincVpn): HostEffect {
  const unit = tincSystemdUnitName(vpn)
  const acts: readonly HostAction[] = [daemonReloadAction, { unit, do: 'enable' }, { unit, do: 'restart' }]
  return { acts, interrupts: idsDownDuringVpnDisconnect('tinc', vpn.network, host), maxSeconds: 5 }
}

/**
 * A reload closes and reopens the sessions with peers whose file changed (measured: 0.16 s). It counts as an
 * interruption, because the daemon exits if tinc.conf is invalid.
 */
export function tincReloadActions(host: string, vpn: TincVpn): HostEffect {
  const interrupts = idsDownDuringVpnDisconnect('tinc', vpn.network, host)
  return { acts: [{ unit: tincSystemdUnitName(vpn), do: 'reload' }], interrupts, maxSeconds: 1 }
}

/** A reload that only adds a peer and closes no session. */
export function tincAddPeerActions(host: string, vpn: TincVpn): HostEffect {
  return { ...tincReloadActions(host, vpn), interrupts: [], maxSeconds: 0 }
}

/**
 * Returns the unit of a single VPN. The umbrella unit "tinc.service" gets no action, because it would restart all VPNs on
 * the host at once. The deployment enables it, as it does any unit that has to pull in another at boot.
 */
export function tincSystemdUnitName(vpn: TincVpn): string {
  return `tinc@${vpn.network}.service`
}
