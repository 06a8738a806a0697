import type { HostEffect } from '../renderer.ts'
import { idsDownDuringVpnDisconnect } from '../shared/network/vpn.ts'
import type { WireguardVpnConfigForOneHost } from './settings.ts'
import { systemdDaemonReloadAction } from '../shared/units/unit-drop-in.ts'

export function wgQuickSystemdUnitName(vpn: WireguardVpnConfigForOneHost): string {
  return `wg-quick@${vpn.interface}.service`
}

export function idsDownDuringWireguardDisconnect(
  { network, self }: WireguardVpnConfigForOneHost,
  host = self.host,
): readonly string[] {
  return idsDownDuringVpnDisconnect('wireguard', network, host)
}

/** Sessions survive a reload. It still counts as an interruption, because a bad file would disconnect the host. */
export function wireguardReloadActions(vpn: WireguardVpnConfigForOneHost): HostEffect {
  const unit = wgQuickSystemdUnitName(vpn)
  const acts = (['enable', 'start', 'reload'] as const).map((act) => ({ unit, do: act }))
  return {
    acts: [systemdDaemonReloadAction, ...acts],
    interrupts: idsDownDuringWireguardDisconnect(vpn),
    maxSeconds: 10,
  }
}

/** Used if only peer entries change. The drop-in may change in the same step, after an update of quorate. */
export function wireguardPeerUpdateActions(vpn: WireguardVpnConfigForOneHost): HostEffect {
  return {
    acts: [systemdDaemonReloadAction, { unit: wgQuickSystemdUnitName(vpn), do: 'reload' }],
    interrupts: [],
    maxSeconds: 0,
  }
}

/** The unit's drop-in only takes effect at the next start, reload or stop. */
export const systemdDropInChangeActions: HostEffect = {
  acts: [systemdDaemonReloadAction],
  interrupts: [],
  maxSeconds: 0,
}
