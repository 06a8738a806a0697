/** Reads the results of HAProxy's health checks from its status socket. */
import type { BackendQuery, ServerHealth } from '../renderer.ts'
import { getOwn } from '../shared/collections.ts'
import { computeContentDigest } from '../shared/content-digest.ts'
import { haproxyStatusCommand } from './part.ts'
import type { FrontendSettings, HaproxySettings } from './settings.ts'

/** The metrics have 5 KiB for each server, so the host keeps only the status and the result of the last check. */
const filterScript = String.raw`metrics=$("$@") && printf '%s\n' "$metrics" | sed -En 's/^haproxy_server_(check_)?status\{proxy="([^"]*)",server="([^"]*)",state="([^"]*)"\} 1$/\2 \3 \4/p'`

/** See check_status in section 9.1 of HAProxy's management guide. */
const passedChecks = ['L4OK', 'L6OK', 'L7OK', 'L7OKC']
const failedChecks: Readonly<Record<string, string>> = {
  SOCKERR: 'socket error',
  L4CON: 'connection refused or no route',
  L4TOUT: 'connection timed out',
  L6RSP: 'TLS handshake failed',
  L6TOUT: 'TLS handshake timed out',
  L7RSP: 'invalid HTTP response',
  L7STS: 'wrong HTTP status',
  L7TOUT: 'no HTTP response in time',
}

/** "timeout check" in haproxy.cfg. */
const answerSeconds = 5

export function buildBackendQuery({ frontends, backends }: HaproxySettings): BackendQuery {
  const routes = Map.groupBy(frontends.flatMap(listRoutes), ({ backend }) => backend)
  return {
    run: ['sh', '-c', filterScript, 'sh', ...haproxyStatusCommand('/metrics?scope=server')],
    assessServer,
    // With "inter 2s", the next check starts within two seconds, and has two more to connect.
    lagSeconds: 4,
    backends: backends.map(({ name, servers, check, tls }) => ({
      name,
      routes: (routes.get(name) ?? []).map(({ route }) => route),
      servers: Object.fromEntries(servers.map((server) => [server.name, server.target])),
      ...((check !== null || tls !== undefined) && {
        check: { id: computeContentDigest([check, tls ?? null]), answerSeconds },
      }),
    })),
    advice: 'check that the servers listen where services/haproxy.yaml says, and that no firewall blocks them',
  }
}

/** A route has the port instead of the frontend's name, because the frontend may be renamed too. */
function listRoutes({ sockets, routes, backend }: FrontendSettings) {
  const all = backend === null ? routes : [...routes, { host: '*', backend }]
  return sockets.flatMap(({ ip, port }) => all.map((each) => ({ ...each, route: `${ip} ${port} ${each.host}` })))
}

/** The status alone is not enough. A server is UP from a reload until its first check, and after one failed check. */
function assessServer(states: readonly string[]): ServerHealth {
  const [failure] = states.flatMap((state) => getOwn(failedChecks, state) ?? [])
  if (failure !== undefined) return { state: 'down', detail: failure }
  if (!states.includes('UP')) return { state: 'down', detail: `its status is ${states.join(', ')}` }

  const hasPassed = states.some((state) => passedChecks.includes(state))
  return hasPassed ? { state: 'up', detail: 'up' } : { state: 'unknown', detail: 'not checked yet' }
}
