/** Logs in to a host. Decides which endpoints and keys to try, in which order and how often. */
import { connect as connectSocket, Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ConnectConfig } from 'ssh2'
import { FailureError } from '../failure.ts'
import { listSshRouteEndpoints, describeSshAddress, type SshEndpoint } from '../bundle/ssh-route.ts'
import { whileWaiting } from '../waits.ts'
import { loadSsh2 } from './load-ssh2.ts'
import type { OrderedSshRoute } from './routes.ts'
import type { SshConnectOptions } from './remote.ts'
import type { SshLoginThrottle } from './login-throttle.ts'
import {
  SshdTemporaryRejectionError,
  UntrustedSshHostKeyError,
  hostUnreachableError,
  describeSshConnectionFailure,
  createUntrustedHostKeyError,
  createSshLoginError,
  createSshdRejectionError,
  sshEndpointUnreachableError,
  errorMessageOrCode,
} from './connect-errors.ts'
import { formatKnownHostsEndpoint } from './known-hosts.ts'
import { listenForSshdRefusal } from './refusal-banner.ts'
import { withTimeout, remoteHostFromSshClient, type SshConnection } from './connection.ts'
import type { SshHostAccess } from './host-access.ts'
import { explainRefusedLogin, missingLoginKeyError } from './login-key-errors.ts'
import { toAuthMethod, type SshLoginKey } from './login-keys.ts'
import type { LoggedInSshClient } from './uploads.ts'
import { timeoutAdvice } from './too-slow.ts'

/** The options of one run, with the state that its connections share. */
export interface SshRunOptions extends SshConnectOptions, SshHostAccess {
  readonly throttle: SshLoginThrottle
  /** How each host with a ProxyJump was first reached. */
  readonly connectionModes: Map<string, 'jump' | 'direct'>
}

/**
 * If sshd's MaxStartups was exceeded, the short delays are enough. The long ones are for OpenSSH 9.8 and later, which
 * blocks a client for about 15 s after 15 connections without a login (sshd_config(5), PerSourcePenalties: noauth and
 * min). A few runs of `quorate trust` can cause such a block. A block that outlasts all delays (30 s) is reported as an
 * error.
 */
const retryDelaysMs: readonly number[] = [300, 700, 1500, 2500, 5000, 10_000, 10_000]

/** The jitter keeps connections from all retrying at the same moment. */
const sleepWithJitter = (ms: number) => sleep(ms * (0.75 + Math.random() / 2))

export function withHostTimeoutFactor(options: SshRunOptions, host: string, route: OrderedSshRoute): SshRunOptions {
  return { ...options, timeoutFactor: route.timeoutFactor ?? options.routes[host]?.timeoutFactor ?? 1 }
}

export function loginTimeoutMs({ connectMs = 15_000, timeoutFactor = 1 }: SshConnectOptions): number {
  return connectMs * timeoutFactor
}

export async function connectToAnyEndpoint(
  host: string,
  route: OrderedSshRoute,
  dial: SocketDialer,
  options: SshRunOptions,
): Promise<SshConnection> {
  const tried: string[] = []
  const causes: FailureError[] = []
  const endpoints = route.endpoints ?? listSshRouteEndpoints(route)
  const isOnePort = new Set(endpoints.map(({ port }) => port)).size === 1
  for (const endpoint of endpoints) {
    const { address, port } = endpoint
    try {
      return await openConnection(host, endpoint, dial, withHostTimeoutFactor(options, host, route))
    } catch (error) {
      // Trying another address does not help if the host key is wrong or the login key is refused.
      if (!(error instanceof FailureError) || error.host === host) throw error
      if (error instanceof UntrustedSshHostKeyError && endpoints.length === 1) throw error
      causes.push(error)
      const label = `${describeSshAddress(address)}${isOnePort ? '' : ` port ${port}`}`
      tried.push(`${label}: ${describeSshConnectionFailure(error, host, address)}`)
    }
  }
  throw hostUnreachableError(host, route, tried.length > 0 ? tried.join('; ') : 'it has no management address', causes)
}

export type SocketDialer = (address: string, port: number) => Promise<Duplex>

/** Each set of keys gets its own connection, because sshd limits the keys per connection (MaxAuthTries). */
export async function openConnection(
  host: string,
  endpoint: SshEndpoint,
  dial: SocketDialer,
  options: SshRunOptions,
): Promise<SshConnection> {
  const keys = await options.loginKeys(host)
  let refusal: FailureError | null = null
  for (const offered of keys.attempts) {
    try {
      return await connectSshWithRetry(endpoint, options, () => openOnce(host, endpoint, dial, options, offered))
    } catch (error) {
      if (!(error instanceof FailureError) || !keyRefusalCodes.includes(error.failure.code)) throw error
      refusal ??= error
    }
  }
  throw refusal === null ? await missingLoginKeyError(keys, host) : await explainRefusedLogin(refusal, keys)
}

const keyRefusalCodes: readonly string[] = ['ssh-login-refused', 'ssh-too-many-keys']

/** Connects when the throttle allows it, and retries if sshd rejects the connection. */
export async function connectSshWithRetry<T>(
  { address, port }: SshEndpoint,
  { throttle, pause = sleepWithJitter }: SshRunOptions,
  connect: () => Promise<T>,
) {
  const endpoint = formatKnownHostsEndpoint(address, port)
  const wait = <R>(work: () => Promise<R>) => whileWaiting('ssh', `an SSH connection to ${endpoint}`, work)
  for (const ms of retryDelaysMs) {
    try {
      return await wait(() => throttle(endpoint, connect))
    } catch (error) {
      if (!(error instanceof SshdTemporaryRejectionError)) throw error
      await wait(() => pause(ms))
    }
  }
  return await wait(() => throttle(endpoint, connect))
}

async function openOnce(
  host: string,
  endpoint: SshEndpoint,
  dial: SocketDialer,
  options: SshRunOptions,
  keys: readonly SshLoginKey[],
): Promise<SshConnection> {
  const { client } = await logIn(host, endpoint, dial, options, keys, async (config) => {
    const ssh = new (loadSsh2().Client)()
    const lost = new Promise<never>((_, reject) => {
      ssh.on('error', (error: Error) => reject(error))
      ssh.on('close', () => reject(new Error('the connection was closed')))
    })
    const ready = new Promise<void>((resolve) => ssh.once('ready', resolve))
    ssh.connect(config)
    await Promise.race([ready, lost])
    return { ssh, lost }
  })
  // The SFTP library is loaded on first use, because most connections upload no files.
  const uploads = async () => {
    const { openSftpUploader } = await import('./uploads.ts')
    return await connectSshWithRetry(endpoint, options, () =>
      openSftpUploader(host, (connect) => logIn(host, endpoint, dial, options, keys, connect)),
    )
  }
  return {
    ...remoteHostFromSshClient(host, endpoint, client.ssh, client.lost, uploads, options.timeoutFactor ?? 1),
    keys: () => Promise.resolve(keys.flatMap((key) => key.publicKey() ?? [])),
  }
}

/** `connect` connects a client and waits for the login. Throws a FailureError that explains why the login failed. */
async function logIn<T>(
  host: string,
  endpoint: SshEndpoint,
  dial: SocketDialer,
  options: SshConnectOptions,
  keys: readonly SshLoginKey[],
  connect: (config: ConnectConfig) => Promise<T>,
): Promise<LoggedInSshClient<T>> {
  const { address, port, user } = endpoint
  const ms = loginTimeoutMs(options)
  const pinned = options.knownHosts.keysFor(address, port)
  if (pinned.types.length === 0) throw createUntrustedHostKeyError(host, address, port, null)
  const sock = await openSocketWithTimeout(host, endpoint, dial, ms)
  // With Nagle's algorithm, each response would wait 40 ms for the acknowledgement of the previous one.
  if (sock instanceof Socket) sock.setNoDelay(true)
  // Load the library before the login, so that a load error is not mistaken for an unreachable host.
  loadSsh2()
  let presentedKey: Buffer | null = null
  const config: ConnectConfig = {
    sock,
    username: user,
    // By default ssh2 first tries the "none" method, which costs another round trip.
    authHandler: keys.map((key) => toAuthMethod(key, user)),
    // The login is timed below, with a better message.
    readyTimeout: 0,
    keepaliveInterval: (options.keepaliveMs ?? 5000) * (options.timeoutFactor ?? 1),
    keepaliveCountMax: 3,
    algorithms: { serverHostKey: hostKeyAlgorithms(pinned.types) as never },
    hostVerifier: (key: Buffer) => {
      presentedKey = key
      return pinned.checkKey(key) === 'known'
    },
  }
  let refusalReason: () => string | null = () => null
  try {
    const connecting = connect(config)
    refusalReason = listenForSshdRefusal(sock)
    const client = await withTimeout(
      connecting,
      ms,
      () => new Error(`the login is too slow: no response within ${ms / 1000} s (${timeoutAdvice})`),
    )
    return { client, disconnect: () => void sock.destroy() }
  } catch (error) {
    sock.destroy()
    if (presentedKey !== null && pinned.checkKey(presentedKey) !== 'known')
      throw createUntrustedHostKeyError(host, address, port, presentedKey, pinned.checkKey(presentedKey))
    const reason = refusalReason()
    if (reason === null) throw createSshLoginError(host, address, user, error)
    throw createSshdRejectionError(host, address, reason)
  }
}

export function openSocketWithTimeout(
  host: string,
  { address, port }: SshEndpoint,
  dial: SocketDialer,
  ms: number,
): Promise<Duplex> {
  return withTimeout(dial(address, port), ms, () => new Error(`no response within ${ms / 1000} s`)).catch(
    (error: unknown) => {
      throw error instanceof FailureError
        ? error
        : sshEndpointUnreachableError(host, address, errorMessageOrCode(error), error)
    },
  )
}

export function dialTcp(address: string, port: number, ms = 15_000): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const socket = connectSocket({ host: address, port, noDelay: true, timeout: ms })
    socket.once('connect', () => {
      socket.setTimeout(0)
      socket.removeAllListeners('error')
      resolve(socket)
    })
    socket.once('timeout', () => socket.destroy(new Error(`no response within ${ms / 1000} s`)))
    socket.once('error', reject)
  })
}

/** An RSA key can sign with three hash algorithms. SHA-1 is not offered. */
function hostKeyAlgorithms(types: readonly string[]): readonly string[] {
  return types.flatMap((type) => (type === 'ssh-rsa' ? ['rsa-sha2-512', 'rsa-sha2-256'] : [type]))
}
