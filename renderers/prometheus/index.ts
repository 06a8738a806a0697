/**
 * Renderer for Prometheus: node exporters on the hosts, servers with alerts derived from the lab, and Alertmanager for
 * notifications.
 */
import { createReportOnlyReader } from '../shared/report-only-reader.ts'
import {
  hostSourceAddresses,
  fullMeshFlow,
  serviceDefinition,
  type Renderer,
  type Flow,
  type Host,
  type Lab,
  type Group,
  type ClientFacingService,
  type PerHost,
  type PartActivation,
  type RollbackScope,
} from '../renderer.ts'
import { defineMember, definePool } from '../shared/service-members.ts'
import { sortedEntries } from '../shared/collections.ts'
import type { GroupMember } from '../shared/model/group.ts'
import {
  prometheusMemberId,
  prometheusParts,
  prometheusReadyProbes,
  prometheusTitles,
  prometheusUnits,
  type PrometheusDaemon,
} from './parts.ts'
import { validatePrometheusService } from './problems.ts'
import { listPrometheusListeners } from './listeners.ts'
import { prometheusReloadCheck } from './reload-check.ts'
import schema from './schema.json' with { type: 'json' }
import {
  prometheusPorts,
  prometheusSettingsByHost,
  listMonitoredHosts,
  listScrapedHosts,
  type PrometheusSettings,
} from './settings.ts'
import type { PrometheusService } from './schema.ts'

export const prometheus: Renderer<PrometheusSettings> = {
  service: 'prometheus',
  version: 1,
  schema,
  problems: validatePrometheusService,
  flows: prometheusNetworkFlows,
  unauthenticatedListeners: listPrometheusListeners,
  settings: prometheusSettingsByHost,
  parts: prometheusParts,
  groups: prometheusAvailabilityGroups,
  // Order does not matter, because servers and exporters reconnect at the next scrape.
  transition: () => ({ kind: 'rolling' }),
  rollback: prometheusRollbackScope,
  reloadCheck: prometheusReloadCheck,
  hasIndependentSecrets: true,
  reader: createReportOnlyReader('/etc/prometheus/*.yml'),
}

/**
 * Allows the servers to scrape their targets, and to agree on which server sends notifications. Access for users must
 * be added as a firewall flow in the lab.
 */
function prometheusNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<PrometheusService>(lab, 'prometheus')
  if (service === null) return []
  const { network } = service
  const servers = listMonitoredHosts(lab, service, service.servers)
  const from = hostSourceAddresses(lab, servers, network)
  const scrapeFlow = (job: string, hosts: readonly Host[], port: number): Flow => {
    const to = hosts.map(({ name }) => name)
    return { title: `prometheus ${job}`, from, network, to, traffic: [{ protocol: 'tcp', ports: [port] }] }
  }
  const flows = [
    scrapeFlow('node', listMonitoredHosts(lab, service, service.exporters), prometheusPorts.exporter),
    fullMeshFlow(lab, 'prometheus', servers, network, [
      { protocol: 'tcp', ports: [prometheusPorts.server, prometheusPorts.alertmanager, prometheusPorts.mesh] },
      { protocol: 'udp', ports: [prometheusPorts.mesh] },
    ]),
  ]
  for (const [name, { hosts = [], port }] of sortedEntries(service.targets ?? {}))
    if (port !== undefined) flows.push(scrapeFlow(name, listScrapedHosts(lab, service, hosts), port))
  return flows
}

/**
 * Returns one pool of Prometheus servers and one of Alertmanagers. A single instance may be down during a change,
 * because no service depends on it.
 */
function prometheusAvailabilityGroups(byHost: PerHost<PrometheusSettings>): readonly Group[] {
  return [...daemonGroups(byHost, 'alertmanager'), ...daemonGroups(byHost, 'server'), ...exporterGroups(byHost)]
}

function daemonGroups(byHost: PerHost<PrometheusSettings>, daemon: PrometheusDaemon): readonly Group[] {
  const members: GroupMember[] = []
  const offers: ClientFacingService[] = []
  for (const [host, { network, address }] of Object.entries(byHost).filter(([, each]) => each[daemon] !== null)) {
    const up = prometheusReadyProbes(daemon, host, address)
    members.push(defineMember(prometheusMemberId(daemon, host), host, network, up))
    const title = `${prometheusTitles[daemon]} on ${host} (${address})`
    offers.push({ kind: 'port', title, network, address, port: prometheusPorts[daemon] })
  }
  return members.length === 0 ? [] : [{ ...definePool(`prometheus.${daemon}`, 2, members), offers }]
}

/**
 * Each exporter depends on the network that it listens in, so it is deployed after the service that provides that
 * network. Exporters are not probed and may all be down, because a gap in monitoring is no reason to stop a rollout.
 */
function exporterGroups(byHost: PerHost<PrometheusSettings>): readonly Group[] {
  const members = Object.entries(byHost)
    .filter(([, { facts }]) => facts !== null)
    .map(([host, { network }]) => defineMember(prometheusMemberId('node-exporter', host), host, network, []))
  return members.length === 0 ? [] : [{ ...definePool('prometheus.node-exporter', 0, members), minimum: 0 }]
}

/** Prometheus deletes expired blocks as soon as it starts, so a shorter retention cannot be rolled back. */
function prometheusRollbackScope({ before, after, acts }: PartActivation<PrometheusSettings>): RollbackScope {
  const old = before?.server?.retention
  const next = after?.server?.retention
  if (old === undefined || next === undefined || toHours(next) >= toHours(old)) return {}
  const restarts = acts.some((act) => 'unit' in act && act.unit === prometheusUnits.server && act.do === 'restart')
  return restarts ? { irreversible: [`the deletion of metrics that are older than ${next}`] } : {}
}

/** For example, "2d" is 48. */
function toHours(duration: string): number {
  const hoursPerUnit: Readonly<Record<string, number>> = { h: 1, d: 24, w: 168, y: 8760 }
  return Number(duration.slice(0, -1)) * (hoursPerUnit[duration.slice(-1)] ?? 0)
}
