import { nodeInterfaceNameForNetwork } from '../shared/network/node-interface.ts'
import { serviceDefinition, type Host, type Lab, type PerHost } from '../renderer.ts'
import { formatHostAndPort } from '../shared/service-members.ts'
import { listHostSelfCheckMetrics, type HostSelfCheckMetric } from './facts.ts'
import {
  hostIpInMonitoringNetwork,
  hostsWithMonitoringAddress,
  listScrapedHosts,
  type ScrapeJobDefinition,
  type EmailReceiverDefinition,
  type AlertRuleDefinition,
  type WebhookReceiverDefinition,
} from './service.ts'
import { deriveBuiltinAlertParameters, type BuiltinAlertParameters } from './alert-scope.ts'
import { buildLabTargetsReceiver, type LabTargetsReceiver } from './lab-targets.ts'
import type { PrometheusService } from './schema.ts'

export type PrometheusSettings = {
  readonly kind: 'node' | 'guest'
  readonly network: string
  /** The host's address in the monitoring network. The daemons listen only on this address. */
  readonly address: string
  /** The host's interface in the monitoring network. Null on a guest. */
  readonly interface: string | null
  readonly server: PrometheusServerSettings | null
  readonly alertmanager: AlertmanagerSettings | null
  /** The facts that the host collects in addition to node exporter's metrics. Null if it runs no exporter. */
  readonly facts: readonly HostSelfCheckMetric[] | null
}

export type PrometheusServerSettings = {
  readonly lab: string
  /** Scrape interval in seconds. */
  readonly interval: number
  readonly retention: string
  /** Built-in jobs first, then user-defined jobs, each sorted by name. */
  readonly jobs: readonly ScrapeJob[]
  /** ADDRESS:PORT, sorted. */
  readonly alertmanagers: readonly string[]
  readonly watched: BuiltinAlertParameters
  readonly rules: Readonly<Record<string, AlertRuleDefinition>>
}

export type ScrapeJob = {
  readonly name: string
  readonly scheme: 'http' | 'https'
  readonly path: string
  readonly targets: readonly ScrapeTarget[]
}

export type ScrapeTarget = {
  /** ADDRESS:PORT. */
  readonly address: string
  /** The lab host's name, or null for an external target. */
  readonly host: string | null
}

export type AlertmanagerSettings = {
  /** The other Alertmanagers (ADDRESS:PORT), with which this one coordinates notifications. */
  readonly peers: readonly string[]
  readonly receiver: AlertReceiver | LabTargetsReceiver
}

export type AlertReceiver =
  | { readonly kind: 'webhook'; readonly url: string; readonly token: string | null }
  | {
      readonly kind: 'email'
      readonly to: readonly string[]
      readonly from: string
      readonly server: string
      readonly login: { readonly user: string; readonly password: string } | null
    }

export const prometheusPorts = { server: 9090, alertmanager: 9093, mesh: 9094, exporter: 9100 } as const

/** Returns the settings of each host that runs a server or an exporter. */
export function prometheusSettingsByHost(lab: Lab): PerHost<PrometheusSettings> {
  const service = serviceDefinition<PrometheusService>(lab, 'prometheus')
  if (service === null) return {}
  const servers = hostsWithMonitoringAddress(lab, service, service.servers)
  const exporters = hostsWithMonitoringAddress(lab, service, service.exporters)
  const server = serverSettings(lab, service)
  const [serverHosts, exporterHosts] = [new Set(servers), new Set(exporters)]
  const hosts = Object.values(lab.hosts).filter((host) => serverHosts.has(host) || exporterHosts.has(host))
  return Object.fromEntries(
    hosts.map((host): [string, PrometheusSettings] => {
      const isServer = serverHosts.has(host)
      const hostSettings: PrometheusSettings = {
        kind: host.kind,
        network: service.network,
        address: hostIpInMonitoringNetwork(lab, service, host) ?? '',
        interface: nodeInterfaceNameForNetwork(lab, host, service.network),
        server: isServer ? server : null,
        alertmanager: isServer ? alertmanagerSettings(lab, service, servers, host) : null,
        facts: exporterHosts.has(host) ? listHostSelfCheckMetrics(lab, service, host) : null,
      }
      return [host.name, hostSettings]
    }),
  )
}

export function hasAlertmanager(lab: Lab, service: PrometheusService): boolean {
  return service.alertmanager !== undefined || serviceDefinition(lab, 'notify') !== null
}

function serverSettings(lab: Lab, service: PrometheusService): PrometheusServerSettings {
  const alertmanagers = hasAlertmanager(lab, service) ? hostTargets(lab, service, service.servers, 'alertmanager') : []
  const builtinJobs: readonly (readonly [string, readonly ScrapeTarget[]])[] = [
    ['alertmanager', alertmanagers],
    ['node', hostTargets(lab, service, service.exporters, 'exporter')],
    ['prometheus', hostTargets(lab, service, service.servers, 'server')],
  ]
  const userJobs = Object.entries(service.targets ?? {}).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return {
    lab: lab.name,
    interval: service.interval ?? 15,
    retention: service.retention ?? '15d',
    jobs: [
      ...builtinJobs
        .filter(([, jobTargets]) => jobTargets.length > 0)
        .map(([name, jobTargets]): ScrapeJob => ({ name, scheme: 'http', path: '/metrics', targets: jobTargets })),
      ...userJobs.map(([name, job]): ScrapeJob => buildJob(lab, service, name, job)),
    ],
    alertmanagers: alertmanagers.map(({ address }) => address),
    watched: deriveBuiltinAlertParameters(lab, service),
    rules: service.rules ?? {},
  }
}

function hostTargets(
  lab: Lab,
  service: PrometheusService,
  names: readonly string[],
  port: keyof typeof prometheusPorts | number,
): readonly ScrapeTarget[] {
  const portNumber = typeof port === 'number' ? port : prometheusPorts[port]
  const select = typeof port === 'number' ? listScrapedHosts : hostsWithMonitoringAddress
  return select(lab, service, names).map((host) => ({
    address: formatHostAndPort(hostIpInMonitoringNetwork(lab, service, host) ?? '', portNumber),
    host: host.name,
  }))
}

function buildJob(lab: Lab, service: PrometheusService, name: string, job: ScrapeJobDefinition): ScrapeJob {
  const { hosts = [], port = 0, addresses = [], path = '/metrics', scheme = 'http' } = job
  const external = addresses.toSorted().map((address) => ({ address, host: null }))
  return { name, scheme, path, targets: [...hostTargets(lab, service, hosts, port), ...external] }
}

function alertmanagerSettings(
  lab: Lab,
  service: PrometheusService,
  servers: readonly Host[],
  host: Host,
): AlertmanagerSettings | null {
  if (!hasAlertmanager(lab, service)) return null
  const others = servers.filter(({ name }) => name !== host.name)
  return {
    peers: others.map((other) =>
      formatHostAndPort(hostIpInMonitoringNetwork(lab, service, other) ?? '', prometheusPorts.mesh),
    ),
    receiver:
      service.alertmanager === undefined ? buildLabTargetsReceiver(lab, host) : buildReceiver(service.alertmanager),
  }
}

function buildReceiver({
  webhook,
  email,
}: {
  readonly webhook?: WebhookReceiverDefinition
  readonly email?: EmailReceiverDefinition
}): AlertReceiver {
  if (webhook !== undefined) {
    return { kind: 'webhook', url: webhook.url, token: webhook.token === true ? 'prometheus.webhook.token' : null }
  }
  const { to = [], from = '', server = '', user } = email ?? {}
  const login = user === undefined ? null : { user, password: 'prometheus.email.password' }
  return { kind: 'email', to: to.toSorted(), from, server, login }
}
