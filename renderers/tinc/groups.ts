import type { Group, PerHost, Probe } from '../renderer.ts'
import { unitActive } from '../shared/units/unit-active.ts'
import { vpnGroups } from '../shared/network/vpn.ts'
import { unitOf } from './effects.ts'
import type { TincSettings, Vpn } from './settings.ts'

export function groups(all: PerHost<TincSettings>): readonly Group[] {
  return vpnGroups('tinc', all, (vpn) => [unitActive(unitOf(vpn), 10), ...attached(vpn)])
}

function attached(vpn: Vpn): readonly Probe[] {
  return vpn.bridge === null ? [] : [portOf(vpn.interface, vpn.bridge)]
}

/** The interface is a port of the bridge: it is not any more after an ifreload that did not condone it. */
export function portOf(interfaceName: string, bridge: string): Probe {
  return {
    title: `${interfaceName} is a port of ${bridge}`,
    run: ['bridge', 'link', 'show', 'dev', interfaceName],
    exit: [0],
    stdout: String.raw`\smaster ${bridge.replaceAll('.', String.raw`\.`)}\s`,
    withinSeconds: 10,
  }
}
