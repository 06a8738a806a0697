/**
 * An SSH server that accepts public key logins and passes requests to the simulated host. It is the only file in this
 * folder that imports ssh2.
 */
import type { Socket } from 'node:net'
import type { EventEmitter } from 'node:events'
import type { Duplex, Writable, Readable } from 'node:stream'
import type { ChildProcessWithoutNullStreams } from 'node:child_process'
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

export function generateSshKeyPair(): SshKeyPair {
  const pair = ssh2.utils.generateKeyPairSync('ed25519')
  return { privateKey: pair.private, publicKey: pair.public.split(' ').slice(0, 2).join(' ') }
}

/** A line for known_hosts. It includes the port unless that is 22, as described in sshd(8). */
export function formatHostKeyLine(address: string, port: number, { publicKey }: SshKeyPair): string {
  return `${port === 22 ? address : `[${address}]:${port}`} ${publicKey}\n`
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
    session.on('close', () => (sessions -= 1))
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

/** Hooks around each request to a persistent shell, which the deployer reuses for several calls. */
export interface PersistentSshShellHooks {
  /** Resolves to false if the request is to be dropped. */
  onRequest(): Promise<boolean>
  onResponse(): void
}

/**
 * Resolves when the command has exited and all its output has been sent. If the client disconnects, the command's input
 * and output are closed but it keeps running, as under sshd. `hooks.onRequest` is not called for the first request.
 */
export async function pipeProcessToSshChannel(
  child: ChildProcessWithoutNullStreams,
  channel: SimulatedExecChannel,
  hooks: PersistentSshShellHooks,
): Promise<void> {
  let isRequestPending = true
  const closed = new Promise<void>((resolve) => channel.once('close', resolve))
  // A command may exit before it has read all its input.
  child.stdin.on('error', () => child.stdin.destroy())
  channel.on('error', () => channel.close())
  const forwardInput = async () => {
    for await (const chunk of channel.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      if (!isRequestPending) {
        isRequestPending = true
        if (!(await hooks.onRequest())) return
      }
      if (child.stdin.writable) await write(child.stdin, chunk, closed)
    }
    child.stdin.end()
  }
  const detectResponseEnd = (chunk: Buffer) => {
    if (chunk.at(-1) !== 0) return
    isRequestPending = false
    hooks.onResponse()
  }
  forwardInput().catch(() => child.stdin.end())
  void closed.then(() => {
    child.stdin.end()
    child.stdout.destroy()
    child.stderr.destroy()
  })
  const ended = new Promise<{ code: number | null; signal: NodeJS.Signals | null; why: string }>((resolve) => {
    child.once('error', (error) => resolve({ code: 126, signal: null, why: error.message }))
    child.once('close', (code, signal) => resolve({ code, signal, why: '' }))
  })
  const forwardOutput = async (source: Readable, sink: Writable, onChunk?: (chunk: Buffer) => void) => {
    try {
      for await (const chunk of source as AsyncIterable<Buffer>) {
        onChunk?.(chunk)
        await write(sink, chunk, closed)
      }
    } catch (error) {
      // A premature close only means that the client disconnected.
      if ((error as NodeJS.ErrnoException).code !== 'ERR_STREAM_PREMATURE_CLOSE') throw error
    }
  }
  const stdoutSent = forwardOutput(child.stdout, channel, detectResponseEnd)
  await Promise.all([stdoutSent, forwardOutput(child.stderr, channel.stderr)])
  const { code, signal, why: errorMessage } = await ended
  if (errorMessage !== '') await write(channel.stderr, Buffer.from(`${errorMessage}\n`), closed)
  if (code !== null) channel.exit(code)
  else channel.exit((signal ?? 'SIGKILL').slice(3), false, '')
  channel.end()
}

/**
 * Waits until the bytes are sent, which provides backpressure. Also resolves on `closed`, because a closed channel
 * never calls back.
 */
function write(sink: Writable, chunk: Buffer, closed: Promise<void>): Promise<void> {
  return Promise.race([new Promise<void>((resolve) => void sink.write(chunk, () => resolve())), closed])
}
