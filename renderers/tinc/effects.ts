import type { HostEffect } from '../renderer.ts'
import { vpnInterruptionIds } from '../shared/network/vpn.ts'
import type { TincVpn } from './settings.ts'
import { daemonReload } from '../shared/units/unit-drop-in.ts'

/**
 * A restart recreates the tap interface and all of the host's sessions. Measured ping loss is 0.3 s if both sides
 * connect, plus the pause between stop and start.
 */
export function tincRestartEffect(host: string, vpn: TincVpn): HostEffect {
  const unit = tincUnit(vpn)
  return {
    acts: [daemonReload, { unit, do: 'enable' }, { unit, do: 'restart' }],
    interrupts: tincInterruptedIds(host, vpn),
    maxSeconds: 5,
  }
}

/**
 * A reload closes and reopens the sessions with peers whose file changed (measured: 0.16 s). It counts as an
 * interruption, because the daemon exits if tinc.conf is invalid.
 */
export function tincReloadEffect(host: string, vpn: TincVpn): HostEffect {
  return { acts: [{ unit: tincUnit(vpn), do: 'reload' }], interrupts: tincInterruptedIds(host, vpn), maxSeconds: 1 }
}

/** A reload that only adds a peer and closes no session. */
export function tincAddPeerEffect(host: string, vpn: TincVpn): HostEffect {
  return { ...tincReloadEffect(host, vpn), interrupts: [], maxSeconds: 0 }
}

/** Never "tinc.service", because that umbrella unit restarts all VPNs on the host at once. */
export function tincUnit(vpn: TincVpn): string {
  return `tinc@${vpn.network}.service`
}

/** Returns the IDs that are down while the host is out of the VPN: its group member and its network attachment. */
export function tincInterruptedIds(host: string, vpn: TincVpn): readonly string[] {
  return vpnInterruptionIds('tinc', vpn.network, host)
}
