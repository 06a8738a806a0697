/** Runs host commands that are not part of a step and may take hours. */
import { failed, FailureError, type Failure } from '../failure.ts'
import type { FailureCode } from '../failure-codes.ts'
import type { Clock } from '../clock.ts'
import { longJobHours, timeoutFactor, type TimeoutFactors } from '../bundle/timeout-factors.ts'
import { truncateOutput } from './truncate-output.ts'
import type { TabSeparatedFields } from './script-call.ts'
import { describeTimeout, type CommandResult } from './probe-failure.ts'
import { HostRefusedCallError } from './call-errors.ts'
import type { Session } from './session.ts'
import { describeCommand, queryHostTask, runReadOnlyHostCommand, startHostTask } from './client/commands.ts'
import { waitForHostJob, type HostJobContext } from './wait-for-job.ts'

/** Both methods throw a FailureError if the host does not report the command's result. */
export interface HostCommandRunner {
  readonly timeoutFactors?: TimeoutFactors | undefined
  /** Runs a read-only command. */
  query(host: string, argv: TabSeparatedFields): Promise<CommandResult>
  /**
   * Runs a command that changes the host. It requires the lease, and keeps running if the connection breaks or this run
   * is killed. All its output is in `stdout`. `whileRunning` is called repeatedly, with the end of the output so far.
   */
  run(host: string, argv: TabSeparatedFields, whileRunning?: (log: string) => Promise<void>): Promise<CommandResult>
}

export function createQueryRunner(session: Session): Pick<HostCommandRunner, 'query'> {
  return { query: (node, argv) => runReadOnlyHostCommand(session, node, argv) }
}

/** A lease has one, because it numbers the tasks that it starts. `onPoll` is called repeatedly while a command runs. */
export function createHostCommandRunner(
  session: Session,
  clock: Clock,
  onPoll: () => Promise<void>,
): HostCommandRunner {
  let count = 0
  return {
    timeoutFactors: session.timeoutFactors,
    ...createQueryRunner(session),
    async run(host, argv, whileRunning) {
      const name = `${session.fence}-${(count += 1)}`
      await startHostTask(session, host, name, argv).catch((error: unknown) => {
        // The command may have started even if the response was lost.
        if (error instanceof HostRefusedCallError || !(error instanceof FailureError)) throw error
      })
      let log = ''
      const keepLease = () => onPoll().then(() => whileRunning?.(log))
      const context = { session, clock, keepLease }
      const end = await waitForHostTask(context, host, name, describeCommand(argv), (tail) => (log = tail))
      if (end === undefined) throw unfinishedTaskError('command-unfinished', host, 'a command did not finish')
      return end
    },
  }
}

/**
 * Waits until no task is running on the host. Returns the result of the named task, or undefined if it did not finish.
 */
export async function waitForHostTask(
  context: HostJobContext,
  host: string,
  name: string,
  title = 'a running command',
  onLog?: (log: string) => void,
): Promise<CommandResult | undefined> {
  const hours = longJobHours * timeoutFactor(context.session, host)
  const status = await waitForHostJob(context, {
    host,
    activity: `finish ${title}`,
    query: () => queryHostTask(context.session, host, name),
    isRunning: ({ kind }) => kind === 'running',
    readLog(found) {
      const log = found.kind === 'running' ? found.log : ''
      onLog?.(log)
      return log
    },
    limitMs: hours * 3_600_000,
    ifUnreachable: adviseOnUnfinishedTask(host),
  })
  if (status.kind === 'running')
    throw unfinishedTaskError('command-timeout', host, `a command has been running for ${hours} hours`)
  return status.kind === 'ended' ? status.result : undefined
}

/**
 * Runs a command that changes the host, and returns its output. Throws a FailureError if it fails. `what` describes the
 * command, for example "the backup of wiki".
 */
export async function runOrFail(
  commands: HostCommandRunner,
  host: string,
  argv: TabSeparatedFields,
  what = argv.join(' '),
): Promise<string> {
  return requireCommandSuccess(host, what, await commands.run(host, argv))
}

/** Like `runOrFail`, for a read-only command. */
export async function queryOrFail(
  commands: Pick<HostCommandRunner, 'query'>,
  host: string,
  argv: TabSeparatedFields,
  what: string,
): Promise<string> {
  return requireCommandSuccess(host, what, await commands.query(host, argv))
}

/** For a caller that looks at the result first, because it expects certain errors. */
export function requireCommandSuccess(host: string, what: string, result: CommandResult): string {
  const { exit, stdout, stderr } = result
  if (exit === 0) return stdout
  const last = (stderr.trim() || stdout.trim()).split('\n').slice(-4).join(' | ')
  const reason = result.limitSeconds === undefined ? truncateOutput(last, 500) : describeTimeout(result)
  throw failed('command-failed', host, {
    what: `${what} failed (exit ${exit}): ${reason}`,
    now: 'the run stopped at this command',
    next: 'fix the reported error and run again',
  })
}

function unfinishedTaskError(code: FailureCode, host: string, what: string): FailureError {
  return failed(code, host, { what, ...adviseOnUnfinishedTask(host) })
}

function adviseOnUnfinishedTask(host: string): Pick<Failure, 'now' | 'next'> {
  return {
    now: 'it is not known how far the command got',
    next: `check /var/lib/quorate/task/log on ${host} and run again`,
  }
}
