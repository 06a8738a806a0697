/**
 * Reuses shells on a host. Each script fragment is sent only once per shell, and a call takes one round trip instead of
 * the three that a new shell needs.
 */
import type { Duplex, Readable } from 'node:stream'
import type { RemoteCommandResult, ShellScriptFragment } from './remote.ts'
import { isChannelRefusal } from './ssh-library.ts'

/** The stdin, stdout and stderr of a command that runs on a host. */
export interface SshExecChannel extends Duplex {
  readonly stderr: Readable
}

/** Runs `text` in a shell that `command` has started, after sending the `parts` that this shell has not read yet. */
type RunInShell = (command: string, text: string, parts: readonly ShellScriptFragment[]) => Promise<RemoteCommandResult>

type ChannelOpener = (command: string) => Promise<SshExecChannel>

/** `maxOutputBytes` limits the response to one call. */
export function createRemoteShellPool(open: ChannelOpener, maxOutputBytes: number): RunInShell {
  const idleShells = new Map<string, Shell[]>()
  const running = new Set<Promise<unknown>>()
  const run: RunInShell = async (command, text, parts) => {
    const idle = idleShells.get(command) ?? []
    idleShells.set(command, idle)
    let reused = idle.pop()
    // Skip shells that were closed while idle, because they would never respond.
    while (reused?.isClosed() === true) reused = idle.pop()
    const call = (async () => runCall(reused ?? wrapShell(await open(command), maxOutputBytes), text, parts, idle))()
    const ended = Promise.allSettled([call])
    running.add(ended)
    try {
      return await call.finally(() => running.delete(ended))
    } catch (error) {
      // A host with a low MaxSessions gets the calls one after the other.
      if (!isChannelRefusal(error) || running.size + idle.length === 0) throw error
      if (idle.length === 0) await Promise.race(running)
      return await run(command, text, parts)
    }
  }
  return run
}

/** Adds the shell to `idle` afterwards, unless it has ended. */
async function runCall(
  shell: Shell,
  text: string,
  parts: readonly ShellScriptFragment[],
  idle: Shell[],
): Promise<RemoteCommandResult> {
  const result = await shell.run(text, parts)
  // stderr can arrive after the exit code. One more round trip ensures that all of it was received.
  if (result.exit !== 0 && !shell.isClosed()) await shell.run(':\n', [])
  if (!shell.isClosed()) idle.push(shell)
  return { ...result, stderr: shell.takeStderr() }
}

interface Shell {
  run(text: string, parts: readonly ShellScriptFragment[]): Promise<Omit<RemoteCommandResult, 'stderr'>>
  /** Returns and clears the stderr collected so far. */
  takeStderr(): string
  isClosed(): boolean
}

/** NUL surrounds the exit code after a call's output. It is unambiguous because shell variables cannot contain it. */
const exitCodeDelimiter = 0

function wrapShell(channel: SshExecChannel, maxOutputBytes: number): Shell {
  const sentParts = new Set<string>()
  let output: Buffer[] = []
  const errors: Buffer[] = []
  let size = 0
  let isClosed = false
  let exit: number | null = null
  let pendingCall: { resolve(result: Omit<RemoteCommandResult, 'stderr'>): void; reject(error: Error): void } | null =
    null
  const bufferedOutput = () => Buffer.concat(output)
  const collect = (into: Buffer[], chunk: Buffer) => {
    size += chunk.length
    if (size <= maxOutputBytes) into.push(chunk)
    else pendingCall?.reject(new Error(`it printed more than ${maxOutputBytes} bytes`))
  }
  channel.on('data', (chunk: Buffer) => {
    collect(output, chunk)
    if (chunk.at(-1) !== exitCodeDelimiter) return
    const whole = bufferedOutput()
    const end = whole.indexOf(exitCodeDelimiter)
    if (end < whole.length - 1)
      pendingCall?.resolve({ exit: Number(whole.subarray(end + 1, -1)), stdout: whole.subarray(0, end).toString() })
  })
  channel.stderr.on('data', (chunk: Buffer) => collect(errors, chunk))
  channel.on('exit', (code: number | null) => (exit = code))
  channel.on('error', (error: Error) => pendingCall?.reject(error))
  channel.on('close', (code?: number | null) => {
    isClosed = true
    pendingCall?.resolve({ exit: exit ?? code ?? null, stdout: bufferedOutput().toString() })
  })
  return {
    run: (text, parts) =>
      new Promise((resolve, reject) => {
        output = []
        size = 0
        pendingCall = { resolve, reject }
        const missing = parts.filter(({ name }) => !sentParts.has(name))
        for (const { name } of missing) sentParts.add(name)
        const definitions = missing.map((part) => part.text).join('')
        // The call runs in a subshell, so that its variables and `exit` do not affect the reused shell.
        channel.write(`${definitions}(\n${text}) </dev/null\nprintf '\\0%s\\0' "$?"\n`)
      }),
    takeStderr: () => Buffer.concat(errors.splice(0)).toString(),
    isClosed: () => isClosed,
  }
}
