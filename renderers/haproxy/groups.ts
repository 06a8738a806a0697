import { networkAttachmentId, type Group, type ClientFacingService, type PerHost, type Probe } from '../renderer.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { systemdUnitDependencyId } from '../shared/units/unit-id.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import type { HaproxySettings } from './settings.ts'

export const haproxySystemdUnit = 'haproxy.service'
/** Only root can open this socket. */
export const haproxyStatusSocket = '/run/haproxy/quorate.sock'

/** Returns one pool in which one instance must be up at all times. The members are in definition order. */
export function haproxyAvailabilityGroups(byHost: PerHost<HaproxySettings>): readonly Group[] {
  const instances = Object.entries(byHost).toSorted(([, a], [, b]) => a.rank - b.rank)
  if (instances.length === 0) return []
  return [
    {
      id: 'haproxy',
      kind: 'pool',
      minimum: Math.min(1, instances.length - 1),
      soakSeconds: 3,
      members: instances.map(([host, settings]) => ({
        id: haproxyGroupMemberId(host),
        host,
        votes: 1,
        needs: settings.networks.map((network) => [networkAttachmentId(network, host)]),
        provides: [systemdUnitDependencyId(haproxySystemdUnit, host)],
        up: [systemdUnitActiveProbe(haproxySystemdUnit, 10), statusProbe(host), ...backendProbes(settings)],
      })),
      agree: [],
      offers: frontendOffers(Object.values(byHost)),
    },
  ]
}

/** The instance's ID in the pool. */
export function haproxyGroupMemberId(host: string): string {
  return `haproxy@${host}`
}

/**
 * Returns the curl command, run as root, that requests a path from HAProxy's status frontend. If the request fails,
 * curl prints the reason to standard error.
 */
export function haproxyStatusCurlCommand(path: string): readonly string[] {
  return ['curl', '-sS', '--fail', '--max-time', '2', '--unix-socket', haproxyStatusSocket, `http://localhost${path}`]
}

function statusProbe(host: string): Probe {
  return defineProbe({ title: `haproxy@${host} answers`, run: haproxyStatusCurlCommand('/'), withinSeconds: 10 })
}

function backendProbes({ backends }: HaproxySettings): readonly Probe[] {
  return backends
    .filter(({ needed }) => needed)
    .map(({ name, servers }) =>
      defineProbe({
        title: `a server of "${name}" answers haproxy`,
        run: haproxyStatusCurlCommand('/metrics?scope=backend'),
        stdout: String.raw`^haproxy_backend_active_servers\{proxy="${name}"\} [1-9]`,
        quote: String.raw`^haproxy_backend_active_servers\{proxy="${name}"\} .*`,
        // Allows for two health checks, two seconds apart, plus the time that they take.
        withinSeconds: 15,
        peers: servers.map((server) => server.name),
      }),
    )
}

/**
 * Returns one client-facing service per frontend and listen address. A rehearsal tests each from guests in the
 * address's network.
 */
function frontendOffers(instances: readonly HaproxySettings[]): readonly ClientFacingService[] {
  const found = instances.flatMap(({ frontends }) =>
    frontends.flatMap(({ name, sockets }) =>
      sockets.map(({ network, ip: address, port }): ClientFacingService => {
        const title = `"${name}" at ${address} port ${port}`
        return { kind: 'port', title, network, address, port }
      }),
    ),
  )
  return [...new Map(found.map((offer) => [offer.title, offer])).values()].toSorted((a, b) =>
    a.title < b.title ? -1 : 1,
  )
}
