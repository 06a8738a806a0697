/** Fetches SSH host keys like ssh-keyscan(1). */
import { listSshRouteEndpoints, type SshEndpoint } from '../bundle/ssh-route.ts'
import { FailureError } from '../failure.ts'
import { loadSsh2 } from './ssh-library.ts'
import type { OrderedSshRoute } from './routes.ts'
import type { SshConnectOptions } from './remote.ts'
import {
  createSshRunOptions,
  withHostTimeoutFactor,
  loginTimeoutMs,
  connectSshWithRetry,
  openSocketWithTimeout,
  type EndpointTarget,
} from './login.ts'
import { withHostSocketDialer } from './connector.ts'
import {
  hostUnreachableError,
  describeSshConnectionFailure,
  errorMessageOrCode,
  sshEndpointUnreachableError,
  createSshdRejectionError,
  listenForSshdRefusal,
} from './connect-errors.ts'
import { formatKnownHostsEndpoint } from './known-hosts.ts'

/** The host keys presented at one endpoint. */
export interface SshKeyScanResult {
  readonly endpoint: SshEndpoint
  /** Public keys, at most one per type. */
  readonly keys: readonly Buffer[]
  /** Why the endpoint did not respond, or null if it did. */
  readonly why: string | null
}

export type HostKeyScanner = (host: string, route: OrderedSshRoute) => Promise<readonly SshKeyScanResult[]>

/**
 * The scanner fetches the keys from each of a host's endpoints and logs in only to the jump node. It throws a
 * FailureError if no endpoint responds. It opens as few connections as possible, because since OpenSSH 9.8 a server
 * temporarily blocks clients that often disconnect without a login (sshd_config(5), PerSourcePenalties).
 */
export function createSshHostKeyScanner(baseOptions: SshConnectOptions): HostKeyScanner {
  const runOptions = createSshRunOptions(baseOptions)
  return (host, route) => {
    const target = { host, route, options: runOptions }
    return withHostSocketDialer(target, async (dial, disconnect) => {
      const options = withHostTimeoutFactor(target)
      const scans = listSshRouteEndpoints(route).map((endpoint) => scanEndpoint({ host, endpoint, dial, options }))
      const answers = await Promise.all(scans)
      if (answers.some(({ why }) => why === null)) {
        disconnect()
        return answers.map(({ endpoint, keys, why }) => ({ endpoint, keys, why }))
      }
      const tried = answers.map(({ endpoint: at, why }) => `${formatKnownHostsEndpoint(at.address, at.port)}: ${why}`)
      const causes = answers.flatMap(({ error }) => error ?? [])
      throw hostUnreachableError(host, route, tried.join('; '), causes)
    })
  }
}

/** The key types of ssh-keyscan(1). A server has one key per type. */
const algorithmsByKeyType = [
  ['ssh-ed25519'],
  ['ecdsa-sha2-nistp256', 'ecdsa-sha2-nistp384', 'ecdsa-sha2-nistp521'],
  ['rsa-sha2-512', 'rsa-sha2-256'],
]

async function scanEndpoint(target: EndpointTarget): Promise<SshKeyScanResult & { readonly error?: FailureError }> {
  const { host, endpoint } = target
  try {
    const scan = (algorithms: readonly string[]) => connectSshWithRetry(target, () => scanKey(target, algorithms))
    const keys = await Promise.all(algorithmsByKeyType.map(scan))
    return { endpoint, keys: keys.filter((key) => key !== null), why: null }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return { endpoint, keys: [], why: describeSshConnectionFailure(error, host, endpoint.address), error }
  }
}

/** Disconnects as soon as the server presents its key. Returns null if the server has no key for these algorithms. */
async function scanKey(target: EndpointTarget, algorithms: readonly string[]): Promise<Buffer | null> {
  const { host, endpoint, options } = target
  const ms = loginTimeoutMs(options)
  const sock = await openSocketWithTimeout(target, ms)
  const ssh = new (loadSsh2().Client)()
  let presentedKey: Buffer | null = null
  const end = new Promise<string>((resolve) => {
    ssh.on('error', (error: Error) => resolve(errorMessageOrCode(error)))
    ssh.on('close', () => resolve('the connection was closed'))
  })
  ssh.connect({
    sock,
    username: endpoint.user,
    readyTimeout: ms,
    algorithms: { serverHostKey: algorithms as never },
    hostVerifier: (key: Buffer) => {
      presentedKey = key
      return false
    },
  })
  const refusalReason = listenForSshdRefusal(sock)
  const closeReason = await end
  ssh.destroy()
  sock.destroy()
  if (presentedKey !== null || closeReason.includes('no matching host key format')) return presentedKey
  const reason = refusalReason()
  throw reason === null
    ? sshEndpointUnreachableError(host, endpoint.address, closeReason)
    : createSshdRejectionError(host, endpoint.address, reason)
}
