/**
 * An SSH server that accepts public key logins and passes requests to the simulated host. It is the only file in this
 * folder that imports ssh2.
 */
import type { Socket } from 'node:net'
import type { EventEmitter } from 'node:events'
import type { Duplex, Writable } from 'node:stream'
import ssh2, { type AuthContext, type Connection, type ServerChannel, type Session } from 'ssh2'

export interface SshKeyPair {
  /** In OpenSSH format. */
  readonly privateKey: string
  /** One line with the key type and the base64 key. */
  readonly publicKey: string
}

/** A simulated host's handlers for client requests. */
export interface SshRequestHandlers {
  /** The users that may log in. */
  readonly users: readonly string[]
  exec(command: string, channel: SimulatedExecChannel): Promise<void>
  sftp(stream: SftpServerStream): void
  /** Connects to another host. Resolves to null if that host is unreachable. */
  jump(address: string, port: number): Promise<Duplex | null>
  /** Called for each request. If it returns false, the request is dropped without a response. */
  acceptMessage(): boolean
}

export interface SimulatedExecChannel extends Duplex {
  readonly stderr: Writable
  exit(code: number): void
  exit(signal: string, dumped: boolean, message: string): void
  close(): void
}

/** The server side of ssh2's SFTP stream, with one event per request type and one method per response type. */
export interface SftpServerStream extends EventEmitter {
  /** Closes the channel. */
  end(): void
  handle(id: number, handle: Buffer): void
  status(id: number, code: number, message?: string): void
}

/** Corresponds to MaxSessions in sshd_config. */
const maxSessions = 10

/**
 * Generates an ed25519 key pair. Retries if needed, because ssh2 1.17 cannot parse about one in 200 of the keys it
 * generates.
 */
export function generateSshKeyPair(): SshKeyPair {
  const pair = ssh2.utils.generateKeyPairSync('ed25519')
  if (ssh2.utils.parseKey(pair.private) instanceof Error || ssh2.utils.parseKey(pair.public) instanceof Error) {
    return generateSshKeyPair()
  }
  return { privateKey: pair.private, publicKey: pair.public.split(' ').slice(0, 2).join(' ') }
}

/**
 * Returns a function that serves SSH on a socket and calls `onLogin` after authentication. `isAuthorized` receives the
 * client's public key in base64.
 */
export function createSshServer(
  hostKey: SshKeyPair,
  isAuthorized: (key: string) => boolean,
  handlers: SshRequestHandlers,
): (socket: Socket, onLogin: () => void) => void {
  // Login callbacks, keyed by the client's port.
  const pendingLogins = new Map<number, () => void>()
  const server = new ssh2.Server({ hostKeys: [hostKey.privateKey] }, (connection, { port }) => {
    connection.on('authentication', (context) => (canLogIn(context) ? context.accept() : context.reject(['publickey'])))
    connection.on('ready', () => {
      pendingLogins.get(port)?.()
      serve(connection, handlers)
    })
    // A client disconnect is not a host error. Its channels are cleaned up on 'close'.
    connection.on('error', () => connection.end())
  })
  const canLogIn = (context: AuthContext): boolean => {
    if (context.method !== 'publickey' || !handlers.users.includes(context.username)) return false
    const text = context.key.data.toString('base64')
    if (!isAuthorized(text)) return false
    const key = ssh2.utils.parseKey(`${context.key.algo} ${text}`)
    if (key instanceof Error) return false
    return context.signature === undefined || key.verify(context.blob ?? '', context.signature, context.hashAlgo)
  }
  return (socket, onLogin) => {
    const port = socket.remotePort ?? 0
    pendingLogins.set(port, onLogin)
    socket.once('close', () => pendingLogins.delete(port))
    server.injectSocket(socket)
  }
}

function serve(connection: Connection, handlers: SshRequestHandlers): void {
  let sessions = 0
  connection.on('session', (accept, reject) => {
    if (sessions >= maxSessions) return reject()
    sessions += 1
    const session = accept()
    session.on('close', () => {
      sessions -= 1
    })
    serveSession(session, handlers)
  })
  connection.on('tcpip', (accept, reject, { destIP, destPort }) => {
    if (handlers.acceptMessage()) void forwardChannel(accept, reject, handlers.jump(destIP, destPort))
  })
}

async function forwardChannel(
  accept: () => ServerChannel,
  reject: () => void,
  connecting: Promise<Duplex | null>,
): Promise<void> {
  const upstream = await connecting
  if (upstream === null) return reject()
  const channel = accept()
  channel.pipe(upstream).pipe(channel)
  upstream.on('error', () => channel.end())
  upstream.on('close', () => channel.end())
  channel.on('error', () => upstream.destroy())
  channel.on('close', () => upstream.destroy())
}

/**
 * Accepts channels immediately, because the OpenSSH client sends data without waiting and ssh2 drops data that arrives
 * before the accept.
 */
function serveSession(session: Session, handlers: SshRequestHandlers): void {
  session.on('exec', (accept, _reject, { command }) => {
    if (handlers.acceptMessage()) void handlers.exec(command, accept())
  })
  session.on('sftp', (accept) => {
    if (handlers.acceptMessage()) handlers.sftp(accept())
  })
}
