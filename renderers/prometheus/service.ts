import { hostsOf, type Host, type Lab } from '../renderer.ts'
import type { PrometheusService } from './schema.ts'
import { addressIn } from '../shared/network/address-in.ts'

export type AskedJob = NonNullable<PrometheusService['targets']>[string]

export type Rule = NonNullable<PrometheusService['rules']>[string]

type Alertmanager = NonNullable<PrometheusService['alertmanager']>
export type Webhook = NonNullable<Alertmanager['webhook']>

export type Email = NonNullable<Alertmanager['email']>

/** The hosts of a list that have an address to be reached at in the network, sorted by name. */
export function standing(lab: Lab, service: PrometheusService, names: readonly string[]): readonly Host[] {
  return hostsOf(lab, names).filter((host) => addressOf(lab, service, host) !== null)
}

/** A host's address in the network, of the family in which all reach each other; null where there is none. */
export function addressOf(lab: Lab, service: PrometheusService, host: Host): string | null {
  return addressIn(host, service.network, familyOf(lab, service))
}

const families = new WeakMap<PrometheusService, { readonly hosts: Lab['hosts']; readonly family: 4 | 6 }>()

/** Worked out once for a lab: every host's address is asked for by itself. */
function familyOf(lab: Lab, service: PrometheusService): 4 | 6 {
  const known = families.get(service)
  if (known?.hosts === lab.hosts) return known.family
  const family = commonFamily(lab, service)
  families.set(service, { hosts: lab.hosts, family })
  return family
}

/** IPv4, unless one of those that watch or are watched has IPv6 only: whoever has one family does not reach the other. */
function commonFamily(lab: Lab, { network, servers, exporters, targets = {} }: PrometheusService): 4 | 6 {
  const scraped = Object.values(targets).flatMap(({ hosts = [] }) => hosts)
  const all = hostsOf(lab, [...servers, ...exporters, ...scraped]).filter(
    (host) => host.addresses[network] !== undefined,
  )
  return all.some((host) => addressIn(host, network, 4) === null) ? 6 : 4
}
