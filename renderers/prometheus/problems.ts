import {
  hostLabPath,
  selectHosts,
  selectServiceHosts,
  errorFinding,
  keyErrorFinding,
  warningFinding,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Host,
  type Lab,
} from '../renderer.ts'
import { isIpAddress } from '../shared/network/subnet.ts'
import { errorsForUnknownHostsInList, unknownNetworkError } from '../shared/unknown-name.ts'
import { reservedAlertNames } from './alerts.ts'
import { findPromqlError } from './promql-check.ts'
import { hostIpInMonitoringNetwork, hostsWithMonitoringAddress, type ScrapeJobDefinition } from './service.ts'
import { listMessageTargets } from '../shared/health/alert-targets.ts'
import { hasSecretInUrl } from '../shared/health/webhook-url.ts'
import { checkAlertSources } from './alert-source-problems.ts'
import { canUseTarget } from './lab-targets.ts'
import { hasAlertmanager, prometheusSettingsByHost } from './settings.ts'
import type { PrometheusService } from './schema.ts'
import { firstHostAddressInNetwork } from '../shared/network/host-address.ts'

/** Finds errors that promtool misses or would find only on a server, and reports each at its line in the lab. */
export function validatePrometheusService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<PrometheusService>(lab, 'prometheus')
  if (service === null) return []
  const unknown = hostLists(service).flatMap(({ list, at }) => errorsForUnknownHostsInList(lab, list, labPath(...at)))
  if (lab.networks[service.network] === undefined) {
    return [unknownNetworkError(lab, service.network, labPath('network')), ...unknown]
  }
  return [
    ...unknown,
    ...checkAddresses(lab, service),
    ...checkQuorumMonitored(lab, service),
    ...Object.entries(service.targets ?? {}).flatMap(([name, job]) => jobProblems(name, job)),
    ...checkDuplicateTargets(lab, service),
    ...checkRules(service),
    ...(unknown.length === 0 ? checkAlertSources(lab, service) : []),
    ...(service.alertmanager === undefined && hasAlertmanager(lab, service)
      ? checkLabTargets(lab, service)
      : checkReceiver(service)),
  ]
}

function labPath(...path: readonly (string | number)[]) {
  return serviceLabPath('prometheus', ...path)
}

interface HostList {
  readonly list: readonly string[]
  readonly at: readonly (string | number)[]
  readonly role: string
}

/** Returns each list of hosts that must be reachable in the monitoring network, with a role name for error messages. */
function hostLists({ servers, exporters, quorum = [], targets = {} }: PrometheusService): readonly HostList[] {
  return [
    { list: servers, at: ['servers'], role: 'runs Prometheus' },
    { list: exporters, at: ['exporters'], role: 'is monitored' },
    { list: quorum, at: ['quorum'], role: 'is monitored' },
    ...Object.entries(targets).map(([job, { hosts = [] }]) => ({
      list: hosts,
      at: ['targets', job, 'hosts'],
      role: `is monitored as "${job}"`,
    })),
  ]
}

/** Reports each host only once. */
function checkAddresses(lab: Lab, service: PrometheusService): readonly Finding[] {
  const seen = new Set<string>()
  return hostLists(service).flatMap(({ list, at, role }) =>
    (at[0] === 'targets' ? selectHosts : selectServiceHosts)(lab, list).flatMap((host) => {
      if (hostIpInMonitoringNetwork(lab, service, host) !== null || seen.has(host.name)) return []
      seen.add(host.name)
      if (host.addresses[service.network] !== undefined) return [addressFamilyError(lab, service, host)]
      return [
        keyErrorFinding(
          'monitor-without-address',
          hostLabPath(host, 'addresses'),
          `${host.name} ${role} over the "${service.network}" network but has no address in it`,
          `give ${host.name} an address in "${service.network}", or remove it from services/prometheus.yaml`,
        ),
      ]
    }),
  )
}

/**
 * All hosts use one address family. A host can therefore lack a usable address if another, IPv6-only host forces the
 * choice of IPv6.
 */
function addressFamilyError(lab: Lab, { network }: PrometheusService, host: Host): Finding {
  const other = Object.values(lab.hosts).find(
    (candidate) =>
      candidate.addresses[network] !== undefined && firstHostAddressInNetwork(candidate, network, 4) === null,
  )
  return errorFinding(
    'no-common-family',
    hostLabPath(host, 'addresses', network),
    `${host.name} has no IPv6 address in "${network}" and ${other?.name ?? 'another host'} has no IPv4 address, so they cannot reach each other`,
    'give both hosts an address of the same IP version',
  )
}

/** Quorum hosts must run the exporter, because each host reports its own quorum state. */
function checkQuorumMonitored(lab: Lab, service: PrometheusService): readonly Finding[] {
  const exporters = new Set(hostsWithMonitoringAddress(lab, service, service.exporters))
  return hostsWithMonitoringAddress(lab, service, service.quorum ?? [])
    .filter((host) => !exporters.has(host))
    .map(({ name }) =>
      errorFinding(
        'quorum-not-watched',
        labPath('quorum'),
        `${name} is listed under "quorum" but is not monitored, so it would always be reported as missing`,
        `add ${name} to "exporters"`,
      ),
    )
}

const builtinJobs = ['alertmanager', 'node', 'prometheus']

function jobProblems(name: string, { hosts, port, addresses = [] }: ScrapeJobDefinition): readonly Finding[] {
  const at = (...path: readonly (string | number)[]) => labPath('targets', name, ...path)
  const findings: Finding[] = []
  if (builtinJobs.includes(name)) {
    const help = "choose another name; the lab's exporters and servers are monitored automatically"
    findings.push(keyErrorFinding('job-taken', at(), `"${name}" is the name of a built-in job`, help))
  }
  if ((hosts === undefined) !== (port === undefined)) {
    const [present, missing] = hosts === undefined ? ['a port', 'hosts'] : ['hosts', 'port']
    findings.push(
      keyErrorFinding('target-incomplete', at(), `"${name}" has ${present} but no ${missing}`, `add "${missing}"`),
    )
  }
  if (hosts === undefined && port === undefined && addresses.length === 0) {
    findings.push(
      keyErrorFinding(
        'target-incomplete',
        at(),
        `"${name}" has no targets to monitor`,
        'add hosts and a port, or addresses',
      ),
    )
  }
  for (const [index, address] of addresses.entries()) {
    if (isEndpoint(address)) continue
    const help = /\/|^https?:/.test(address)
      ? 'write only ADDRESS:PORT; "scheme" and "path" are separate keys'
      : 'write ADDRESS:PORT, for example 192.0.2.10:9100 or [2001:db8::10]:9100'
    findings.push(
      errorFinding('not-a-target', at('addresses', index), `"${address}" is not an address with a port`, help),
    )
  }
  return findings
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
function checkDuplicateTargets(lab: Lab, service: PrometheusService): readonly Finding[] {
  const server = Object.values(prometheusSettingsByHost(lab)).find((candidate) => candidate.server !== null)?.server
  const seen = new Map<string, string>()
  return (server?.jobs ?? []).flatMap(({ name, path, targets }) =>
    targets.flatMap(({ address }) => {
      const other = seen.get(`${address}${path}`)
      seen.set(`${address}${path}`, other ?? name)
      if (other === undefined || service.targets?.[name] === undefined) return []
      const message = `${address} is already monitored as "${other}"`
      return [keyErrorFinding('target-twice', labPath('targets', name), message, 'remove it from one of the two jobs')]
    }),
  )
}

function checkRules(service: PrometheusService): readonly Finding[] {
  return Object.entries(service.rules ?? {}).flatMap(([name, { expr }]) => {
    const findings: Finding[] = []
    if (reservedAlertNames.includes(name)) {
      const help = 'choose another name'
      findings.push(
        keyErrorFinding('alert-taken', labPath('rules', name), `"${name}" is the name of a built-in alert`, help),
      )
    }
    const error = findPromqlError(expr)
    if (error !== null)
      findings.push(errorFinding('bad-expression', labPath('rules', name, 'expr'), error.message, error.help))
    return findings
  })
}

function checkLabTargets(lab: Lab, service: PrometheusService): readonly Finding[] {
  const servers = hostsWithMonitoringAddress(lab, service, service.servers)
  return listMessageTargets(lab).flatMap(([name, target]) => {
    const server = servers.find((host) => !canUseTarget(host, target))
    if (server === undefined) return []
    const alternative =
      target.kind === 'discord' || target.kind === 'slack'
        ? 'give it its own target under "alertmanager"'
        : 'use url and token'
    const message = `Alertmanager on ${server.name} does not send to "${name}", because Debian 12's version would reveal the secret URL`
    return [warningFinding('secret-url-unused', labPath('servers'), message, `run it on Debian 13, or ${alternative}`)]
  })
}

function checkReceiver({ alertmanager }: PrometheusService): readonly Finding[] {
  if (alertmanager === undefined) {
    const help = 'add  alertmanager:  with a webhook or e-mail'
    return [
      warningFinding('nobody-is-told', labPath(), 'there is no Alertmanager, so no alert notifications are sent', help),
    ]
  }
  const url = alertmanager.webhook?.url ?? ''
  if (!/^https?:\/\/[^/?#]*@/.test(url)) {
    if (!hasSecretInUrl(url)) return []
    const message = 'the URL seems to contain a secret, which anyone who can read the lab would see'
    const help =
      'remove "alertmanager", and add the target to "notify" in lab.yaml, as discord, slack or a webhook with secretUrl'
    return [{ ...warningFinding('secret-in-url', labPath('alertmanager', 'webhook'), message, help), onKey: true }]
  }
  // The error points at the YAML key, because the value contains credentials and would be printed in logs and on
  // GitHub.
  return [
    keyErrorFinding(
      'secret-in-url',
      labPath('alertmanager', 'webhook'),
      'the URL contains a username or password, which anyone who can read the lab would see',
      'remove the credentials, and set  token: true  to use a secret',
    ),
  ]
}
