/** Waits for a background job on a host. See host-script/job.sh. */
import { timeoutFactor } from '../bundle/timeout-factors.ts'
import { failed, FailureError, type Failure } from '../failure.ts'
import type { Clock } from '../clock.ts'
import { HostRefusedCallError } from './host-refusal.ts'
import { describeJobProgress } from './job-progress.ts'
import { MalformedHostReplyError } from './malformed-reply.ts'
import { doublingPauses, pollUntil } from './poll-until.ts'
import type { Session } from './session.ts'

export interface HostJobContext {
  readonly session: Session
  readonly clock: Clock
  /** Called repeatedly while the job runs. */
  readonly keepLease: () => Promise<void>
}

export interface AwaitedHostJob<Status> {
  readonly host: string
  /** Completes "waiting for pve1 to …". */
  readonly activity: string
  readonly query: () => Promise<Status>
  readonly isRunning: (status: Status) => boolean
  /** The end of the job's log, from which its progress is shown. */
  readonly readLog?: (status: Status) => string
  /** Includes the timeout factor. */
  readonly limitMs: number
  /** Gets the number of earlier pauses. By default they double, up to 2 s. */
  readonly pauseMs?: (count: number) => number
  /** For the failure if the host stops responding. The code defaults to that of the last error. */
  readonly ifUnreachable: Pick<Failure, 'now' | 'next'> & Partial<Pick<Failure, 'code'>>
}

/** The limit for a job whose duration depends on the amount of data, such as a backup or an update. */
export const longJobHours = 12
/** A job may restart the VPN through which its host is reached. */
const maxUnreachableMs = 300_000

/**
 * Returns the job's status once it has ended, failed or vanished, or its running status at the limit. Never stops the
 * job. Throws a FailureError if the host does not respond for five minutes, times its timeout factor.
 */
export async function waitForHostJob<Status extends object>(
  { session, clock, keepLease }: HostJobContext,
  { host, activity, query, isRunning, readLog, limitMs, pauseMs, ifUnreachable }: AwaitedHostJob<Status>,
): Promise<Status> {
  const end = clock.now() + limitMs
  let respondedAt = clock.now()
  let isLeaseInDoubt = false
  let log = ''
  const last = await pollUntil<Status | FailureError>(clock, {
    awaited() {
      const progress = describeJobProgress(log)
      return `${host} to ${activity}${progress === null ? '' : ` (${progress})`}`
    },
    async poll() {
      const result = await query().catch(tolerateLostConnection)
      if (result instanceof FailureError) return result
      respondedAt = clock.now()
      log = readLog?.(result) ?? ''
      return result
    },
    isDone: (result) => !(result instanceof FailureError) && !isRunning(result),
    deadline: (result) =>
      result instanceof FailureError ? respondedAt + maxUnreachableMs * timeoutFactor(session, host) : end,
    pauseMs: pauseMs ?? doublingPauses(100, 2000),
    // Renewing the lease may need the host that does not respond, and waiting changes nothing.
    async beforePause() {
      isLeaseInDoubt = (await keepLease().catch(tolerateLostConnection)) instanceof FailureError
    },
  })
  if (last instanceof FailureError) throw unreachableHostError({ host, activity, ifUnreachable }, last)
  if (isLeaseInDoubt) await keepLease()
  return last
}

function tolerateLostConnection(error: unknown): FailureError {
  const hasResponded = error instanceof HostRefusedCallError || error instanceof MalformedHostReplyError
  if (hasResponded || !(error instanceof FailureError) || error.exit === 5) throw error
  return error
}

function unreachableHostError(
  { host, activity, ifUnreachable }: Pick<AwaitedHostJob<never>, 'host' | 'activity' | 'ifUnreachable'>,
  cause: FailureError,
): FailureError {
  const what = `${host} stopped responding while quorate waited for it to ${activity}: ${cause.failure.what}`
  return failed(cause.failure.code, host, { what, ...ifUnreachable, cause })
}
