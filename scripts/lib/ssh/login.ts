/** Logs in to a host. Decides which endpoints and keys to try, in which order and how often. */
import { connect as connectSocket, Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ConnectConfig } from 'ssh2'
import pLimit, { type LimitFunction } from 'p-limit'
import { FailureError } from '../failure.ts'
import { describeSshAddress, type SshEndpoint } from '../bundle/ssh-route.ts'
import { whileWaiting } from '../waits.ts'
import { loadSsh2 } from './ssh-library.ts'
import { listOrderedEndpoints, type OrderedSshRoute } from './routes.ts'
import { UnusableHostError, type SshConnectOptions } from './remote.ts'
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
  listenForSshdRefusal,
} from './connect-errors.ts'
import { formatKnownHostsEndpoint } from './known-hosts.ts'
import {
  withTimeout,
  remoteHostFromSshClient,
  noResponseError,
  type LoggedInClient,
  type SshConnection,
} from './connection.ts'
import {
  createHostAccess,
  explainRefusedLogin,
  missingLoginKeyError,
  toAuthMethod,
  type SshHostAccess,
  type SshLoginKey,
} from './login-keys.ts'
import { timeoutAdvice } from './too-slow.ts'

/** The options of one run, with the state that its connections share. */
export interface SshRunOptions extends SshConnectOptions, SshHostAccess {
  /** By endpoint. */
  readonly loginQueues: Map<string, EndpointQueue>
  /** How each host with a ProxyJump was first reached. */
  readonly connectionModes: Map<string, 'jump' | 'direct'>
}

export interface SshTarget {
  readonly host: string
  readonly route: OrderedSshRoute
  readonly options: SshRunOptions
}

/** One endpoint of a host, and how to open a socket to it. */
export interface EndpointTarget extends Omit<SshTarget, 'route'> {
  readonly endpoint: SshEndpoint
  readonly dial: SocketDialer
}

export type SocketDialer = (address: string, port: number) => Promise<Duplex>

export function createSshRunOptions(options: SshConnectOptions): SshRunOptions {
  return { ...options, ...createHostAccess(options), loginQueues: new Map(), connectionModes: new Map() }
}

export function withHostTimeoutFactor({ host, route, options }: SshTarget): SshRunOptions {
  return { ...options, timeoutFactor: route.timeoutFactor ?? options.routes[host]?.timeoutFactor ?? 1 }
}

export function loginTimeoutMs({ connectMs = 15_000, timeoutFactor = 1 }: SshConnectOptions): number {
  return connectMs * timeoutFactor
}

export async function connectToAnyEndpoint(target: SshTarget, dial: SocketDialer): Promise<SshConnection> {
  const { host, route } = target
  const tried: string[] = []
  const causes: FailureError[] = []
  const endpoints = listOrderedEndpoints(route)
  const isOnePort = new Set(endpoints.map(({ port }) => port)).size === 1
  for (const endpoint of endpoints) {
    const { address, port } = endpoint
    try {
      return await openConnection({ host, endpoint, dial, options: withHostTimeoutFactor(target) })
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

const keyRefusalCodes: readonly string[] = ['ssh-login-refused', 'ssh-too-many-keys']

/** Each set of keys gets its own connection, because sshd limits the keys per connection (MaxAuthTries). */
export async function openConnection(target: EndpointTarget): Promise<SshConnection> {
  const { host, options } = target
  const keys = await options.loginKeys(host)
  let refusal: FailureError | null = null
  for (const offered of keys.attempts) {
    try {
      return await connectSshWithRetry(target, () => openOnce(target, offered))
    } catch (error) {
      if (!(error instanceof FailureError) || !keyRefusalCodes.includes(error.failure.code)) throw error
      refusal ??= error
    }
  }
  throw refusal === null ? await missingLoginKeyError(keys, host) : await explainRefusedLogin(refusal, keys)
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

/**
 * From the tenth pending login, sshd drops connections at random (sshd_config(5), MaxStartups 10:30:100), and many
 * guests may need a new connection to their node at once. Two slots are left for other clients.
 */
const maxPendingLogins = 8

interface EndpointQueue {
  readonly limit: LimitFunction
  /** The number of consecutive attempts that got no response. */
  consecutiveFailures: number
  lastError?: unknown
}

/** Connects when the throttle allows it, and retries if sshd rejects the connection. */
export async function connectSshWithRetry<T>(target: EndpointTarget, connect: () => Promise<T>): Promise<T> {
  const { loginQueues, pause = sleepWithJitter } = target.options
  const endpoint = formatKnownHostsEndpoint(target.endpoint.address, target.endpoint.port)
  const queue = loginQueues.get(endpoint) ?? { limit: pLimit(maxPendingLogins), consecutiveFailures: 0 }
  loginQueues.set(endpoint, queue)
  const wait = <R>(work: () => Promise<R>) => whileWaiting('ssh', `an SSH connection to ${endpoint}`, work)
  for (const ms of retryDelaysMs) {
    try {
      return await wait(() => throttle(queue, connect))
    } catch (error) {
      if (!(error instanceof SshdTemporaryRejectionError)) throw error
      await wait(() => pause(ms))
    }
  }
  return await wait(() => throttle(queue, connect))
}

/**
 * Calls `connect` as soon as the endpoint has a free slot. If `maxPendingLogins` attempts get no response while a
 * caller is queued, the caller gets the same error without trying.
 */
function throttle<T>(queue: EndpointQueue, connect: () => Promise<T>): Promise<T> {
  const failuresBefore = queue.consecutiveFailures
  return queue.limit(async () => {
    // Another attempt would take just as long and fail in the same way.
    if (queue.consecutiveFailures - failuresBefore >= maxPendingLogins) throw queue.lastError
    try {
      const result = await connect()
      queue.consecutiveFailures = 0
      return result
    } catch (error) {
      const didRespond = error instanceof UnusableHostError || error instanceof SshdTemporaryRejectionError
      if (error instanceof FailureError && !didRespond) {
        queue.consecutiveFailures += 1
        queue.lastError = error
      }
      throw error
    }
  })
}

async function openOnce(target: EndpointTarget, keys: readonly SshLoginKey[]): Promise<SshConnection> {
  const { host, endpoint, options } = target
  const { ssh, lost, isLost } = await logIn(target, keys)
  const logInAgain = () => connectSshWithRetry(target, () => logIn(target, keys))
  return {
    ...remoteHostFromSshClient(host, endpoint, ssh, lost, logInAgain, options.timeoutFactor ?? 1),
    keys: () => Promise.resolve(keys.flatMap((key) => key.publicKey() ?? [])),
    isLost,
  }
}

/** Throws a FailureError that explains why the login failed. */
async function logIn(target: EndpointTarget, keys: readonly SshLoginKey[]): Promise<LoggedInClient> {
  const { host, options } = target
  const { address, port, user } = target.endpoint
  const ms = loginTimeoutMs(options)
  const pinned = options.knownHosts.keysFor(address, port)
  if (pinned.types.length === 0) throw createUntrustedHostKeyError(host, address, port, null)
  const sock = await openSocketWithTimeout(target, ms)
  // With Nagle's algorithm, each response would wait 40 ms for the acknowledgement of the previous one.
  if (sock instanceof Socket) sock.setNoDelay(true)
  // Load the library before the login, so that a load error is not mistaken for an unreachable host.
  loadSsh2()
  let presentedKey = null as Buffer | null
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
    const connecting = connectClient(config)
    refusalReason = listenForSshdRefusal(sock)
    const tooSlow = () => new Error(`the login is too slow: no response within ${ms / 1000} s (${timeoutAdvice})`)
    return { ...(await withTimeout(connecting, ms, tooSlow)), isLost: () => !sock.writable }
  } catch (error) {
    sock.destroy()
    if (presentedKey !== null && pinned.checkKey(presentedKey) !== 'known')
      throw createUntrustedHostKeyError(host, address, port, presentedKey, pinned.checkKey(presentedKey))
    const reason = refusalReason()
    if (reason === null) throw createSshLoginError(host, address, user, error)
    throw createSshdRejectionError(host, address, reason)
  }
}

async function connectClient(config: ConnectConfig): Promise<Omit<LoggedInClient, 'isLost'>> {
  const ssh = new (loadSsh2().Client)()
  const lost = new Promise<never>((_, reject) => {
    ssh.on('error', (error: Error) => reject(error))
    ssh.on('close', () => reject(new Error('the connection was closed')))
  })
  const ready = new Promise<void>((resolve) => ssh.once('ready', resolve))
  ssh.connect(config)
  await Promise.race([ready, lost])
  return { ssh, lost }
}

export function openSocketWithTimeout({ host, endpoint, dial }: EndpointTarget, ms: number): Promise<Duplex> {
  const { address, port } = endpoint
  return withTimeout(dial(address, port), ms).catch((error: unknown) => {
    const why = errorMessageOrCode(error)
    throw error instanceof FailureError ? error : sshEndpointUnreachableError(host, address, why, error)
  })
}

export function dialTcp(address: string, port: number, ms = 15_000): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const socket = connectSocket({ host: address, port, noDelay: true, timeout: ms })
    socket.once('connect', () => {
      socket.setTimeout(0)
      socket.removeAllListeners('error')
      resolve(socket)
    })
    socket.once('timeout', () => socket.destroy(noResponseError(ms)))
    socket.once('error', reject)
  })
}

/** An RSA key can sign with three hash algorithms. SHA-1 is not offered. */
function hostKeyAlgorithms(types: readonly string[]): readonly string[] {
  return types.flatMap((type) => (type === 'ssh-rsa' ? ['rsa-sha2-512', 'rsa-sha2-256'] : [type]))
}
