import type { Effect } from '../renderer.ts'
import { outOfVpn } from '../shared/network/vpn.ts'
import type { Vpn } from './settings.ts'
import { daemonReload } from '../shared/units/unit-drop-in.ts'

export function unitOf(vpn: Vpn): string {
  return `wg-quick@${vpn.interface}.service`
}

export function away({ network, self }: Vpn, host = self.host): readonly string[] {
  return outOfVpn('wireguard', network, host)
}

/** Sessions go on; but a wrong file would cut the host off, so it counts as away. */
export function reload(vpn: Vpn): Effect {
  const unit = unitOf(vpn)
  const acts = (['enable', 'start', 'reload'] as const).map((act) => ({ unit, do: act }))
  return { acts: [daemonReload, ...acts], interrupts: away(vpn), maxSeconds: 10 }
}

/** Only what it knows of a peer changes. The drop-in may change in the same step, after an update of quorate. */
export function meet(vpn: Vpn): Effect {
  return { acts: [daemonReload, { unit: unitOf(vpn), do: 'reload' }], interrupts: [], maxSeconds: 0 }
}

/** The unit's drop-in matters only at the next start, reload or stop. */
export const rereadUnit: Effect = { acts: [daemonReload], interrupts: [], maxSeconds: 0 }
