/** The SSH connections of one run. Each host has one, which is opened on first use and reopened after it is lost. */
import { asFailure, FailureError } from '../failure.ts'
import { intersectOrSubtractSshEndpoints, listSshRouteEndpoints, type SshEndpoint } from '../bundle/ssh-route.ts'
import type { Clock } from '../clock.ts'
import type { SshHostConnector, RemoteHostConnection, SftpFileUpload } from '../ssh/remote.ts'
import { probeSftp, withTimeout } from '../ssh/connection.ts'
import { createJumpPool } from '../ssh/jump-pool.ts'
import type { OrderedSshRoute } from '../ssh/routes.ts'
import { callHostScript } from './script-call.ts'
import { sendRawHostScriptCall, type RawCallSender } from './protocol/call.ts'

/** The functions in client/ send the calls. */
export interface Session extends RawCallSender {
  put(host: string, files: readonly SftpFileUpload[], ms: number): Promise<void>
  /** Starts SFTP in the background, if the host is connected. */
  prepareUploads(host: string): void
  /** The public keys that this run may log in with, in authorized_keys encoding. */
  loginKeys(host: string): Promise<readonly string[]>
  /**
   * Throws a FailureError if the host's login shell prints text that breaks SFTP. Contacts only a host whose shell has
   * printed something.
   */
  checkLoginShell?(host: string): Promise<void>
  /**
   * Makes the next call open a new connection. For a guest, that includes a new connection to its node. Calls in
   * progress finish on the old one. The endpoints in `first` are tried before all others.
   */
  reconnect(host: string, first?: readonly SshEndpoint[]): void
  /**
   * Logs in through this endpoint only, on a new connection that is closed again. Returns the error, or null on
   * success.
   */
  readonly testLogin: (host: string, endpoint: SshEndpoint) => Promise<FailureError | null>
  /**
   * Like `testLogin`, but also accepts the login that has followed the last `reconnect`, if that has used this endpoint.
   */
  readonly testLoginSinceReconnect: Session['testLogin']
  setFence(fence: number): void
  readonly fence: number
  close(): void
}

/**
 * For this long after a connection fails, further calls to the host fail with the same error instead of waiting for
 * another attempt.
 */
const unreachableCacheMs = 3000

/** A login that takes longer may be waiting for an endpoint that is blocked, so a test no longer waits for it. */
const sharedLoginMs = 2000

/** Above this limit the least recently used connection is closed. It is reopened when needed. */
const maxIdleConnections = 64

/**
 * `token` distinguishes this run from others with the same fencing number. `warn` receives each warning of Proxmox VE's
 * programs once, whichever call ran them.
 */
export function openHostSession(
  connect: SshHostConnector,
  routes: Readonly<Record<string, OrderedSshRoute>>,
  token: string,
  clock: Pick<Clock, 'now'>,
  warn: (warning: string) => void = () => {},
): Session {
  const open = new Map<string, Promise<RemoteHostConnection>>()
  const unreachable = new Map<string, { readonly until: number; readonly error: unknown }>()
  const activeCalls = new WeakMap<Promise<RemoteHostConnection>, number>()
  const retired = new Set<Promise<RemoteHostConnection>>()
  /** Hosts whose connection has no active call, least recently used first. */
  const idle = new Set<string>()
  /** Preferred SSH endpoints per host: the last one that worked, or those passed to `reconnect`. */
  const preferred = new Map<string, readonly SshEndpoint[]>()
  /**
   * Nodes that granted the deployment lease stay connected. They are called constantly, and logging in to hundreds of
   * nodes each time would leave no time for the rollout.
   */
  const leased = new Set<string>()
  /** Hosts whose login shell prints text. */
  const hostsWithGreeting = new Set<string>()
  const warnings = new Set<string>()
  const jumpPool = createJumpPool()
  let fence = 0

  const logIn = (host: string, route: OrderedSshRoute) =>
    connect(host, route.via.length === 0 ? route : { ...route, jumpPool })
  const getConnection = (host: string): Promise<RemoteHostConnection> => {
    const existing = open.get(host)
    if (existing !== undefined) return existing
    const lastFailure = unreachable.get(host)
    if (lastFailure !== undefined && clock.now() < lastFailure.until) return Promise.reject(lastFailure.error)
    const route = routes[host]
    if (route === undefined) return Promise.reject(new Error(`no SSH route to ${host} is known`))
    const fresh = logIn(host, preferEndpoints(route, preferred.get(host) ?? []))
    open.set(host, fresh)
    fresh.then(
      ({ endpoint }) => void preferred.set(host, [endpoint]),
      (error: unknown) => {
        unreachable.set(host, { until: clock.now() + unreachableCacheMs, error })
        retire(host, fresh)
      },
    )
    return fresh
  }
  /** A retired connection is closed only after its last call ends, because the steps of one wave may share a host. */
  const retire = (host: string, old: Promise<RemoteHostConnection>) => {
    if (open.get(host) === old) open.delete(host)
    retired.add(old)
    closeIfIdle(old)
  }
  const closeIfIdle = (old: Promise<RemoteHostConnection>) => {
    if (!retired.has(old) || (activeCalls.get(old) ?? 0) > 0) return
    retired.delete(old)
    closeNow(old)
  }
  const reconnect = (host: string, first: readonly SshEndpoint[] = []) => {
    if (first.length > 0) preferred.set(host, first)
    unreachable.delete(host)
    jumpPool.retireAll()
    const old = open.get(host)
    if (old !== undefined) retire(host, old)
  }
  /** A connection is not reused after an error. The caller decides whether to retry. */
  const withConnection = async <T>(host: string, use: (current: RemoteHostConnection) => Promise<T>): Promise<T> => {
    const opened = getConnection(host)
    idle.delete(host)
    activeCalls.set(opened, (activeCalls.get(opened) ?? 0) + 1)
    let current: RemoteHostConnection | undefined
    try {
      current = await opened
      return await use(current)
    } catch (error) {
      // Retire only this connection, because another caller may have opened a new one already.
      retire(host, opened)
      // The node has answered if it has reported the guest as stopped, or if the guest has refused the login.
      const hasNodeAnswered = current === undefined && error instanceof FailureError && error.host === host
      if (!hasNodeAnswered) jumpPool.retireAll()
      throw error
    } finally {
      activeCalls.set(opened, (activeCalls.get(opened) ?? 1) - 1)
      closeIfIdle(opened)
      if (open.get(host) === opened && activeCalls.get(opened) === 0) markIdle(host)
    }
  }
  const markIdle = (host: string) => {
    if (leased.has(host)) return
    idle.add(host)
    const [oldest] = idle
    if (idle.size <= maxIdleConnections || oldest === undefined) return
    idle.delete(oldest)
    const connection = open.get(oldest)
    if (connection !== undefined) retire(oldest, connection)
  }
  const prepareUploads = (host: string) =>
    void open.get(host)?.then(
      (current) => current.prepareUploads?.(),
      () => {},
    )
  const testLogin: Session['testLogin'] = async (host, endpoint) => {
    const route = routes[host]
    if (route === undefined) throw new Error(`no SSH route to ${host} is known`)
    try {
      const connection = await logIn(host, { ...route, endpoints: [endpoint] })
      connection.close()
      return null
    } catch (error) {
      return asFailure(error)
    }
  }
  const testLoginSinceReconnect: Session['testLogin'] = async (host, endpoint) => {
    const isTested = (other: SshEndpoint | undefined) =>
      other !== undefined && intersectOrSubtractSshEndpoints([endpoint], 'intersect', [other]).length > 0
    if (isTested(preferred.get(host)?.[0])) {
      const used = withConnection(host, (current) => Promise.resolve(current.endpoint))
      if (isTested(await withTimeout(used, sharedLoginMs).catch(() => undefined))) return null
    }
    return await testLogin(host, endpoint)
  }

  const factors: Record<string, number> = {}
  for (const [host, { timeoutFactor }] of Object.entries(routes))
    if (timeoutFactor !== undefined) factors[host] = timeoutFactor

  return {
    timeoutFactors: { lab: 1, hosts: factors },
    [sendRawHostScriptCall](host, { verb, args, input, timeoutMs, isFenced }) {
      if (verb === 'lease') leased.add(host)
      // The command "open" is always followed by an upload, and SFTP takes longer to start than this call.
      if (verb === 'open') prepareUploads(host)
      const lines = isFenced ? [['fence', String(fence), token], ...input] : input
      return withConnection(host, async (current) => {
        const response = await callHostScript(host, current, verb, args, lines, timeoutMs, routes[host]?.timeoutFactor)
        if ((current.greeting?.() ?? '') !== '') hostsWithGreeting.add(host)
        for (const warning of response.warnings ?? []) {
          if (!warnings.has(warning)) warn(warning)
          warnings.add(warning)
        }
        return response
      })
    },
    async checkLoginShell(host) {
      if (hostsWithGreeting.has(host)) await withConnection(host, probeSftp)
    },
    loginKeys: (host) => withConnection(host, (current) => current.keys()),
    put: (host, files, ms) => withConnection(host, (current) => current.put(files, ms)),
    reconnect,
    prepareUploads,
    testLogin,
    testLoginSinceReconnect,
    setFence: (number) => (fence = number),
    get fence() {
      return fence
    },
    close: () => {
      for (const connection of [...open.values(), ...retired]) closeNow(connection)
      open.clear()
      retired.clear()
    },
  }
}

/** Puts the endpoints in `first` at the front. A route with a single endpoint only gains another port or user. */
function preferEndpoints(route: OrderedSshRoute, first: readonly SshEndpoint[]): OrderedSshRoute {
  const endpoints = route.endpoints ?? listSshRouteEndpoints(route)
  const hasSameLogin = first.every(({ port, user }) => port === route.port && user === route.user)
  if ((endpoints.length < 2 && hasSameLogin) || first.length === 0) return route
  return { ...route, endpoints: [...first, ...intersectOrSubtractSshEndpoints(endpoints, 'subtract', first)] }
}

function closeNow(connection: Promise<RemoteHostConnection>): void {
  connection.then(
    (opened) => opened.close(),
    () => {},
  )
}
