/** Asks one proxy for the health of its backends. */
import type { BackendQuery, ServerHealth } from '../../../../renderers/renderer.ts'
import { asFailure, FailureError } from '../../failure.ts'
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
