/** Implements --time-limit, which ends a run between two steps before a CI system kills it in the middle of one. */
import { FailureError } from '../../failure.ts'
import type { DeployRequest } from '../request.ts'

type TimeLimitedRun = Pick<DeployRequest, 'clock' | 'stopAt'>

export function isTimeLimitReached({ clock, stopAt }: TimeLimitedRun): boolean {
  return stopAt !== undefined && clock.now() >= stopAt
}

/** Call this before work that takes minutes. `where` names that work. */
export function refuseAfterTimeLimit(run: TimeLimitedRun, where: string): void {
  if (!isTimeLimitReached(run)) return
  throw new FailureError(
    {
      code: 'time-limit-reached',
      what: 'the run reached its time limit',
      where,
      now: 'this work was not started, and earlier work remains applied',
      next: 'deploy the same commit again to continue',
    },
    4,
  )
}
