/** Connects to a lab whose SSH servers all listen on loopback. Guests are still reached through their jump hosts. */
import { userInfo } from 'node:os'
import { listSshRouteEndpoints, type SshEndpoint } from '../bundle/ssh-route.ts'
import { createSshConnector } from '../ssh/connector.ts'
import type { SshConnectOptions, SshHostConnector } from '../ssh/remote.ts'
import type { OrderedSshRoute } from '../ssh/routes.ts'
import { mapValues } from '../../../renderers/shared/collections.ts'

type Ports = Readonly<Record<string, number>>

/** The loopback port for each address in the lab, and the keys needed to connect. */
export interface BenchmarkSshPortsAndKeys {
  readonly ports: Ports
  readonly knownHosts: string
  readonly identity: string
}

/**
 * `ports` has the port on 127.0.0.1 for each address in the lab, and `options.knownHosts` has the keys by those ports.
 * Logs in as the current user, because a server that an ordinary user has started accepts no other.
 */
export function createLoopbackConnector(options: SshConnectOptions, ports: Ports): SshHostConnector {
  const user = userInfo().username
  const redirect = (route: OrderedSshRoute): OrderedSshRoute => ({
    ...route,
    endpoints: listEndpoints(route).map(({ address }) => ({ address: '127.0.0.1', port: ports[address] ?? 0, user })),
  })
  const connect = createSshConnector({ ...options, routes: mapValues(options.routes, redirect) })
  return async (host, route) => {
    const connection = await connect(host, redirect(route))
    const entry = listEndpoints(route).find(({ address }) => ports[address] === connection.endpoint.port)
    return { ...connection, endpoint: entry ?? connection.endpoint }
  }
}

function listEndpoints(route: OrderedSshRoute): readonly SshEndpoint[] {
  return route.endpoints ?? listSshRouteEndpoints(route)
}
