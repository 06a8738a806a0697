/** Renderer for HAProxy, which balances connections to an address and port across the healthy backend servers. */
import { createReportOnlyReader } from '../shared/report-only-reader.ts'
import {
  filesAndUnitsRollback,
  serviceDefinition,
  networkAttachmentId,
  hostSourceAddresses,
  virtualIps,
  type Lab,
  type Renderer,
  type Probe,
  type Group,
  type ClientFacingService,
  type PerHost,
  type Flow,
} from '../renderer.ts'
import { systemdUnitDependencyId } from '../shared/model/group.ts'
import { unitActiveProbe } from '../shared/units/systemd.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import { unique, sortedEntries } from '../shared/collections.ts'
import { definePool, selectHostsInOrder } from '../shared/service-members.ts'
import type { Traffic } from '../shared/model/flow.ts'
import { haproxyMemberId, haproxyStatusCommand, haproxyUnit, renderHaproxyPart, haproxyReloadCheck } from './part.ts'
import { buildBackendQuery } from './backend-query.ts'
import { validateHaproxyService } from './problems.ts'
import { listFrontendRelays, listMetricsListeners } from './listeners.ts'
import schema from './schema.json' with { type: 'json' }
import {
  haproxySettingsByHost,
  frontendsWithChallengeListeners,
  type HaproxySettings,
  type BackendSettings,
  type ListenDefinition,
} from './settings.ts'
import type { HaproxyService } from './schema.ts'
import { findHaproxyPortConflicts } from './listen-problems.ts'

export const haproxy: Renderer<HaproxySettings> = {
  service: 'haproxy',
  version: 1,
  schema,
  problems: validateHaproxyService,
  flowProblems: findHaproxyPortConflicts,
  flows: haproxyNetworkFlows,
  unauthenticatedListeners: listMetricsListeners,
  relays: listFrontendRelays,
  settings: haproxySettingsByHost,
  parts: (host, settings) => [renderHaproxyPart(host, settings)],
  groups: haproxyAvailabilityGroups,
  // Instances are independent of each other.
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnitsRollback,
  reloadCheck: haproxyReloadCheck,
  hasIndependentSecrets: true,
  pools,
  backendQuery: buildBackendQuery,
  reader: createReportOnlyReader('/etc/haproxy/haproxy.cfg'),
}

/** The servers of each backend form a pool and can replace each other. */
function pools(lab: Lab): Readonly<Record<string, readonly string[]>> {
  const backends = Object.entries(serviceDefinition<HaproxyService>(lab, 'haproxy')?.backends ?? {})
  return Object.fromEntries(backends.map(([name, { servers }]) => [`haproxy.${name}`, Object.keys(servers)]))
}

/** Returns one pool in which one instance must be up at all times. The members are in definition order. */
function haproxyAvailabilityGroups(byHost: PerHost<HaproxySettings>): readonly Group[] {
  const instances = Object.entries(byHost).toSorted(([, a], [, b]) => a.rank - b.rank)
  if (instances.length === 0) return []
  const members = instances.map(([host, { networks, backends }]) => ({
    id: haproxyMemberId(host),
    host,
    votes: 1,
    needs: networks.map((network) => [networkAttachmentId(network, host)]),
    provides: [systemdUnitDependencyId(haproxyUnit, host)],
    up: [
      unitActiveProbe(haproxyUnit, 10),
      defineProbe({ title: `haproxy@${host} answers`, run: haproxyStatusCommand('/'), withinSeconds: 10 }),
      ...backends.filter(({ needed }) => needed).map(backendProbe),
    ],
  }))
  return [{ ...definePool('haproxy', 3, members), offers: frontendOffers(Object.values(byHost)) }]
}

function backendProbe({ name, servers }: BackendSettings): Probe {
  return defineProbe({
    title: `a server of "${name}" answers haproxy`,
    run: haproxyStatusCommand('/metrics?scope=backend'),
    stdout: String.raw`^haproxy_backend_active_servers\{proxy="${name}"\} [1-9]`,
    quote: String.raw`^haproxy_backend_active_servers\{proxy="${name}"\} .*`,
    // Allows for two health checks, two seconds apart, plus the time that they take.
    withinSeconds: 15,
    peers: servers.map((server) => server.name),
  })
}

/** One for each frontend and listen address. A rehearsal tests each from guests in the address's network. */
function frontendOffers(instances: readonly HaproxySettings[]): readonly ClientFacingService[] {
  const byTitle: Record<string, ClientFacingService> = {}
  for (const { name, sockets } of instances.flatMap(({ frontends }) => frontends))
    for (const { network, ip: address, port } of sockets) {
      const title = `"${name}" at ${address} port ${port}`
      byTitle[title] = { kind: 'port', title, network, address, port }
    }
  return sortedEntries(byTitle).map(([, offer]) => offer)
}

/**
 * Frontends accept clients from anywhere, so only the listen address restricts access. The HAProxy instances may also
 * connect to the backend servers.
 */
function haproxyNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<HaproxyService>(lab, 'haproxy')
  if (service === null) return []
  const instances = selectHostsInOrder(lab, service.hosts)
  const to = instances.map(({ name }) => name).toSorted()
  const flows: Flow[] = []
  for (const [name, { listen }] of sortedEntries(frontendsWithChallengeListeners(lab, service))) {
    const ports = unique(listen.map(({ port }) => port)).toSorted((a, b) => a - b)
    const traffic: Traffic[] = [{ protocol: 'tcp', ports }]
    const flow = { title: `haproxy ${name}`, from: null, network: null, to, traffic }
    const addresses = unique(listen.flatMap((entry) => listenVips(lab, entry)))
    flows.push(addresses.length === 0 ? flow : { ...flow, moving: { addresses, unit: haproxyUnit } })
  }
  for (const [name, { network, servers, port }] of sortedEntries(service.backends)) {
    const from = hostSourceAddresses(lab, instances, network)
    for (const [server, entry] of sortedEntries(servers)) {
      const hosts = entry.address === undefined ? [server] : backendHosts(lab, network, entry.address)
      const traffic: Traffic[] = [{ protocol: 'tcp', ports: [entry.port ?? port] }]
      if (hosts.length > 0) flows.push({ title: `haproxy to ${name}`, from, network, to: hosts, traffic })
    }
  }
  return flows
}

/** Excludes the virtual router's addresses, because guests need their gateway whether or not the proxy is running. */
function listenVips(lab: Lab, { network, address }: ListenDefinition): readonly string[] {
  if (address === undefined || address === 'own' || address === 'router') return []
  return virtualIps(lab.networks[network], address)
}

/**
 * Returns the hosts that a backend server may run on. For a virtual IP these are all hosts in the network, and for a
 * machine outside the lab there are none.
 */
function backendHosts(lab: Lab, network: string, address: string): readonly string[] {
  const { router = [], virtual = {} } = lab.networks[network] ?? {}
  if (![...router, ...Object.values(virtual).flat()].includes(address)) return []
  const attached = Object.values(lab.hosts).filter((host) => Object.hasOwn(host.addresses, network))
  return attached.map((host) => host.name)
}
