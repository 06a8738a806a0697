/** Runs commands on a host. */
import { malformedReplyError } from '../call-errors.ts'
import { hasTimedOut, probeTimeoutSeconds, type CommandResult } from '../probe-failure.ts'
import { callVerb } from '../protocol/call.ts'
import type { VerbReply } from '../protocol/verbs.ts'
import type { Session } from '../session.ts'
import { encodeArgv } from '../encode-command.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import type { GenerationRef } from './generation.ts'

type Argv = readonly string[]

export type HostTaskStatus =
  /** `log` is the end of its output so far. */
  | { readonly kind: 'running'; readonly log: string }
  /** The task never started, or a reboot ended it. */
  | { readonly kind: 'unknown' }
  /** The task's stdout and stderr are both in `stdout`. */
  | { readonly kind: 'ended'; readonly result: CommandResult }

const querySeconds = 300
const changeSeconds = 90
const checkerSeconds = 20

interface RetryOption {
  /** Whether a command that times out runs once more (default). Must be false for a command that changes something. */
  readonly retry?: boolean
}

/** Runs short commands, eight at a time. The results are in the order of the commands. */
export async function runProbeCommands(
  session: Session,
  host: string,
  commands: readonly Argv[],
  { retry = true }: RetryOption = {},
): Promise<readonly CommandResult[]> {
  const seconds = probeTimeoutSeconds * timeoutFactor(session, host)
  return await runWithRetry(commands, { seconds, retry }, async (batch) => {
    const timeoutMs = batchTimeoutMs(batch.length)
    const options = { args: [seconds], input: batch.map(runLine), timeoutMs, isReadOnly: retry }
    return splitOutput(host, await callVerb(session, host, 'probe', options), batch.length)
  })
}

/**
 * Runs the daemons' own configuration checkers on the staged files. `atRealPaths` is false if the host denies mounts,
 * in which case the checkers read a copy at another path.
 */
export async function runConfigCheckersOnStagedFiles(
  session: Session,
  { host, generation }: GenerationRef,
  commands: readonly Argv[],
): Promise<{ readonly results: readonly CommandResult[]; readonly atRealPaths: boolean }> {
  const seconds = checkerSeconds * timeoutFactor(session, host)
  let atRealPaths = true
  const results = await runWithRetry(commands, { seconds, retry: true }, async (batch) => {
    const timeoutMs = 2 * batchTimeoutMs(batch.length)
    const options = { args: [generation, seconds], input: batch.map(runLine), timeoutMs }
    const reply = await callVerb(session, host, 'validate', options)
    atRealPaths &&= reply.checked.on === 'real'
    return splitOutput(host, reply, batch.length)
  })
  return { results, atRealPaths }
}

/** Runs one read-only command, by default for up to five minutes. */
export function runReadOnlyHostCommand(
  session: Session,
  host: string,
  command: Argv,
  baseSeconds = querySeconds,
  { retry = true }: RetryOption = {},
): Promise<CommandResult> {
  return runHostCommand(session, host, command, baseSeconds, retry)
}

/**
 * Runs one short command that changes the host, for up to 90 s, because the host may be busy or still booting. It is
 * never repeated after a timeout. A command that must outlive the connection needs `HostCommandRunner.run`.
 */
export function runChangingHostCommand(session: Session, host: string, command: Argv): Promise<CommandResult> {
  return runHostCommand(session, host, command, changeSeconds, false)
}

async function runHostCommand(
  session: Session,
  host: string,
  command: Argv,
  baseSeconds: number,
  retry: boolean,
): Promise<CommandResult> {
  const seconds = baseSeconds * timeoutFactor(session, host)
  const options = {
    args: [seconds],
    input: [runLine(command)],
    timeoutMs: (baseSeconds + 15) * 1000,
    isReadOnly: retry,
    activity: `finish ${describeCommand(command)}`,
  }
  const [result] = await runWithRetry([command], { seconds, retry }, async () => [
    (await callVerb(session, host, 'ask', options)).ended,
  ])
  return result as CommandResult
}

/** Names a command without its options or script, which may be long or secret. */
export function describeCommand([program = '', subcommand = '']: Argv): string {
  if (['sh', '/bin/sh', 'env'].includes(program)) return 'a running command'
  return /^[a-z]+$/.test(subcommand) ? `"${program} ${subcommand}"` : `"${program}"`
}

/** Repeats only the commands that timed out. `seconds` is the limit that `run` applies. */
async function runWithRetry(
  commands: readonly Argv[],
  { seconds, retry }: { readonly seconds: number; readonly retry: boolean },
  run: (batch: readonly Argv[]) => Promise<readonly CommandResult[]>,
): Promise<readonly CommandResult[]> {
  const first = await run(commands)
  const timedOut = commands.filter((_, index) => hasTimedOut(first[index] as CommandResult))
  const second = retry && timedOut.length > 0 ? [...(await run(timedOut))] : []
  return first
    .map((result) => (hasTimedOut(result) ? (second.shift() ?? result) : result))
    .map((result) => (hasTimedOut(result) ? { ...result, limitSeconds: seconds } : result))
}

/** Starts a command in a systemd unit that outlives the connection. A host runs one task at a time. */
export async function startHostTask(session: Session, host: string, name: string, command: Argv): Promise<void> {
  await callVerb(session, host, 'task', { args: [name], input: [runLine(command)], timeoutMs: 30_000 })
}

/** The status is "running" while any task runs, whatever its name. */
export async function queryHostTask(session: Session, host: string, name: string): Promise<HostTaskStatus> {
  const { running, ended } = await callVerb(session, host, 'tasked', { args: [name], timeoutMs: 30_000 })
  if (running !== undefined) return { kind: 'running', log: running.log }
  if (ended === undefined) return { kind: 'unknown' }
  return { kind: 'ended', result: { exit: ended.exit, stdout: ended.output, stderr: '' } }
}

function runLine(command: Argv): Argv {
  return ['run', ...encodeArgv(command)]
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
    throw malformedReplyError(host, `${count} commands were sent, but ${results.length} results were returned`)
  // The lengths do not add up if a background process kept writing output. The output then cannot be split by command.
  if (offset !== output.length)
    throw malformedReplyError(host, `expected ${offset} bytes of command output, but received ${output.length}`)
  return results
}
