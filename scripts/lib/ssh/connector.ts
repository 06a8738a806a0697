/** Opens SSH connections to hosts, directly or through a node. */
import { failed, FailureError } from '../failure.ts'
import type { SshEndpoint } from '../bundle/ssh-route.ts'
import type { SshConnectOptions, SshHostConnector } from './remote.ts'
import { hostUnreachableError, nothingSentMessage } from './connect-errors.ts'
import { queryGuestHostKeys } from './guest-host-keys.ts'
import { createGuestDialer, resolveCurrentGuestRoute, type JumpNode } from './guest-access.ts'
import { dialUnlessStopped, queryGuestAddresses } from './guest-lookup.ts'
import { withProxyJump } from './proxy-jump.ts'
import {
  connectToAnyEndpoint,
  createSshRunOptions,
  type SocketDialer,
  type SshRunOptions,
  type SshTarget,
} from './login.ts'
import type { SshConnection } from './connection.ts'
import { createJumpPool, type BorrowedConnection } from './jump-pool.ts'
import { listOrderedEndpoints } from './routes.ts'

/** Connects to the lab's hosts, directly or through any jump node in their route. */
export function createSshConnector(baseOptions: SshConnectOptions): SshHostConnector {
  const options = createSshRunOptions(baseOptions)
  return (host, route) =>
    withHostSocketDialer({ host, route, options }, async (dial, disconnect, node) => {
      const target = { host, route, options }
      if (node !== null && route.guest !== undefined) {
        target.route = resolveCurrentGuestRoute(route, await queryGuestAddresses(target, route.guest.vmid, node))
        target.options = await withGuestHostKeys(target, node)
      }
      const remote = await connectToAnyEndpoint(target, node === null ? dial : dialUnlessStopped(target, node, dial))
      remote.onClose(disconnect)
      return remote
    })
}

/**
 * Calls `use` with two functions: one opens a socket to the host, and the other closes the connection to the jump node.
 * If a jump node does not work, tries the next one.
 */
export async function withHostSocketDialer<T>(
  target: SshTarget,
  use: (dial: SocketDialer, disconnect: () => void, node: JumpNode | null) => Promise<T>,
): Promise<T> {
  const { host, route, options } = target
  if (route.noLogin === true)
    throw failed('guest-not-managed', host, {
      what: `${host} has "os: other", so quorate never connects to it`,
      now: nothingSentMessage,
      next: `if it runs Debian or Ubuntu, change "os" in guests/${host}.yaml`,
      host,
    })
  if (route.via.length === 0) return withProxyJump(target, (dial, disconnect) => use(dial, disconnect, null))
  const tried: string[] = []
  const causes: FailureError[] = []
  const nodes = [...route.via]
  for (const [index, via] of nodes.entries()) {
    const jumpRoute = options.routes[via]
    if (jumpRoute === undefined || jumpRoute.via.length > 0) continue
    let jump: BorrowedConnection<SshConnection> | null = null
    try {
      jump = await connectToNode({ host: via, route: jumpRoute, options }, route)
      const node = { name: via, connection: jump.connection }
      return await use(await createGuestDialer(host, route, node), jump.release, node)
    } catch (error) {
      jump?.release()
      if (!(error instanceof FailureError) || error.host === host) throw error
      // The node may have rebooted since another guest was reached through it, so it gets a new login.
      if (jump?.isReused === true && jump.connection.isLost()) {
        nodes.splice(index + 1, 0, via)
        continue
      }
      causes.push(error)
      tried.push(`through ${via}: ${error.failure.what}`)
    }
  }
  throw hostUnreachableError(host, route, tried.join('; '), causes)
}

/** A guest that is reached indirectly shares no connection, because its tunnel takes one of the few sessions. */
function connectToNode(
  target: SshTarget,
  { jumpPool, indirect }: SshTarget['route'],
): Promise<BorrowedConnection<SshConnection>> {
  const connect = () =>
    withProxyJump(target, async (dial, disconnect) => {
      const connection = await connectToAnyEndpoint(target, dial)
      connection.onClose(disconnect)
      if (indirect === undefined) return connection

      // Without parts, a call leaves no shell open.
      const exec: SshConnection['exec'] = (command, stdin, ms) => connection.exec(command, stdin, ms)
      return { ...connection, exec }
    })
  const pool = (indirect === undefined ? jumpPool : undefined) ?? createJumpPool()
  return pool.borrow(target.host, connect)
}

/** If no key is pinned for a guest, returns options with the host keys that its node reports. */
async function withGuestHostKeys({ host, route, options }: SshTarget, node: JumpNode): Promise<SshRunOptions> {
  if (route.guest === undefined) return options
  const endpoints = [route, options.routes[host] ?? route].flatMap(listOrderedEndpoints)
  const pinnedKeys = ({ address, port }: Omit<SshEndpoint, 'user'>) => options.knownHosts.keysFor(address, port)
  const pinned = endpoints.map(pinnedKeys).find(({ types }) => types.length > 0)
  if (pinned !== undefined) {
    // A guest keeps its keys when its address changes.
    const keysFor = (address: string, port: number) =>
      pinnedKeys({ address, port }).types.length > 0 ? pinnedKeys({ address, port }) : pinned
    return { ...options, knownHosts: { keysFor } }
  }
  const reply = await queryGuestHostKeys(host, route.guest, node)
  if (reply.kind === 'keys') return { ...options, knownHosts: reply.knownHosts }
  const ownerRoute = options.routes[reply.node]
  if (ownerRoute === undefined)
    throw hostUnreachableError(host, route, `it is on ${reply.node}, which is not a node of the lab`)
  const owner = await connectToNode({ host: reply.node, route: ownerRoute, options }, route)
  try {
    const ownerReply = await queryGuestHostKeys(host, route.guest, { name: reply.node, connection: owner.connection })
    if (ownerReply.kind === 'keys') return { ...options, knownHosts: ownerReply.knownHosts }
    throw hostUnreachableError(host, route, `it is migrating from ${reply.node} to ${ownerReply.node}`)
  } finally {
    owner.release()
  }
}
