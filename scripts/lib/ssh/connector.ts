/** Opens SSH connections to hosts, directly or through a node. */
import { failed, FailureError } from '../failure.ts'
import { listSshRouteEndpoints, type SshEndpoint } from '../bundle/ssh-route.ts'
import type { OrderedSshRoute } from './routes.ts'
import type { SshConnectOptions, SshHostConnector } from './remote.ts'
import { createSshLoginThrottle } from './login-throttle.ts'
import { HostRespondedButUnusableError } from './reachable-host-error.ts'
import { SshdTemporaryRejectionError, hostUnreachableError } from './connect-errors.ts'
import { resolveCurrentGuestSshRoute } from './guest-route.ts'
import { queryGuestHostKeys } from './guest-host-keys.ts'
import { createHostAccess } from './host-access.ts'
import { withProxyJump } from './proxy-jump.ts'
import { connectToAnyEndpoint, type SocketDialer, type SshRunOptions } from './login.ts'
import { createGuestDialer } from './guest-tunnel.ts'
import type { SshConnection } from './connection.ts'

export function createSshRunOptions(options: SshConnectOptions): SshRunOptions {
  const isUnreachable = (error: unknown) =>
    error instanceof FailureError &&
    !(error instanceof HostRespondedButUnusableError) &&
    !(error instanceof SshdTemporaryRejectionError)
  return {
    ...options,
    ...createHostAccess(options),
    throttle: createSshLoginThrottle(isUnreachable),
    connectionModes: new Map(),
  }
}

/** Connects to the lab's hosts, directly or through any jump node in their route. */
export function createSshConnector(baseOptions: SshConnectOptions): SshHostConnector {
  const options = createSshRunOptions(baseOptions)
  return (host, route) =>
    withHostSocketDialer(host, route, options, async (dial, disconnect, node) => {
      const liveRoute = node === null ? route : await resolveCurrentGuestSshRoute(route, node.connection)
      const remote = await connectToAnyEndpoint(
        host,
        liveRoute,
        dial,
        node === null ? options : await withGuestHostKeys(host, liveRoute, node, options),
      )
      remote.onClose(disconnect)
      return remote
    })
}

/**
 * Calls `use` with two functions: one opens a socket to the host, and the other closes the connection to the jump node.
 * If a jump node does not work, tries the next one.
 */
export async function withHostSocketDialer<T>(
  host: string,
  route: OrderedSshRoute,
  options: SshRunOptions,
  use: (dial: SocketDialer, disconnect: () => void, node: JumpNode | null) => Promise<T>,
): Promise<T> {
  if (route.noLogin === true)
    throw failed('guest-not-managed', host, {
      what: `${host} has "os: other", so quorate never connects to it`,
      now: 'nothing was sent to this host',
      next: `if it runs Debian or Ubuntu, change "os" in guests/${host}.yaml`,
      host,
    })
  if (route.via.length === 0)
    return withProxyJump(host, route, options, (dial, disconnect) => use(dial, disconnect, null))
  const tried: string[] = []
  const causes: FailureError[] = []
  for (const via of route.via) {
    const jumpRoute = options.routes[via]
    if (jumpRoute === undefined || jumpRoute.via.length > 0) continue
    let jump: SshConnection | null = null
    try {
      jump = await connectToNode(via, jumpRoute, options)
      const jumpConnection = jump
      return await use(await createGuestDialer(host, route, via, jumpConnection), () => jumpConnection.close(), {
        name: via,
        connection: jumpConnection,
      })
    } catch (error) {
      jump?.close()
      if (!(error instanceof FailureError) || error.host === host) throw error
      causes.push(error)
      tried.push(`through ${via}: ${error.failure.what}`)
    }
  }
  throw hostUnreachableError(host, route, tried.join('; '), causes)
}

function connectToNode(node: string, route: OrderedSshRoute, options: SshRunOptions): Promise<SshConnection> {
  return withProxyJump(node, route, options, async (dial, disconnect) => {
    const connection = await connectToAnyEndpoint(node, route, dial, options)
    connection.onClose(disconnect)
    return connection
  })
}

interface JumpNode {
  readonly name: string
  readonly connection: SshConnection
}

/** If no key is pinned for a guest, returns options with the host keys that its node reports. */
async function withGuestHostKeys(
  host: string,
  route: OrderedSshRoute,
  node: JumpNode,
  options: SshRunOptions,
): Promise<SshRunOptions> {
  if (route.guest === undefined) return options
  const endpoints = [route, options.routes[host] ?? route].flatMap(
    (candidate: OrderedSshRoute) => candidate.endpoints ?? listSshRouteEndpoints(candidate),
  )
  const pinnedKeys = ({ address, port }: Pick<SshEndpoint, 'address' | 'port'>) =>
    options.knownHosts.keysFor(address, port)
  const pinned = endpoints.map(pinnedKeys).find(({ types }) => types.length > 0)
  if (pinned !== undefined) {
    // A guest keeps its keys when its address changes.
    const keysFor = (address: string, port: number) =>
      pinnedKeys({ address, port }).types.length > 0 ? pinnedKeys({ address, port }) : pinned
    return { ...options, knownHosts: { keysFor } }
  }
  const reply = await queryGuestHostKeys(host, route.guest, node.name, node.connection)
  if (reply.kind === 'keys') return { ...options, knownHosts: reply.knownHosts }
  const ownerRoute = options.routes[reply.node]
  if (ownerRoute === undefined)
    throw hostUnreachableError(host, route, `it is on ${reply.node}, which is not a node of the lab`)
  const ownerConnection = await connectToNode(reply.node, ownerRoute, options)
  try {
    const ownerReply = await queryGuestHostKeys(host, route.guest, reply.node, ownerConnection)
    if (ownerReply.kind === 'keys') return { ...options, knownHosts: ownerReply.knownHosts }
    throw hostUnreachableError(host, route, `it is migrating from ${reply.node} to ${ownerReply.node}`)
  } finally {
    ownerConnection.close()
  }
}
