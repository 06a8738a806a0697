import type { HostEffect } from '../renderer.ts'
import { vpnInterruptionIds } from '../shared/network/vpn.ts'
import type { WireguardVpn } from './settings.ts'
import { daemonReload } from '../shared/units/unit-drop-in.ts'

export function wgQuickUnit(vpn: WireguardVpn): string {
  return `wg-quick@${vpn.interface}.service`
}

export function wireguardInterruptedIds({ network, self }: WireguardVpn, host = self.host): readonly string[] {
  return vpnInterruptionIds('wireguard', network, host)
}

/** Sessions survive a reload. It still counts as an interruption, because a bad file would disconnect the host. */
export function wireguardReloadEffect(vpn: WireguardVpn): HostEffect {
  const unit = wgQuickUnit(vpn)
  const acts = (['enable', 'start', 'reload'] as const).map((act) => ({ unit, do: act }))
  return { acts: [daemonReload, ...acts], interrupts: wireguardInterruptedIds(vpn), maxSeconds: 10 }
}

/** Used if only peer entries change. The drop-in may change in the same step, after an update of quorate. */
export function wireguardPeerUpdateEffect(vpn: WireguardVpn): HostEffect {
  return { acts: [daemonReload, { unit: wgQuickUnit(vpn), do: 'reload' }], interrupts: [], maxSeconds: 0 }
}

/** The unit's drop-in only takes effect at the next start, reload or stop. */
export const dropInChangeEffect: HostEffect = { acts: [daemonReload], interrupts: [], maxSeconds: 0 }
