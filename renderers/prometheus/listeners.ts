/** None of the monitoring daemons asks for a password. */
import { serviceLabPath, type Lab } from '../renderer.ts'
import type { Listener } from '../shared/model/listener.ts'
import { prometheusPorts, prometheusSettingsByHost } from './settings.ts'

export function listPrometheusListeners(lab: Lab): readonly Listener[] {
  const listeners: Listener[] = []
  for (const [host, { address, server, alertmanager, facts }] of Object.entries(prometheusSettingsByHost(lab))) {
    const add = (key: string, title: string, port: number, protocol: Listener['protocol'] = 'tcp') =>
      listeners.push({ title, host, addresses: [address], protocol, port, at: serviceLabPath('prometheus', key) })

    if (server !== null) add('servers', 'Prometheus', prometheusPorts.server)
    if (alertmanager !== null) add('servers', 'Alertmanager', prometheusPorts.alertmanager)
    if (alertmanager !== null && alertmanager.peers.length > 0)
      for (const protocol of ['tcp', 'udp'] as const) add('servers', 'Alertmanager', prometheusPorts.mesh, protocol)
    if (facts !== null) add('exporters', 'node exporter', prometheusPorts.exporter)
  }
  return listeners
}
