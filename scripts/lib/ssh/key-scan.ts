/** Fetches SSH host keys like ssh-keyscan(1). */
import { listSshRouteEndpoints, type SshEndpoint } from '../bundle/ssh-route.ts'
import { FailureError } from '../failure.ts'
import { loadSsh2 } from './load-ssh2.ts'
import type { OrderedSshRoute } from './routes.ts'
import type { SshConnectOptions } from './remote.ts'
import { createSshRunOptions, withHostSocketDialer } from './connector.ts'
import {
  withHostTimeoutFactor,
  loginTimeoutMs,
  connectSshWithRetry,
  openSocketWithTimeout,
  type SocketDialer,
  type SshRunOptions,
} from './login.ts'
import {
  hostUnreachableError,
  describeSshConnectionFailure,
  errorMessageOrCode,
  sshEndpointUnreachableError,
  createSshdRejectionError,
} from './connect-errors.ts'
import { formatKnownHostsEndpoint } from './known-hosts.ts'
import { listenForSshdRefusal } from './refusal-banner.ts'

/** The host keys presented at one endpoint. */
export interface SshKeyScanResult {
  readonly endpoint: SshEndpoint
  /** Public keys, at most one per type. */
  readonly keys: readonly Buffer[]
  /** Why the endpoint did not respond, or null if it did. */
  readonly why: string | null
}

/**
 * The scanner fetches the keys from each of a host's endpoints and logs in only to the jump node. It throws a
 * FailureError if no endpoint responds. It opens as few connections as possible, because since OpenSSH 9.8 a server
 * temporarily blocks clients that often disconnect without a login (sshd_config(5), PerSourcePenalties).
 */
export function createSshHostKeyScanner(
  baseOptions: SshConnectOptions,
): (host: string, route: OrderedSshRoute) => Promise<readonly SshKeyScanResult[]> {
  const options = createSshRunOptions(baseOptions)
  return (host, route) =>
    withHostSocketDialer(host, route, options, async (dial, disconnect) => {
      const answers = await Promise.all(
        listSshRouteEndpoints(route).map((endpoint) =>
          scanEndpoint(host, endpoint, dial, withHostTimeoutFactor(options, host, route)),
        ),
      )
      const results = answers.map(({ endpoint, keys, why }) => ({ endpoint, keys, why }))
      if (results.some(({ why }) => why === null)) {
        disconnect()
        return results
      }
      throw hostUnreachableError(
        host,
        route,
        results
          .map(({ endpoint, why }) => `${formatKnownHostsEndpoint(endpoint.address, endpoint.port)}: ${why}`)
          .join('; '),
        answers.flatMap(({ error }) => error ?? []),
      )
    })
}

/** The key types of ssh-keyscan(1). A server has one key per type. */
const algorithmsByKeyType = [
  ['ssh-ed25519'],
  ['ecdsa-sha2-nistp256', 'ecdsa-sha2-nistp384', 'ecdsa-sha2-nistp521'],
  ['rsa-sha2-512', 'rsa-sha2-256'],
]

async function scanEndpoint(
  host: string,
  endpoint: SshEndpoint,
  dial: SocketDialer,
  options: SshRunOptions,
): Promise<SshKeyScanResult & { readonly error?: FailureError }> {
  try {
    const scan = (algorithms: readonly string[]) => scanKey(host, endpoint, dial, algorithms, options)
    const keys = await Promise.all(
      algorithmsByKeyType.map((algorithms) => connectSshWithRetry(endpoint, options, () => scan(algorithms))),
    )
    return { endpoint, keys: keys.filter((key) => key !== null), why: null }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return { endpoint, keys: [], why: describeSshConnectionFailure(error, host, endpoint.address), error }
  }
}

/** Disconnects as soon as the server presents its key. Returns null if the server has no key for these algorithms. */
async function scanKey(
  host: string,
  endpoint: SshEndpoint,
  dial: SocketDialer,
  algorithms: readonly string[],
  options: SshConnectOptions,
): Promise<Buffer | null> {
  const ms = loginTimeoutMs(options)
  const sock = await openSocketWithTimeout(host, endpoint, dial, ms)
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
