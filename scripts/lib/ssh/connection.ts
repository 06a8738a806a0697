/** Commands, uploads and port forwarding over one SSH connection. */
import type { Duplex } from 'node:stream'
import pLimit from 'p-limit'
import type { Client, ClientChannel } from 'ssh2'
import type { SshEndpoint } from '../bundle/ssh-route.ts'
import { FailureError, failed } from '../failure.ts'
import { whileWaiting } from '../waits.ts'
import { createRemoteShellPool } from './shell-pool.ts'
import { sshEndpointUnreachableError, errorMessageOrCode } from './connect-errors.ts'
import {
  rootShellCommand,
  UnusableHostError,
  type RemoteCommandResult,
  type ShellScriptFragment,
  type RemoteHostConnection,
} from './remote.ts'
import { callbackToPromise, isChannelRefusal } from './ssh-library.ts'
import type { SftpUploader } from './uploads.ts'
import { HostTooSlowError } from './too-slow.ts'

export interface SshConnection extends RemoteHostConnection {
  forward(address: string, port: number): Promise<Duplex>
  /** Runs a script that connects its stdin and stdout to an SSH server. Resolves once that server has answered. */
  openSshStream(command: string, script: string): Promise<Duplex>
  onClose(listener: () => void): void
  isLost(): boolean
}

/** A client of ssh2 that has logged in. `lost` rejects when its connection ends. */
export interface LoggedInClient {
  readonly ssh: Client
  readonly lost: Promise<never>
  readonly isLost: () => boolean
}

/** sshd's default MaxSessions is 10, and SFTP takes one. */
const maxConcurrentExecs = 8

const maxGreetingBytes = 64 * 1024

const maxOutputBytes = 32 * 1024 * 1024

/**
 * Separates a command's output from the text that a login shell's startup files print. That text cannot be removed from
 * SFTP, which sshd also starts through the shell unless it uses internal-sftp.
 */
const marker = '<quorate-output>'

const sftpStartMs = 15_000

/** `logInAgain` is for the uploads to a host that allows no further session on this connection. `factor` multiplies every time limit. */
export function remoteHostFromSshClient(
  host: string,
  endpoint: SshEndpoint,
  ssh: Client,
  lost: Promise<never>,
  logInAgain: () => Promise<LoggedInClient>,
  factor: number,
): Omit<SshConnection, 'keys' | 'isLost'> {
  const { address, user } = endpoint
  const limit = pLimit(maxConcurrentExecs)
  let greeting = ''
  const explainUploadFailure = (error: unknown) => {
    const isProtocolError = error instanceof FailureError && /Packet length|SFTP/i.test(error.failure.what)
    return Promise.reject(greeting !== '' && isProtocolError ? loginShellOutputError(host, user, greeting) : error)
  }
  /** On a host with a low MaxSessions, SFTP gives way, so that a lease renewal need not wait for a long call. */
  const openChannel = async (command: string): Promise<ClientChannel> => {
    try {
      return await callbackToPromise<ClientChannel>((done) => ssh.exec(command, done))
    } catch (error) {
      const uploader = isChannelRefusal(error) && secondLogin === null ? await uploads?.catch(() => null) : null
      if ((await uploader?.closeIfIdle()) !== true) throw error
      return await openChannel(command)
    }
  }
  const runInShell = createRemoteShellPool(openChannel, maxOutputBytes)
  const closeListeners: (() => void)[] = []
  /**
   * ssh2 never settles a call that is interrupted by a lost connection, so each call has its own timeout and races
   * against `lost`.
   */
  const call = async <T>(
    context: string,
    ms: number,
    start: () => Promise<T>,
    onTimeout = noResponseError,
  ): Promise<T> => {
    try {
      const wait = () => withTimeout(Promise.race([start(), lost]), ms * factor, onTimeout)
      return await whileWaiting('ssh', `${host} to respond`, wait)
    } catch (error) {
      if (error instanceof FailureError) throw error
      throw sshEndpointUnreachableError(host, address, `${context}: ${errorMessageOrCode(error)}`, error)
    }
  }
  const tooSlowError = (ms: number) => new HostTooSlowError(host, ms)

  let uploads: Promise<SftpUploader> | null = null
  let secondLogin: Promise<LoggedInClient> | null = null
  const startSftp = async (): Promise<SftpUploader> => {
    // The SFTP library is loaded on first use, because most connections upload no files.
    const { openSftpUploader } = await import('./uploads.ts')
    const start = <T>(open: () => Promise<T>) => call('the upload could not start', sftpStartMs, open, tooSlowError)
    const openHere = () =>
      openSftpUploader(host, ssh).catch((error: unknown) => (isChannelRefusal(error) ? null : Promise.reject(error)))
    const uploader = secondLogin === null ? await start(openHere) : null
    if (uploader !== null) return uploader
    const second = await (secondLogin ??= logInAgain())
    return await start(() => Promise.race([openSftpUploader(host, second.ssh), second.lost]))
  }
  /** An upload may follow long after SFTP was started, and sshd may close idle channels (ChannelTimeout). */
  const getUploader = async (): Promise<SftpUploader> => {
    const started = (uploads ??= startSftp())
    const uploader = await started.catch((error: unknown) => {
      if (uploads === started) uploads = null
      return explainUploadFailure(error)
    })
    if (!uploader.isClosed()) return uploader
    if (uploads === started) uploads = null
    return await (uploads ??= startSftp())
  }

  /** The first thing that each new shell runs. */
  const preamble = { name: 'preamble', text: `printf %s '${marker}'\nexport timeout_factor=${factor}\n` }
  const run = async (command: string, stdin: string, parts?: readonly ShellScriptFragment[]) => {
    const prefix = /\bsh -s\b/.test(command) ? preamble.text : ''
    const result = await (parts === undefined
      ? runOnChannel(await openChannel(command), prefix + stdin)
      : runInShell(command, stdin, [preamble, ...parts]))
    const at = result.stdout.indexOf(marker)
    if (at < 0) return result
    greeting ||= result.stdout.slice(0, at)
    return { ...result, stdout: result.stdout.slice(at + marker.length) }
  }
  return {
    endpoint,
    exec: (command, stdin, ms, parts) =>
      limit(() => call('the command was interrupted', ms, () => run(command, stdin, parts), tooSlowError)),
    greeting: () => greeting,
    put: async (files, ms) => {
      const opened = await getUploader()
      await call('the upload was interrupted', ms, () => opened.put(files), tooSlowError)
    },
    prepareUploads: () => void getUploader().catch(() => {}),
    forward: (to, port) =>
      call(`cannot forward the connection to ${to}`, 15_000, () =>
        callbackToPromise<ClientChannel>((done) => ssh.forwardOut('127.0.0.1', 0, to, port, done)),
      ),
    openSshStream: (command, script) =>
      call('cannot connect to the guest', 15_000, async () => waitForSshServer(await openChannel(command), script)),
    onClose: (listener) => closeListeners.push(listener),
    close: () => {
      ssh.destroy()
      secondLogin?.then(
        (second) => second.ssh.destroy(),
        () => {},
      )
      for (const listener of closeListeners) listener()
    },
  }
}

export function withTimeout<T>(promise: Promise<T>, ms: number, onTimeout = noResponseError): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const deadline = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(onTimeout(ms)), ms)
  })
  return Promise.race([promise, deadline]).finally(() => clearTimeout(timer))
}

export function noResponseError(ms: number): Error {
  return new Error(`no response within ${ms / 1000} s`)
}

/** Nothing else may be written before the server's greeting, because the shell would read it as part of the script. */
function waitForSshServer(channel: ClientChannel, script: string): Promise<ClientChannel> {
  return new Promise((resolve, reject) => {
    let output = Buffer.alloc(0)
    let errors = ''
    const onData = (chunk: Buffer) => {
      output = Buffer.concat([output, chunk]).subarray(-maxGreetingBytes)
      const start = output.indexOf('SSH-2.0-')
      if (start === -1) return
      channel.pause().off('data', onData).unshift(output.subarray(start))
      resolve(channel)
    }
    channel.on('data', onData)
    channel.stderr.on('data', (chunk: Buffer) => (errors = (errors + chunk.toString()).slice(-300)))
    channel.on('error', reject)
    channel.on('close', () => reject(new Error(errors.trim() || 'the connection was closed')))
    channel.write(script)
  })
}

function runOnChannel(channel: ClientChannel, stdin: string): Promise<RemoteCommandResult> {
  return new Promise((resolve, reject) => {
    const output: Buffer[] = []
    const errors: Buffer[] = []
    let size = 0
    let exit: number | null = null
    const collect = (chunks: Buffer[]) => (chunk: Buffer) => {
      size += chunk.length
      if (size <= maxOutputBytes) chunks.push(chunk)
      else reject(new Error(`it printed more than ${maxOutputBytes} bytes`))
    }
    channel.on('data', collect(output))
    channel.stderr.on('data', collect(errors))
    channel.on('error', reject)
    channel.on('exit', (code: number | null) => (exit = code))
    // A quick command's "exit" event can come before its listener, so "close" repeats the code.
    channel.on('close', (code?: number | null) =>
      resolve({
        exit: exit ?? code ?? null,
        stdout: Buffer.concat(output).toString(),
        stderr: Buffer.concat(errors).toString(),
      }),
    )
    channel.end(stdin)
  })
}

/** Starts SFTP without uploading anything. The command comes first, because a new connection has seen no greeting. */
export async function probeSftp(connection: RemoteHostConnection): Promise<void> {
  await connection.exec(rootShellCommand(connection.endpoint), ':\n', 60_000, [])
  await connection.put([], 60_000)
}

function loginShellOutputError(host: string, user: string, greeting: string): FailureError {
  const excerpt = JSON.stringify((greeting.trim() || greeting).slice(0, 60)).replaceAll(/\p{C}/gu, '?')
  return failed('ssh-shell-output', host, {
    what: `the login shell of ${user} on ${host} prints text in non-interactive sessions (${excerpt}), which breaks file uploads over SFTP`,
    now: 'nothing was uploaded to this host',
    next: `on ${host}, make the shell's startup files (such as ~${user}/.bashrc) print only in interactive sessions; "ssh ${user}@${host} true" must produce no output`,
    host,
    errorClass: UnusableHostError,
  })
}
