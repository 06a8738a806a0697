/** Decides whether a run must stop early. A run asks before it starts more work, and finishes what is in progress. */
import { failed, type Failure } from '../failure.ts'
import type { Clock } from '../clock.ts'

export interface StopConditions {
  /** Aborted by the first SIGINT or SIGTERM. */
  readonly interruption?: AbortSignal | undefined
  /** The end of --time-limit, on the run's clock. It ends a run before a CI system kills it in the middle of a step. */
  readonly stopAt?: number
}

export type StoppableRun = StopConditions & { readonly clock: Pick<Clock, 'now'> }

export type StopReason = Pick<Failure, 'code' | 'what'>

/** Null if the run may start more work. */
export function findStopReason({ interruption, stopAt = Infinity, clock }: StoppableRun): StopReason | null {
  if (interruption?.aborted === true) return { code: 'run-interrupted', what: 'the run was interrupted' }
  return clock.now() < stopAt ? null : { code: 'time-limit-reached', what: 'the run reached its time limit' }
}

/** Whether the failure says only that the run was stopped, and not that something went wrong. */
export function isStop({ code }: Pick<Failure, 'code'>): boolean {
  return code === 'run-interrupted' || code === 'time-limit-reached'
}

/** `where` names the work that would start next. */
export function refuseIfStopped(
  run: StoppableRun,
  where: string,
  now = 'this work was not started, and earlier work remains applied',
): void {
  const reason = findStopReason(run)
  if (reason !== null)
    throw failed(reason.code, where, { what: reason.what, now, next: 'to continue, run the same command again' })
}
