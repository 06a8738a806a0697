/** Renderer for tinc 1.0 VPNs (in switch mode by default), with one part, one unit and one group per VPN. */
import { hostLabPath, networkLabPath, serviceLabPath, type Part, type Renderer } from '../renderer.ts'
import { interfaceAddressProbe } from '../shared/network/address-probe.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { stopAndDisableUnitActions } from '../shared/units/stop-and-disable.ts'
import { findVpnPortConflicts } from '../shared/network/vpn-problems.ts'
import { definePart } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { listTincVpnReroutingSupport } from './rerouting.ts'
import { tincRestartActions } from './effects.ts'
import { renderTincFiles } from './files.ts'
import { tincNetworkFlows } from './flows.ts'
import { tincAvailabilityGroups, interfaceInBridgeProbe } from './groups.ts'
import { validateTincService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { tincSettingsByHost, type TincSettings, type TincVpnConfigForOneHost } from './settings.ts'
import { tincRolloutStrategy } from './transition.ts'

export const tinc: Renderer<TincSettings> = {
  service: 'tinc',
  version: 1,
  schema,
  problems: validateTincService,
  flowProblems: (lab) => findVpnPortConflicts(lab, 'tinc', ['udp', 'tcp']),
  flows: tincNetworkFlows,
  settings: tincSettingsByHost,
  parts: (host, { vpns }) => Object.values(vpns).map((vpn) => vpnPart(host, vpn)),
  groups: tincAvailabilityGroups,
  transition: tincRolloutStrategy,
  rollback: () => ({ state: ['network'] }),
  carried: listTincVpnReroutingSupport,
  carrying: (network, over, more = [], detours = false) => ({
    over,
    networks: Object.fromEntries(
      [network, ...more].map((name, index) => [
        name,
        { port: 655 + index, keys: 'on-host', ...(detours ? { detours } : {}) },
      ]),
    ),
  }),
  reader: async () => (await import('./read.ts')).tincImportReader,
}

function vpnPart(host: string, vpn: TincVpnConfigForOneHost): Part {
  const unit = `tinc@${vpn.network}.service`
  const from = [
    serviceLabPath('tinc', 'networks', vpn.network),
    networkLabPath(vpn.network),
    hostLabPath({ name: host, kind: 'node' }, 'addresses', vpn.network),
    hostLabPath({ name: host, kind: 'node' }, 'addresses', vpn.over),
  ]
  return definePart({
    id: `tinc.${vpn.network}`,
    layer: layers.vpn,
    files: renderTincFiles(host, vpn, from),
    onRemove: {
      ...tincRestartActions(host, vpn),
      acts: stopAndDisableUnitActions(unit),
    },
    needs: {
      packages: {
        tinc: '/usr/sbin/tincd',
        'iputils-ping': '/usr/bin/ping',
        ...(vpn.self.key === undefined ? {} : { openssl: '/usr/bin/openssl' }),
      },
      directories: ['/etc/tinc'],
    },
    // There is no config check, because tinc 1.0 can only check its files by joining the VPN. That would start a second
    // daemon with the same name, which floods the VPN with conflicting edge updates.
    check: [],
    probe: [
      systemdUnitActiveProbe(unit, 10),
      ...(vpn.bridge === null
        ? vpn.self.addresses.map((address) => interfaceAddressProbe(address.ip, vpn.interface, 10))
        : [interfaceInBridgeProbe(vpn.interface, vpn.bridge)]),
    ],
  })
}
