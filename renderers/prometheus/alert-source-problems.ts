/** Finds alerts whose metrics nothing in the lab provides. Such an alert never fires, or never ends. */
import {
  listNodes,
  runsProxmox,
  selectHosts,
  selectServiceHosts,
  serviceDefinition,
  serviceLabPath,
  warningFinding,
  type Finding,
  type Lab,
} from '../renderer.ts'
import { isWatchedByProxmoxService } from '../shared/health/health-check.ts'
import type { PrometheusService } from './schema.ts'
import { hasAlertmanager } from './settings.ts'

export function checkAlertSources(lab: Lab, service: PrometheusService): readonly Finding[] {
  return [...checkRuleSelectors(lab, service), ...checkQuorumSource(lab, service), ...checkHealthSource(lab, service)]
}

function warn(path: readonly string[], message: string, help: string): Finding {
  return warningFinding('alert-without-source', serviceLabPath('prometheus', ...path), message, help)
}

function checkRuleSelectors(lab: Lab, service: PrometheusService): readonly Finding[] {
  const { rules, servers, exporters, targets = {} } = service
  if (rules === undefined) return []
  const jobs = [
    ...(hasAlertmanager(lab, service) ? ['alertmanager'] : []),
    'node',
    'prometheus',
    ...Object.keys(targets),
  ]
  const scraped = [...servers, ...exporters, ...Object.values(targets).flatMap(({ hosts = [] }) => hosts)]
  const monitored = new Set(selectHosts(lab, scraped).map(({ name }) => name))
  return Object.entries(rules).flatMap(([name, { expr }]) =>
    listEqualityMatchers(expr).flatMap(({ metric, label, value }) => {
      const message = `"${name}" selects the ${label} "${value}", which Prometheus does not monitor`
      const at = ['rules', name, 'expr']
      if (label === 'job' && !jobs.includes(value))
        return warn(at, message, `use one of ${jobs.join(', ')}, or add the job to "targets"`)
      // Other exporters may have a host label of their own.
      if (label !== 'host' || !/^(?:up$|node_|quorate_)/.test(metric) || monitored.has(value)) return []
      return warn(
        at,
        message,
        Object.hasOwn(lab.hosts, value)
          ? `add ${value} to "exporters" or to a job under "targets"`
          : 'use the name of a monitored host',
      )
    }),
  )
}

function listEqualityMatchers(expr: string): readonly { metric: string; label: string; value: string }[] {
  return [...expr.replaceAll(/#.*/g, '').matchAll(/(?:\b(\w+)\s*)?\{([^{}]*)\}/g)].flatMap(
    ([, metric = '', matchers = '']) =>
      [...matchers.matchAll(/(?:^|,)\s*(\w+)\s*=\s*["']([\w.-]+)["']/g)].map(([, label = '', value = '']) => ({
        metric,
        label,
        value,
      })),
  )
}

/** Several nodes, or several guests, may form a cluster that the lab does not describe. */
function checkQuorumSource(lab: Lab, { quorum = [] }: PrometheusService): readonly Finding[] {
  const hosts = selectServiceHosts(lab, quorum)
  const guest = hosts.find(({ kind }) => kind === 'guest')
  if (!hosts.some(({ kind }) => kind === 'node')) return []
  if (listNodes(lab).length === 1 && serviceDefinition(lab, 'corosync') === null)
    return [
      warn(
        ['quorum'],
        'the lab has one node and no corosync, so its quorum would always be reported as lost',
        'remove "quorum"',
      ),
    ]
  if (guest === undefined) return []
  return [
    warn(
      ['quorum'],
      `the guest ${guest.name} is not in the nodes' cluster, so it would always be reported as missing`,
      'list only nodes under "quorum"',
    ),
  ]
}

/** The metrics of Ceph come from the nodes' health check. With "notify", the nodes send these alerts themselves. */
function checkHealthSource(lab: Lab, { exporters }: PrometheusService): readonly Finding[] {
  if (serviceDefinition(lab, 'ceph') === null || serviceDefinition(lab, 'notify') !== null) return []
  const hasNode = selectServiceHosts(lab, exporters).some((host) => host.kind === 'node' && runsProxmox(host))
  if (hasNode && isWatchedByProxmoxService(lab)) return []
  return [
    warn(['exporters'], "no monitored node checks Ceph's health, so its alerts never fire", 'add "notify" to lab.yaml'),
  ]
}
