import { selectHosts, selectServiceHosts, type Host, type Lab } from '../renderer.ts'
import type { PrometheusService } from './schema.ts'
import { firstHostAddressInNetwork } from '../shared/network/host-address.ts'

export type ScrapeJobDefinition = NonNullable<PrometheusService['targets']>[string]

export type AlertRuleDefinition = NonNullable<PrometheusService['rules']>[string]

type AlertmanagerDefinition = NonNullable<PrometheusService['alertmanager']>
export type WebhookReceiverDefinition = NonNullable<AlertmanagerDefinition['webhook']>

export type EmailReceiverDefinition = NonNullable<AlertmanagerDefinition['email']>

/** Returns the listed servers or exporters that have a usable address in the monitoring network, sorted by name. */
export function hostsWithMonitoringAddress(
  lab: Lab,
  service: PrometheusService,
  names: readonly string[],
): readonly Host[] {
  return selectServiceHosts(lab, names).filter((host) => hostIpInMonitoringNetwork(lab, service, host) !== null)
}

/** The same for the hosts of a job under "targets", which may be guests with `os: other`. */
export function listScrapedHosts(lab: Lab, service: PrometheusService, names: readonly string[]): readonly Host[] {
  return selectHosts(lab, names).filter((host) => hostIpInMonitoringNetwork(lab, service, host) !== null)
}

/** Returns the host's address in the monitoring network, in the family that all hosts share, or null if it has none. */
export function hostIpInMonitoringNetwork(lab: Lab, service: PrometheusService, host: Host): string | null {
  return firstHostAddressInNetwork(host, service.network, cachedFamily(lab, service))
}

const familyCache = new WeakMap<PrometheusService, { readonly hosts: Lab['hosts']; readonly family: 4 | 6 }>()

/** Computed once per lab, because it is needed for every host's address. */
function cachedFamily(lab: Lab, service: PrometheusService): 4 | 6 {
  const cached = familyCache.get(service)
  if (cached?.hosts === lab.hosts) return cached.family
  const family = commonFamily(lab, service)
  familyCache.set(service, { hosts: lab.hosts, family })
  return family
}

/** Returns 4 unless a server or monitored host has only IPv6, because hosts cannot reach each other across families. */
function commonFamily(lab: Lab, { network, servers, exporters, targets = {} }: PrometheusService): 4 | 6 {
  const scraped = Object.values(targets).flatMap(({ hosts = [] }) => hosts)
  const attached = [...selectServiceHosts(lab, [...servers, ...exporters]), ...selectHosts(lab, scraped)].filter(
    (host) => (host.addresses[network]?.addresses.length ?? 0) > 0,
  )
  return attached.some((host) => firstHostAddressInNetwork(host, network, 4) === null) ? 6 : 4
}
