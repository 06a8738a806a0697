/** Renderer for tinc 1.0 VPNs (in switch mode by default), with one part, one unit and one group per VPN. */
import { hostLabPath, networkLabPath, serviceLabPath, type Part, type Renderer } from '../renderer.ts'
import { interfaceAddressProbe } from '../shared/network/address-probe.ts'
import { unitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { stopAndDisableUnit } from '../shared/units/stop-and-disable.ts'
import { tincReroutingSupport } from './rerouting.ts'
import { tincRestartEffect } from './effects.ts'
import { renderTincFiles } from './files.ts'
import { tincFlows } from './flows.ts'
import { tincGroups, bridgePortProbe } from './groups.ts'
import { tincProblems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { tincSettings, type TincSettings, type TincVpn } from './settings.ts'
import { tincTransition } from './transition.ts'

export const tinc: Renderer<TincSettings> = {
  service: 'tinc',
  version: 1,
  schema,
  problems: tincProblems,
  flows: tincFlows,
  settings: tincSettings,
  parts: (host, { vpns }) => Object.values(vpns).map((vpn) => vpnPart(host, vpn)),
  groups: tincGroups,
  transition: tincTransition,
  rollback: () => ({ state: ['network'] }),
  carried: tincReroutingSupport,
  carrying: (network, over, more = [], detours = false) => ({
    over,
    networks: Object.fromEntries(
      [network, ...more].map((name, index) => [
        name,
        { port: 655 + index, keys: 'on-host', ...(detours ? { detours } : {}) },
      ]),
    ),
  }),
  reader: async () => (await import('./read.ts')).tincReader,
}

function vpnPart(host: string, vpn: TincVpn): Part {
  const unit = `tinc@${vpn.network}.service`
  const from = [
    serviceLabPath('tinc', 'networks', vpn.network),
    networkLabPath(vpn.network),
    hostLabPath({ name: host, kind: 'node' }, 'addresses', vpn.network),
    hostLabPath({ name: host, kind: 'node' }, 'addresses', vpn.over),
  ]
  return {
    id: `tinc.${vpn.network}`,
    layer: 4,
    reach: 'host',
    files: renderTincFiles(host, vpn, from),
    onRemove: {
      ...tincRestartEffect(host, vpn),
      acts: stopAndDisableUnit(unit),
    },
    needs: {
      packages: {
        tinc: '/usr/sbin/tincd',
        'iputils-ping': '/usr/bin/ping',
        ...(vpn.self.key === undefined ? {} : { openssl: '/usr/bin/openssl' }),
      },
      directories: ['/etc/tinc'],
    },
    // tinc 1.0 cannot check its files without joining the VPN under its own name, and two daemons with the same name
    // cause an edge storm.
    check: [],
    probe: [
      unitActiveProbe(unit, 10),
      ...(vpn.bridge === null
        ? vpn.self.addresses.map((address) => interfaceAddressProbe(address.ip, vpn.interface, 10))
        : [bridgePortProbe(vpn.interface, vpn.bridge)]),
    ],
  }
}
