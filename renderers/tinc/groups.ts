import type { Group, PerHost, Probe } from '../renderer.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { buildVpnAvailabilityGroups } from '../shared/network/vpn.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import { tincSystemdUnitName } from './effects.ts'
import type { TincSettings, TincVpnConfigForOneHost } from './settings.ts'

export function tincAvailabilityGroups(all: PerHost<TincSettings>): readonly Group[] {
  return buildVpnAvailabilityGroups('tinc', all, (vpn) => [
    systemdUnitActiveProbe(tincSystemdUnitName(vpn), 10),
    ...bridgeProbes(vpn),
  ])
}

function bridgeProbes(vpn: TincVpnConfigForOneHost): readonly Probe[] {
  return vpn.bridge === null ? [] : [interfaceInBridgeProbe(vpn.interface, vpn.bridge)]
}

/** Checks that the interface is a port of the bridge. ifreload removes ports that it is not configured to tolerate. */
export function interfaceInBridgeProbe(interfaceName: string, bridge: string): Probe {
  return defineProbe({
    title: `${interfaceName} is a port of ${bridge}`,
    run: ['bridge', 'link', 'show', 'dev', interfaceName],
    stdout: String.raw`\smaster ${bridge.replaceAll('.', String.raw`\.`)}\s`,
    withinSeconds: 10,
  })
}
