/** Runs commands on a host. */
import { malformedReply } from '../malformed-reply.ts'
import { probeTimeoutSeconds, type CommandResult } from '../probe-failure.ts'
import { call, type VerbReply } from '../protocol/call.ts'
import type { Session } from '../session.ts'
import { encodeCommandFields } from '../encode-command.ts'
import type { GenerationRef } from './generation.ts'

type Argv = readonly string[]

export type TaskStatus =
  | { readonly kind: 'running' }
  /** The task never started, or a reboot ended it. */
  | { readonly kind: 'unknown' }
  /** Both of its output streams are in `stdout`. */
  | { readonly kind: 'ended'; readonly result: CommandResult }

const querySeconds = 300
const checkerSeconds = 20

/** Runs short read-only commands, eight at a time. The results are in the order of the commands. */
export async function runProbeCommands(
  session: Session,
  host: string,
  commands: readonly Argv[],
): Promise<readonly CommandResult[]> {
  const options = {
    args: [probeTimeoutSeconds],
    input: commands.map(runLine),
    timeoutMs: batchTimeoutMs(commands.length),
  }
  return splitOutput(host, await call(session, host, 'probe', options), commands.length)
}

/** Runs the daemons' own checkers on staged files. `atRealPaths` is false if the host denies mounts, so that they saw a copy. */
export async function runCheckers(
  session: Session,
  { host, generation }: GenerationRef,
  commands: readonly Argv[],
): Promise<{ readonly results: readonly CommandResult[]; readonly atRealPaths: boolean }> {
  const timeoutMs = 2 * batchTimeoutMs(commands.length)
  const reply = await call(session, host, 'validate', {
    args: [generation, checkerSeconds],
    input: commands.map(runLine),
    timeoutMs,
  })
  return { results: splitOutput(host, reply, commands.length), atRealPaths: reply.checked.on === 'real' }
}

/** Runs one read-only command for up to five minutes. */
export async function runQueryCommand(session: Session, host: string, command: Argv): Promise<CommandResult> {
  const options = { args: [querySeconds], input: [runLine(command)], timeoutMs: (querySeconds + 15) * 1000 }
  return (await call(session, host, 'ask', options)).ended
}

/** Starts a command in a systemd unit that outlives the connection. A host runs one task at a time. */
export async function startTask(
  session: Session,
  host: string,
  { name, command }: { readonly name: string; readonly command: Argv },
): Promise<void> {
  await call(session, host, 'task', { args: [name], input: [runLine(command)], timeoutMs: 30_000 })
}

/** The status is "running" while any task runs, whatever its name. */
export async function queryTask(session: Session, host: string, name: string): Promise<TaskStatus> {
  const { running, ended } = await call(session, host, 'tasked', { args: [name], timeoutMs: 30_000 })
  if (running !== undefined) return { kind: 'running' }
  if (ended === undefined) return { kind: 'unknown' }
  return { kind: 'ended', result: { exit: ended.exit, stdout: ended.output, stderr: '' } }
}

function runLine(command: Argv): Argv {
  return ['run', ...encodeCommandFields(command)]
}

function batchTimeoutMs(count: number): number {
  return Math.ceil(count / 8) * (probeTimeoutSeconds + 2) * 1000 + 10_000
}

function splitOutput(host: string, { ran, said }: VerbReply<'probe'>, count: number): readonly CommandResult[] {
  const output = said?.output ?? Buffer.alloc(0)
  let offset = 0
  const take = (length: number) => output.subarray(offset, (offset += length)).toString()
  const results = ran.map(({ exit, stdoutBytes, stderrBytes }) => ({
    exit,
    stdout: take(stdoutBytes),
    stderr: take(stderrBytes),
  }))
  if (results.length !== count)
    throw malformedReply(host, `${count} commands were sent, but ${results.length} results were returned`)
  // A background process that kept writing has shifted the rest, so the output cannot be assigned to commands.
  if (offset !== output.length)
    throw malformedReply(host, `expected ${offset} bytes of command output, but received ${output.length}`)
  return results
}
