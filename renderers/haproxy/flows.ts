import { hostSourceAddresses, virtualIps, serviceDefinition, type Flow, type Lab } from '../renderer.ts'
import { sortedEntries, unique } from '../shared/collections.ts'
import { frontendsWithChallengeListeners } from './acme-challenge.ts'
import type { HaproxyListenDefinition, HaproxyServerDefinition } from './definition.ts'
import { haproxySystemdUnit } from './groups.ts'
import { haproxyHosts } from './settings.ts'
import type { HaproxyService } from './schema.ts'

/**
 * Frontends accept clients from anywhere, so only the listen address restricts access. The HAProxy instances may also
 * connect to the backend servers.
 */
export function haproxyNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<HaproxyService>(lab, 'haproxy')
  if (service === null) return []
  const instances = haproxyHosts(lab, service)
  const to = instances.map(({ name }) => name).toSorted()
  const frontends = sortedEntries(frontendsWithChallengeListeners(lab, service)).map(([name, { listen }]): Flow => {
    const ports = unique(listen.map(({ port }) => port)).toSorted((a, b) => a - b)
    const flow = {
      title: `haproxy ${name}`,
      from: null,
      network: null,
      to,
      traffic: [{ protocol: 'tcp', ports }],
    } as const
    const addresses = unique(listen.flatMap((entry) => listenVips(lab, entry)))
    return addresses.length === 0 ? flow : { ...flow, moving: { addresses, unit: haproxySystemdUnit } }
  })
  const servers = sortedEntries(service.backends).flatMap(([name, backend]) => {
    const from = hostSourceAddresses(lab, instances, backend.network)
    return sortedEntries(backend.servers).map(([server, entry]): Flow => {
      const ports = [entry.port ?? backend.port]
      return {
        title: `haproxy to ${name}`,
        from,
        network: backend.network,
        to: backendHosts(lab, backend.network, server, entry),
        traffic: [{ protocol: 'tcp', ports }],
      }
    })
  })
  return [...frontends, ...servers.filter(({ to: hosts }) => hosts.length > 0)]
}

/** Excludes the virtual router's addresses, because guests need their gateway whether or not the proxy is running. */
function listenVips(lab: Lab, { network, address }: HaproxyListenDefinition): readonly string[] {
  if (address === undefined || address === 'own' || address === 'router') return []
  return virtualIps(lab.networks[network], address)
}

/**
 * Returns the hosts that a backend server may run on. For a virtual IP these are all hosts in the network, and for a
 * machine outside the lab there are none.
 */
function backendHosts(
  lab: Lab,
  network: string,
  name: string,
  { address }: HaproxyServerDefinition,
): readonly string[] {
  if (address === undefined) return [name]
  const { router = [], virtual = {} } = lab.networks[network] ?? {}
  if (![...router, ...Object.values(virtual).flat()].includes(address)) return []
  const attached = Object.values(lab.hosts).filter((host) => Object.hasOwn(host.addresses, network))
  return attached.map((host) => host.name)
}
