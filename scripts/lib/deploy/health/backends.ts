/** Asks a proxy which of its backends have a working server. */
import type { BackendQuery, ProxyBackend, Renderer, ServerHealth } from '../../../../renderers/renderer.ts'
import { getOwn } from '../../../../renderers/shared/collections.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import type { Clock } from '../../clock.ts'
import { asFailure, FailureError } from '../../failure.ts'
import { pollUntil } from '../../hosts/poll-until.ts'
import { describeTimeout, hasTimedOut } from '../../hosts/probe-failure.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'

export interface BackendHealth {
  /** "up" if one server works, and "down" if all are known not to. */
  readonly state: ServerHealth['state']
  readonly servers: readonly (ServerHealth & { readonly name: string })[]
}

export interface ProxyReading {
  readonly backends: ReadonlyMap<string, BackendHealth>
  /** Why the proxy could not be asked, or null. */
  readonly error: string | null
}

export interface BackendFault {
  readonly name: string
  /** "unknown" if the proxy could not be asked, or has no result. */
  readonly state: 'down' | 'unknown'
  readonly reason: string
}

/** Null if the renderer is not a proxy, or if the bundle has no settings that this version of it can read. */
export function findBackendQuery(renderer: Renderer, bundle: HostConfigBundle | null | undefined): BackendQuery | null {
  const service = bundle?.services[renderer.service]
  return service?.version === renderer.version ? (renderer.backendQuery?.(service.settings) ?? null) : null
}

/** Waits only if the proxy has just been reloaded, and has not checked its servers yet. */
export function queryCheckedProxy(
  { session, clock }: { readonly session: Session; readonly clock: Clock },
  host: string,
  query: BackendQuery,
): Promise<ProxyReading> {
  return pollUntil(clock, {
    awaited: `${host} to check the servers of its backends`,
    poll: () => queryProxy(session, host, query),
    isDone: ({ backends }) => [...backends.values()].every(({ state }) => state !== 'unknown'),
    deadline: clock.now() + query.lagSeconds * 1000,
    pauseMs: 500,
  })
}

export async function queryProxy(session: Session, host: string, query: BackendQuery): Promise<ProxyReading> {
  const unanswered = (error: string) => ({ backends: new Map<string, BackendHealth>(), error })
  const results = await runBatchedCommands(host, session, [query.run]).catch(asFailure)
  if (results instanceof FailureError) return unanswered(results.failure.what)

  const result = results[0]!
  if (hasTimedOut(result)) return unanswered(`the query ${describeTimeout(result)}`)
  if (result.exit !== 0) return unanswered(result.stderr.trim().slice(0, 200) || `the query exited with ${result.exit}`)
  return { backends: parseBackendHealth(query, result.stdout), error: null }
}

export function parseBackendHealth(query: BackendQuery, stdout: string): ReadonlyMap<string, BackendHealth> {
  const lines = [...stdout.matchAll(/^(\S+) (\S+) (\S+)$/gm)]
  const rows = lines.map(([, backend = '', server = '', state = '']) => ({ backend, server, state }))

  const backends = new Map<string, BackendHealth>()
  for (const [backend, backendRows] of Map.groupBy(rows, (row) => row.backend)) {
    const servers = [...Map.groupBy(backendRows, (row) => row.server)].map(([name, serverRows]) => ({
      name,
      ...query.assessServer(serverRows.map((row) => row.state)),
    }))
    const best = (['up', 'unknown'] as const).find((state) => servers.some((server) => server.state === state))
    backends.set(backend, { state: best ?? 'down', servers })
  }
  return backends
}

/** Null if the backend has a working server. */
export function findBackendFault(
  { name, servers }: ProxyBackend,
  { backends, error }: ProxyReading,
): BackendFault | null {
  const health = backends.get(name)
  if (health === undefined) return { name, state: 'unknown', reason: error ?? 'it lists no server for this backend' }
  if (health.state === 'up') return null

  const details = health.servers.map(
    (server) => `${server.name} at ${getOwn(servers, server.name) ?? 'an unknown address'}: ${server.detail}`,
  )
  return { name, state: health.state, reason: details.join('; ') }
}

/** A server of a backend, by their names. */
export interface ServerName {
  readonly backend: string
  readonly server: string
}

/** `names` are those that the server may have, because a proxy may be reloaded with new ones. */
export function findServerHealth(names: readonly ServerName[], { backends, error }: ProxyReading): ServerHealth {
  const [found] = names.flatMap(
    ({ backend, server }) => backends.get(backend)?.servers.find(({ name }) => name === server) ?? [],
  )
  return found ?? { state: 'unknown', detail: error ?? 'it does not list this server' }
}

/** `proxy` names the service and its hosts, such as "haproxy on pve1". */
export function describeBackendFault({ name, state, reason }: BackendFault, proxy: string): string {
  return state === 'down'
    ? `the backend "${name}" of ${proxy} has no working server (${reason})`
    : `${proxy} does not say whether the backend "${name}" has a working server (${reason})`
}
