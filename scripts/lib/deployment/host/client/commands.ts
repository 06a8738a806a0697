/** Runs commands on a host. */
import { createMalformedHostReplyError } from '../malformed-reply.ts'
import { probeTimeoutSeconds, type CommandResult } from '../probe-failure.ts'
import { callHostScriptVerb, type HostScriptVerbReply } from '../protocol/call.ts'
import type { Session } from '../session.ts'
import { encodeArgvAsTabSeparatedFields } from '../encode-command.ts'
import type { HostFileGenerationRef } from './generation.ts'

type Argv = readonly string[]

export type HostBackgroundTaskStatus =
  | { readonly kind: 'running' }
  /** The task never started, or a reboot ended it. */
  | { readonly kind: 'unknown' }
  /** The task's stdout and stderr are both in `stdout`. */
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
  return splitOutput(host, await callHostScriptVerb(session, host, 'probe', options), commands.length)
}

/**
 * Runs the daemons' own configuration checkers on the staged files. `atRealPaths` is false if the host denies mounts,
 * in which case the checkers read a copy at another path.
 */
export async function runConfigCheckersOnStagedFiles(
  session: Session,
  { host, generation }: HostFileGenerationRef,
  commands: readonly Argv[],
): Promise<{ readonly results: readonly CommandResult[]; readonly atRealPaths: boolean }> {
  const timeoutMs = 2 * batchTimeoutMs(commands.length)
  const reply = await callHostScriptVerb(session, host, 'validate', {
    args: [generation, checkerSeconds],
    input: commands.map(runLine),
    timeoutMs,
  })
  return { results: splitOutput(host, reply, commands.length), atRealPaths: reply.checked.on === 'real' }
}

/** Runs one read-only command, by default for up to five minutes. */
export async function runReadOnlyHostCommand(
  session: Session,
  host: string,
  command: Argv,
  seconds = querySeconds,
): Promise<CommandResult> {
  const options = { args: [seconds], input: [runLine(command)], timeoutMs: (seconds + 15) * 1000 }
  return (await callHostScriptVerb(session, host, 'ask', options)).ended
}

/** Starts a command in a systemd unit that outlives the connection. A host runs one task at a time. */
export async function startHostBackgroundTask(
  session: Session,
  host: string,
  { name, command }: { readonly name: string; readonly command: Argv },
): Promise<void> {
  await callHostScriptVerb(session, host, 'task', { args: [name], input: [runLine(command)], timeoutMs: 30_000 })
}

/** The status is "running" while any task runs, whatever its name. */
export async function queryHostBackgroundTask(
  session: Session,
  host: string,
  name: string,
): Promise<HostBackgroundTaskStatus> {
  const { running, ended } = await callHostScriptVerb(session, host, 'tasked', { args: [name], timeoutMs: 30_000 })
  if (running !== undefined) return { kind: 'running' }
  if (ended === undefined) return { kind: 'unknown' }
  return { kind: 'ended', result: { exit: ended.exit, stdout: ended.output, stderr: '' } }
}

function runLine(command: Argv): Argv {
  return ['run', ...encodeArgvAsTabSeparatedFields(command)]
}

function batchTimeoutMs(count: number): number {
  return Math.ceil(count / 8) * (probeTimeoutSeconds + 2) * 1000 + 10_000
}

function splitOutput(
  host: string,
  { ran, said }: HostScriptVerbReply<'probe'>,
  count: number,
): readonly CommandResult[] {
  const output = said?.output ?? Buffer.alloc(0)
  let offset = 0
  const take = (length: number) => output.subarray(offset, (offset += length)).toString()
  const results = ran.map(({ exit, stdoutBytes, stderrBytes }) => ({
    exit,
    stdout: take(stdoutBytes),
    stderr: take(stderrBytes),
  }))
  if (results.length !== count)
    throw createMalformedHostReplyError(
      host,
      `${count} commands were sent, but ${results.length} results were returned`,
    )
  // The lengths do not add up if a background process kept writing output. The output then cannot be split by command.
  if (offset !== output.length)
    throw createMalformedHostReplyError(
      host,
      `expected ${offset} bytes of command output, but received ${output.length}`,
    )
  return results
}
