import { hostSourceAddresses, fullMeshFlow, serviceDefinition, type Flow, type Host, type Lab } from '../renderer.ts'
import { hostsWithMonitoringAddress, listScrapedHosts } from './service.ts'
import { prometheusPorts } from './settings.ts'
import type { PrometheusService } from './schema.ts'

/**
 * Allows the servers to scrape their targets, and to agree on which server sends notifications. Access for users must
 * be added as a firewall flow in the lab.
 */
export function prometheusNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<PrometheusService>(lab, 'prometheus')
  if (service === null) return []
  const { network } = service
  const servers = hostsWithMonitoringAddress(lab, service, service.servers)
  const from = hostSourceAddresses(lab, servers, network)
  const scrapeFlow = (job: string, hosts: readonly Host[], port: number): Flow => ({
    title: `prometheus ${job}`,
    from,
    network,
    to: hosts.map(({ name }) => name),
    traffic: [{ protocol: 'tcp', ports: [port] }],
  })
  const jobs = Object.entries(service.targets ?? {}).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return [
    scrapeFlow('node', hostsWithMonitoringAddress(lab, service, service.exporters), prometheusPorts.exporter),
    fullMeshFlow(lab, 'prometheus', servers, network, [
      { protocol: 'tcp', ports: [prometheusPorts.server, prometheusPorts.alertmanager, prometheusPorts.mesh] },
      { protocol: 'udp', ports: [prometheusPorts.mesh] },
    ]),
    ...jobs.flatMap(([name, { hosts = [], port }]) =>
      port === undefined ? [] : [scrapeFlow(name, listScrapedHosts(lab, service, hosts), port)],
    ),
  ]
}
