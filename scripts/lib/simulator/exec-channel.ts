/** Connects a command to an SSH channel, forwarding its input, output and exit status. */
import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import type { Readable, Writable } from 'node:stream'
import type { SimulatedExecChannel } from './ssh-server.ts'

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
  await Promise.all([
    forwardOutput(child.stdout, channel, closed, detectResponseEnd),
    forwardOutput(child.stderr, channel.stderr, closed, () => {}),
  ])
  const { code, signal, why: errorMessage } = await ended
  if (errorMessage !== '') await write(channel.stderr, Buffer.from(`${errorMessage}\n`), closed)
  if (code !== null) channel.exit(code)
  else channel.exit((signal ?? 'SIGKILL').slice(3), false, '')
  channel.end()
}

async function forwardOutput(
  source: Readable,
  sink: Writable,
  closed: Promise<void>,
  onChunk: (chunk: Buffer) => void,
): Promise<void> {
  try {
    for await (const chunk of source as AsyncIterable<Buffer>) {
      onChunk(chunk)
      await write(sink, chunk, closed)
    }
  } catch (error) {
    // A premature close only means that the client disconnected.
    if ((error as NodeJS.ErrnoException).code !== 'ERR_STREAM_PREMATURE_CLOSE') throw error
  }
}

/**
 * Waits until the bytes are sent, which provides backpressure. Also resolves on `closed`, because a closed channel
 * never calls back.
 */
function write(sink: Writable, chunk: Buffer, closed: Promise<void>): Promise<void> {
  return Promise.race([new Promise<void>((resolve) => void sink.write(chunk, () => resolve())), closed])
}
