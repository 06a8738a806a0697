import type { Group, PerHost, Probe } from '../renderer.ts'
import { unitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { vpnGroups } from '../shared/network/vpn.ts'
import { tincUnit } from './effects.ts'
import type { TincSettings, TincVpn } from './settings.ts'

export function tincGroups(all: PerHost<TincSettings>): readonly Group[] {
  return vpnGroups('tinc', all, (vpn) => [unitActiveProbe(tincUnit(vpn), 10), ...bridgeProbes(vpn)])
}

function bridgeProbes(vpn: TincVpn): readonly Probe[] {
  return vpn.bridge === null ? [] : [bridgePortProbe(vpn.interface, vpn.bridge)]
}

/** Checks that the interface is a port of the bridge. ifreload removes ports that it is not configured to tolerate. */
export function bridgePortProbe(interfaceName: string, bridge: string): Probe {
  return {
    title: `${interfaceName} is a port of ${bridge}`,
    run: ['bridge', 'link', 'show', 'dev', interfaceName],
    exit: [0],
    stdout: String.raw`\smaster ${bridge.replaceAll('.', String.raw`\.`)}\s`,
    withinSeconds: 10,
  }
}
