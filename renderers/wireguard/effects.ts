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

/** Only what it knows of a peer changes. */
export function meet(vpn: Vpn): Effect {
  return { acts: [{ unit: unitOf(vpn), do: 'reload' }], interrupts: [], maxSeconds: 0 }
}

/** For a shell. "wg-quick down" needs the file, which is gone by then. */
export function takeDown(vpn: Vpn): string {
  return `wg show interfaces | xargs -n 1 | grep -xE "${vpn.interface}(-[0-9]+)?" | xargs -r -n 1 ip link del dev`
}
