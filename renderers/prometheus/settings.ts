/** Derives from the lab what each Prometheus server scrapes, and what each host reports about itself. */
import { nodeInterfaceName, firstIpInNetwork } from '../shared/network/attachments.ts'
import {
  serviceDefinition,
  isHostSelected,
  selectHosts,
  selectServiceHosts,
  listNodes,
  type Host,
  type Lab,
  type PerHost,
} from '../renderer.ts'
import { formatHostAndPort, findAddressPair, commonAddressFamily } from '../shared/service-members.ts'
import { unique, sortedEntries } from '../shared/collections.ts'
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
  readonly facts: readonly MonitoredFact[] | null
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

/** The inputs of the built-in alerts, which are identical on every server. */
export type BuiltinAlertParameters = {
  /** DiskFull fires below this percentage of free space. */
  readonly diskFree: number
  /** The hosts that report their quorum state, sorted. */
  readonly quorum: readonly string[]
  /**
   * The networks in which nodes report whether they have a virtual IP, sorted. `all` is true if every node in the
   * network reports this.
   */
  readonly owners: readonly { readonly network: string; readonly all: boolean }[]
  /** The VPNs in which reachability between peers is monitored, sorted. */
  readonly pairs: readonly string[]
  /** Set if the lab has services/ceph.yaml. */
  readonly ceph?: true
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

/**
 * A metric ("fact") that a host checks about itself because node exporter does not cover it. Each is one line in the
 * file that facts.sh reads.
 */
export type MonitoredFact =
  /** Whether the host is in a quorate cluster. */
  | { readonly kind: 'quorum' }
  /** Whether the host currently has a virtual IP. */
  | { readonly kind: 'address'; readonly network: string; readonly address: string }
  /** Whether another host is reachable through a VPN. */
  | { readonly kind: 'peer'; readonly network: string; readonly host: string; readonly address: string }

export type ScrapeJobDefinition = NonNullable<PrometheusService['targets']>[string]

export type AlertRuleDefinition = NonNullable<PrometheusService['rules']>[string]

export const prometheusPorts = { server: 9090, alertmanager: 9093, mesh: 9094, exporter: 9100 } as const

/** Returns the settings of each host that runs a server or an exporter. */
export function prometheusSettingsByHost(lab: Lab): PerHost<PrometheusSettings> {
  const service = serviceDefinition<PrometheusService>(lab, 'prometheus')
  if (service === null) return {}
  const servers = new Set(listMonitoredHosts(lab, service, service.servers))
  const exporters = new Set(listMonitoredHosts(lab, service, service.exporters))
  const server = serverSettings(lab, service)
  const byHost: Record<string, PrometheusSettings> = {}
  for (const host of Object.values(lab.hosts)) {
    if (!servers.has(host) && !exporters.has(host)) continue
    byHost[host.name] = {
      kind: host.kind,
      network: service.network,
      address: monitoringAddress(lab, service, host) ?? '',
      interface: nodeInterfaceName(lab, host, service.network),
      server: servers.has(host) ? server : null,
      alertmanager: servers.has(host) ? alertmanagerSettings(lab, service, host) : null,
      facts: exporters.has(host) ? listFacts(lab, service, host) : null,
    }
  }
  return byHost
}

function serverSettings(lab: Lab, service: PrometheusService): PrometheusServerSettings {
  const servers = listMonitoredHosts(lab, service, service.servers)
  const builtin = {
    alertmanager: hasAlertmanager(lab, service) ? hostTargets(lab, service, servers, prometheusPorts.alertmanager) : [],
    node: hostTargets(lab, service, listMonitoredHosts(lab, service, service.exporters), prometheusPorts.exporter),
    prometheus: hostTargets(lab, service, servers, prometheusPorts.server),
  }
  const jobs: ScrapeJob[] = []
  for (const [name, targets] of Object.entries(builtin))
    if (targets.length > 0) jobs.push({ name, scheme: 'http', path: '/metrics', targets })
  for (const [name, job] of sortedEntries(service.targets ?? {})) {
    const { hosts = [], port = 0, addresses = [], path = '/metrics', scheme = 'http' } = job
    const inLab = hostTargets(lab, service, listScrapedHosts(lab, service, hosts), port)
    const external = addresses.toSorted().map((address) => ({ address, host: null }))
    jobs.push({ name, scheme, path, targets: [...inLab, ...external] })
  }
  const { interval = 15, retention = '15d', rules = {} } = service
  const alertmanagers = builtin.alertmanager.map(({ address }) => address)
  return { lab: lab.name, interval, retention, jobs, alertmanagers, watched: alertParameters(lab, service), rules }
}

function hostTargets(lab: Lab, service: PrometheusService, hosts: readonly Host[], port: number): ScrapeTarget[] {
  return hosts.map((host) => ({
    address: formatHostAndPort(monitoringAddress(lab, service, host) ?? '', port),
    host: host.name,
  }))
}

/**
 * Derives the alert parameters from what the monitored hosts report about themselves. A missing virtual IP can only be
 * detected if all nodes of its network are monitored.
 */
function alertParameters(lab: Lab, service: PrometheusService): BuiltinAlertParameters {
  const exporters = listMonitoredHosts(lab, service, service.exporters)
  const exporterHosts = new Set(exporters)
  const facts = exporters.flatMap((host) => listFacts(lab, service, host))
  const networks = (kind: 'address' | 'peer') =>
    unique(facts.flatMap((fact) => (fact.kind === kind ? [fact.network] : []))).toSorted()
  return {
    diskFree: service.diskFree ?? 10,
    quorum: exporters.filter((host) => isHostSelected(host, service.quorum ?? [])).map(({ name }) => name),
    owners: networks('address').map((network) => ({
      network,
      all: listNodes(lab, network).every((node) => exporterHosts.has(node)),
    })),
    pairs: networks('peer'),
    ...(serviceDefinition(lab, 'ceph') === null ? {} : { ceph: true }),
  }
}

/** Returns one host's facts in file order. */
function listFacts(lab: Lab, service: PrometheusService, host: Host): readonly MonitoredFact[] {
  const facts: MonitoredFact[] = isHostSelected(host, service.quorum ?? []) ? [{ kind: 'quorum' }] : []
  if (host.kind !== 'node') return facts
  const networks = Object.values(lab.networks).filter(({ name }) => host.addresses[name] !== undefined)
  for (const { name: network, router } of networks)
    for (const address of router) facts.push({ kind: 'address', network, address })
  // Guests are not peers, because they connect through the network's bridge.
  for (const { name: network } of networks.filter(({ carrier }) => carrier !== 'physical'))
    for (const peer of listNodes(lab, network).filter(({ name }) => name !== host.name)) {
      const pair = findAddressPair(host, peer, network)
      if (pair !== null) facts.push({ kind: 'peer', network, host: peer.name, address: pair.to })
    }
  return facts
}

function alertmanagerSettings(lab: Lab, service: PrometheusService, host: Host): AlertmanagerSettings | null {
  if (!hasAlertmanager(lab, service)) return null
  const { servers, alertmanager } = service
  const others = listMonitoredHosts(lab, service, servers).filter(({ name }) => name !== host.name)
  return {
    peers: hostTargets(lab, service, others, prometheusPorts.mesh).map(({ address }) => address),
    receiver: alertmanager === undefined ? buildLabTargetsReceiver(lab, host) : buildReceiver(alertmanager),
  }
}

export function hasAlertmanager(lab: Lab, service: PrometheusService): boolean {
  return service.alertmanager !== undefined || serviceDefinition(lab, 'notify') !== null
}

function buildReceiver({ webhook, email }: NonNullable<PrometheusService['alertmanager']>): AlertReceiver {
  if (webhook !== undefined) {
    return { kind: 'webhook', url: webhook.url, token: webhook.token === true ? 'prometheus.webhook.token' : null }
  }
  const { to = [], from = '', server = '', user } = email ?? {}
  const login = user === undefined ? null : { user, password: 'prometheus.email.password' }
  return { kind: 'email', to: to.toSorted(), from, server, login }
}

/** Returns the listed servers or exporters that have a usable address in the monitoring network, sorted by name. */
export function listMonitoredHosts(lab: Lab, service: PrometheusService, names: readonly string[]): readonly Host[] {
  return selectServiceHosts(lab, names).filter((host) => monitoringAddress(lab, service, host) !== null)
}

/** The same for the hosts of a job under "targets", which may be guests with `os: other`. */
export function listScrapedHosts(lab: Lab, service: PrometheusService, names: readonly string[]): readonly Host[] {
  return selectHosts(lab, names).filter((host) => monitoringAddress(lab, service, host) !== null)
}

/** Returns the host's address in the monitoring network, in the family that all hosts share, or null if it has none. */
export function monitoringAddress(lab: Lab, service: PrometheusService, host: Host): string | null {
  return firstIpInNetwork(host, service.network, cachedFamily(lab, service))
}

const familyCache = new WeakMap<PrometheusService, { readonly hosts: Lab['hosts']; readonly family: 4 | 6 }>()

/** Computed once per lab, because it is needed for every host's address. */
function cachedFamily(lab: Lab, service: PrometheusService): 4 | 6 {
  const cached = familyCache.get(service)
  if (cached?.hosts === lab.hosts) return cached.family
  const { network, servers, exporters, targets = {} } = service
  const scraped = Object.values(targets).flatMap((job) => job.hosts ?? [])
  const hosts = [...selectServiceHosts(lab, [...servers, ...exporters]), ...selectHosts(lab, scraped)]
  const family = commonAddressFamily(hosts, network)
  familyCache.set(service, { hosts: lab.hosts, family })
  return family
}
