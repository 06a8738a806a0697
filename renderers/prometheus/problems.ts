import {
  hostLabPath,
  selectHosts,
  selectServiceHosts,
  serviceDefinition,
  serviceLabPath,
  listNodes,
  runsProxmox,
  type Finding,
  type Host,
  type Lab,
} from '../renderer.ts'
import { isIpAddress } from '../shared/network/subnet.ts'
import { unknownHostErrors, unknownNetworkError } from '../shared/unknown-name.ts'
import {
  listMessageTargets,
  hasCertainSecretInUrl,
  hasSecretInUrl,
  hasLoginInUrl,
} from '../shared/health/alert-targets.ts'
import { firstIpInNetwork } from '../shared/network/attachments.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { setDifference } from '../shared/model/lab-effect.ts'
import { isWatchedByProxmoxService } from '../shared/health/health-check.ts'
import { reservedAlertNames } from './alerts.ts'
import { findPromqlError } from './promql-check.ts'
import {
  monitoringAddress,
  listMonitoredHosts,
  hasAlertmanager,
  prometheusSettingsByHost,
  type ScrapeJobDefinition,
} from './settings.ts'
import { canUseTarget } from './lab-targets.ts'
import type { PrometheusService } from './schema.ts'

/** Finds errors that promtool misses or would find only on a server, and reports each at its line in the lab. */
export function validatePrometheusService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<PrometheusService>(lab, 'prometheus')
  if (service === null) return []
  const unknown = hostLists(service).flatMap(({ list, at }) =>
    unknownHostErrors(lab, list, serviceLabPath('prometheus', ...at)),
  )
  if (lab.networks[service.network] === undefined)
    return [unknownNetworkError(lab, service.network, serviceLabPath('prometheus', 'network')), ...unknown]
  return collectFindings(serviceLabPath('prometheus'), (report) => {
    report.add(unknown)
    checkAddresses(report, lab, service)
    checkQuorumMonitored(report.at('quorum'), lab, service)
    for (const [name, job] of Object.entries(service.targets ?? {})) checkJob(report.at('targets', name), name, job)
    checkDuplicateTargets(report.at('targets'), lab, service)
    checkRules(report.at('rules'), service)
    if (unknown.length === 0) {
      // An alert whose metrics nothing in the lab provides never fires, or never ends.
      checkRuleSelectors(report.at('rules'), lab, service)
      checkQuorumSource(report.at('quorum'), lab, service)
      checkHealthSource(report.at('exporters'), lab, service)
    }
    checkReceiver(report, lab, service)
  })
}

interface HostList {
  readonly list: readonly string[]
  readonly at: readonly (string | number)[]
  readonly role: string
}

/** Returns each list of hosts that must be reachable in the monitoring network, with a role name for error messages. */
function hostLists({ servers, exporters, quorum = [], targets = {} }: PrometheusService): readonly HostList[] {
  const lists = [
    { list: servers, at: ['servers'], role: 'runs Prometheus' },
    { list: exporters, at: ['exporters'], role: 'is monitored' },
    { list: quorum, at: ['quorum'], role: 'is monitored' },
  ]
  for (const [job, { hosts = [] }] of Object.entries(targets))
    lists.push({ list: hosts, at: ['targets', job, 'hosts'], role: `is monitored as "${job}"` })
  return lists
}

/** Reports each host only once. */
function checkAddresses(report: Reporter, lab: Lab, service: PrometheusService): void {
  const seen = new Set<string>()
  for (const { list, at, role } of hostLists(service))
    for (const host of at[0] === 'targets' ? selectHosts(lab, list) : selectServiceHosts(lab, list)) {
      if (monitoringAddress(lab, service, host) !== null || seen.has(host.name)) continue
      seen.add(host.name)
      reportMissingAddress(report.about(hostLabPath(host, 'addresses')), lab, host, service.network, role)
    }
}

function reportMissingAddress(report: Reporter, lab: Lab, host: Host, network: string, role: string): void {
  if (host.addresses[network] === undefined) {
    const message = `${host.name} ${role} over the "${network}" network but has no address in it`
    const help = `give ${host.name} an address in "${network}", or remove it from services/prometheus.yaml`
    return report.missingAddress(host.name, network).keyError('monitor-without-address', message, help)
  }
  // All hosts use one address family, so another, IPv6-only host can force the choice of IPv6.
  const attached = Object.values(lab.hosts).filter(({ addresses }) => addresses[network] !== undefined)
  const other = attached.find((each) => firstIpInNetwork(each, network, 4) === null)?.name ?? 'another host'
  const message = `${host.name} has no IPv6 address in "${network}" and ${other} has no IPv4 address, so they cannot reach each other`
  report.at(network).error('no-common-family', message, 'give both hosts an address of the same IP version')
}

/** Quorum hosts must run the exporter, because each host reports its own quorum state. */
function checkQuorumMonitored(report: Reporter, lab: Lab, service: PrometheusService): void {
  const exporters = listMonitoredHosts(lab, service, service.exporters)
  for (const { name } of setDifference(listMonitoredHosts(lab, service, service.quorum ?? []), exporters)) {
    const message = `${name} is listed under "quorum" but is not monitored, so it would always be reported as missing`
    report.error('quorum-not-watched', message, `add ${name} to "exporters"`)
  }
}

const builtinJobs = ['alertmanager', 'node', 'prometheus']

function checkJob(report: Reporter, name: string, { hosts, port, addresses = [] }: ScrapeJobDefinition): void {
  if (builtinJobs.includes(name)) {
    const help = "choose another name; the lab's exporters and servers are monitored automatically"
    report.keyError('job-taken', `"${name}" is the name of a built-in job`, help)
  }
  if (hosts === undefined && port !== undefined)
    report.keyError('target-incomplete', `"${name}" has a port but no hosts`, 'add "hosts"')
  if (hosts !== undefined && port === undefined)
    report.keyError('target-incomplete', `"${name}" has hosts but no port`, 'add "port"')
  if (hosts === undefined && port === undefined && addresses.length === 0)
    report.keyError('target-incomplete', `"${name}" has no targets to monitor`, 'add hosts and a port, or addresses')
  for (const [index, address] of addresses.entries()) {
    if (isEndpoint(address)) continue
    const help = /\/|^https?:/.test(address)
      ? 'write only ADDRESS:PORT; "scheme" and "path" are separate keys'
      : 'write ADDRESS:PORT, for example 192.0.2.10:9100 or [2001:db8::10]:9100'
    report.at('addresses', index).error('not-a-target', `"${address}" is not an address with a port`, help)
  }
}

/** Accepts NAME:PORT, ADDRESS:PORT or [IPv6]:PORT. */
function isEndpoint(text: string): boolean {
  const [, ipv6, name, port] = /^(?:\[([0-9A-Fa-f:.]+)\]|([A-Za-z0-9.-]+)):([0-9]{1,5})$/.exec(text) ?? []
  if (port === undefined || Number(port) < 1 || Number(port) > 65_535) return false
  if (ipv6 !== undefined) return ipv6.includes(':') && isIpAddress(ipv6)
  // Digits and dots that do not form a valid address are not a host name either.
  return name !== undefined && (isIpAddress(name) || !/^[0-9.]+$/.test(name))
}

/** Scraping one target under two job names duplicates its samples and makes every sum over them wrong. */
function checkDuplicateTargets(report: Reporter, lab: Lab, service: PrometheusService): void {
  const server = Object.values(prometheusSettingsByHost(lab)).find((candidate) => candidate.server !== null)?.server
  const seen = new Map<string, string>()
  for (const { name, path, targets } of server?.jobs ?? [])
    for (const { address } of targets) {
      const other = seen.get(`${address}${path}`)
      seen.set(`${address}${path}`, other ?? name)
      if (other === undefined || service.targets?.[name] === undefined) continue
      const message = `${address} is already monitored as "${other}"`
      report.at(name).keyError('target-twice', message, 'remove it from one of the two jobs')
    }
}

function checkRules(report: Reporter, { rules = {} }: PrometheusService): void {
  for (const [name, { expr }] of Object.entries(rules)) {
    if (reservedAlertNames.includes(name))
      report.at(name).keyError('alert-taken', `"${name}" is the name of a built-in alert`, 'choose another name')
    const error = findPromqlError(expr)
    if (error !== null) report.at(name, 'expr').error('bad-expression', error.message, error.help)
  }
}

function checkRuleSelectors(report: Reporter, lab: Lab, service: PrometheusService): void {
  const { rules, servers, exporters, targets = {} } = service
  if (rules === undefined) return
  const builtin = builtinJobs.filter((job) => job !== 'alertmanager' || hasAlertmanager(lab, service))
  const jobs = [...builtin, ...Object.keys(targets)]
  const scraped = [...servers, ...exporters, ...Object.values(targets).flatMap(({ hosts = [] }) => hosts)]
  const monitored = new Set(selectHosts(lab, scraped).map(({ name }) => name))
  for (const [name, { expr }] of Object.entries(rules))
    for (const { metric, label, value } of listEqualityMatchers(expr)) {
      const message = `"${name}" selects the ${label} "${value}", which Prometheus does not monitor`
      const warn = (help: string) => report.at(name, 'expr').warning('alert-without-source', message, help)
      if (label === 'job' && !jobs.includes(value)) warn(`use one of ${jobs.join(', ')}, or add the job to "targets"`)
      // Other exporters may have a host label of their own.
      if (label !== 'host' || !/^(?:up$|node_|quorate_)/.test(metric) || monitored.has(value)) continue
      if (Object.hasOwn(lab.hosts, value)) warn(`add ${value} to "exporters" or to a job under "targets"`)
      else warn('use the name of a monitored host')
    }
}

function* listEqualityMatchers(expr: string): Iterable<{ metric: string; label: string; value: string }> {
  for (const [, metric = '', matchers = ''] of expr.replaceAll(/#.*/g, '').matchAll(/(?:\b(\w+)\s*)?\{([^{}]*)\}/g))
    for (const [, label = '', value = ''] of matchers.matchAll(/(?:^|,)\s*(\w+)\s*=\s*["']([\w.-]+)["']/g))
      yield { metric, label, value }
}

/** Several nodes, or several guests, may form a cluster that the lab does not describe. */
function checkQuorumSource(report: Reporter, lab: Lab, { quorum = [] }: PrometheusService): void {
  const hosts = selectServiceHosts(lab, quorum)
  const guest = hosts.find(({ kind }) => kind === 'guest')
  if (!hosts.some(({ kind }) => kind === 'node')) return
  if (listNodes(lab).length === 1 && serviceDefinition(lab, 'corosync') === null) {
    const message = 'the lab has one node and no corosync, so its quorum would always be reported as lost'
    report.acceptableError('alert-without-source', message, 'remove "quorum"')
  } else if (guest !== undefined) {
    const message = `the guest ${guest.name} is not in the nodes' cluster, so it would always be reported as missing`
    report.acceptableError('alert-without-source', message, 'list only nodes under "quorum"')
  }
}

/** The metrics of Ceph come from the nodes' health check. With "notify", the nodes send these alerts themselves. */
function checkHealthSource(report: Reporter, lab: Lab, { exporters }: PrometheusService): void {
  if (serviceDefinition(lab, 'ceph') === null || serviceDefinition(lab, 'notify') !== null) return
  if (selectServiceHosts(lab, exporters).some(runsProxmox) && isWatchedByProxmoxService(lab)) return
  const message = "no monitored node checks Ceph's health, so its alerts never fire"
  report.warning('alert-without-source', message, 'add "notify" to lab.yaml')
}

function checkReceiver(report: Reporter, lab: Lab, service: PrometheusService): void {
  if (service.alertmanager !== undefined)
    return checkWebhookUrl(report.at('alertmanager', 'webhook'), service.alertmanager.webhook?.url ?? '')
  if (hasAlertmanager(lab, service)) return checkLabTargets(report.at('servers'), lab, service)
  const help = 'add  alertmanager:  with a webhook or e-mail'
  report.warning('nobody-is-told', 'there is no Alertmanager, so no alert notifications are sent', help)
}

/** Points at the YAML key, because the value contains credentials and would be printed in logs and on GitHub. */
function checkWebhookUrl(report: Reporter, url: string): void {
  if (hasLoginInUrl(url)) {
    const message = 'the URL contains a username or password, which anyone who can read the lab would see'
    report.keyError('secret-in-url', message, 'remove the credentials, and set  token: true  to use a secret')
  } else if (hasSecretInUrl(url)) {
    const message = 'the URL seems to contain a secret, which anyone who can read the lab would see'
    const help =
      'remove "alertmanager", and add the target to "notify" in lab.yaml, as discord, slack or a webhook with secretUrl'
    report[hasCertainSecretInUrl(url) ? 'acceptableKeyError' : 'keyWarning']('secret-in-url', message, help)
  }
}

function checkLabTargets(report: Reporter, lab: Lab, service: PrometheusService): void {
  const servers = listMonitoredHosts(lab, service, service.servers)
  for (const [name, target] of listMessageTargets(lab)) {
    const server = servers.find((host) => !canUseTarget(host, target))
    if (server === undefined) continue
    const isChat = target.kind === 'discord' || target.kind === 'slack'
    const alternative = isChat ? 'give it its own target under "alertmanager"' : 'use url and token'
    const message = `Alertmanager on ${server.name} does not send to "${name}", because Debian 12's version would reveal the secret URL`
    report.warning('secret-url-unused', message, `run it on Debian 13, or ${alternative}`)
  }
}
