/** Runs host commands that are not part of a step and may take hours. */
import { FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import type { Clock } from '../clock.ts'
import { truncateOutput } from './truncate-output.ts'
import type { TabSeparatedFields } from './script-call.ts'
import { describeTimeout, type CommandResult } from './probe-failure.ts'
import { HostRefusedCallError } from './host-refusal.ts'
import type { Session } from './session.ts'
import {
  describeCommand,
  queryHostBackgroundTask,
  runReadOnlyHostCommand,
  startHostBackgroundTask,
} from './client/commands.ts'
import { MalformedHostReplyError } from './malformed-reply.ts'
import { timeoutFactor, type TimeoutFactors } from '../../bundle/timeout-factors.ts'
import { whileWaiting } from '../../waits.ts'

/** Both methods throw a FailureError if the host does not report the command's result. */
export interface HostCommandRunner {
  readonly timeoutFactors?: TimeoutFactors | undefined
  /** Runs a read-only command. */
  query(host: string, argv: TabSeparatedFields): Promise<CommandResult>
  /**
   * Runs a command that changes the host. It requires the lease, and keeps running if the connection breaks or this run
   * is killed. All its output is in `stdout`.
   */
  run(host: string, argv: TabSeparatedFields): Promise<CommandResult>
}

const taskTimeoutMs = 12 * 3_600_000
/** An update may restart the VPN through which its host is reached. */
const maxUnreachableMs = 300_000

/** `onPoll` is called repeatedly while a command runs. */
export function createHostCommandRunner(
  session: Session,
  clock: Clock,
  onPoll: () => Promise<void>,
): HostCommandRunner {
  let count = 0
  return {
    timeoutFactors: session.timeoutFactors,
    query: (host, argv) => runReadOnlyHostCommand(session, host, argv),
    async run(host, argv) {
      const name = `${session.fence}-${(count += 1)}`
      await startHostBackgroundTask(session, host, { name, command: argv }).catch((error: unknown) => {
        // The command may have started even if the response was lost.
        if (error instanceof HostRefusedCallError || !(error instanceof FailureError)) throw error
      })
      const end = await whileWaiting('condition', `${host} to finish ${describeCommand(argv)}`, () =>
        waitForHostTask(session, clock, onPoll, host, name),
      )
      if (end === undefined) throw unfinishedTaskError('command-unfinished', host, 'a command did not finish')
      return end
    },
  }
}

/**
 * Waits until no task is running on the host. Returns the result of the named task, or undefined if it did not finish.
 */
export async function waitForHostTask(
  session: Session,
  clock: Clock,
  onPoll: () => Promise<void>,
  host: string,
  name: string,
): Promise<CommandResult | undefined> {
  const factor = timeoutFactor(session, host)
  const startedAt = clock.now()
  let lastResponseAt = startedAt
  for (let pause = 100; clock.now() < startedAt + taskTimeoutMs * factor; pause = Math.min(2 * pause, 3000)) {
    try {
      const status = await queryHostBackgroundTask(session, host, name)
      if (status.kind !== 'running') return status.kind === 'ended' ? status.result : undefined
      lastResponseAt = clock.now()
    } catch (error) {
      if (error instanceof HostRefusedCallError || error instanceof MalformedHostReplyError) throw error
      if (!(error instanceof FailureError) || clock.now() > lastResponseAt + maxUnreachableMs * factor) throw error
    }
    await onPoll()
    await clock.sleep(pause)
  }
  throw unfinishedTaskError('command-timeout', host, `a command has been running for ${12 * factor} hours`)
}

/**
 * Returns the command's stdout, or throws a FailureError if it failed. `what` describes the command, for example "the
 * backup of wiki".
 */
export function requireCommandSuccess(host: string, what: string, result: CommandResult): string {
  const { exit, stdout, stderr } = result
  if (exit === 0) return stdout
  const last = (stderr.trim() || stdout.trim()).split('\n').slice(-4).join(' | ')
  const reason = result.limitSeconds === undefined ? truncateOutput(last, 500) : describeTimeout(result)
  const failure = { what: `${what} failed (exit ${exit}): ${reason}`, where: host }
  throw new FailureError(
    {
      code: 'command-failed',
      ...failure,
      now: 'the run stopped at this command',
      next: 'fix the reported error and run again',
    },
    4,
  )
}

function unfinishedTaskError(code: FailureCode, host: string, what: string): FailureError {
  const next = `check /var/lib/quorate/task/log on ${host} and run again`
  return new FailureError({ code, what, where: host, now: 'it is not known how far the command got', next }, 4)
}
