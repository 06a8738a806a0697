/** Arms the timers that make each host roll back a step automatically unless it is confirmed in time. */
import { FailureError } from '../../failure.ts'
import type { LockstepPlan } from '../../rollout/rollout.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import type { StepJob } from './job.ts'
import type { StepContext } from './context.ts'
import { armRollbackTimer } from '../host/client/generation.ts'

/** `seconds` is the time until the timers fire. Throws a FailureError if a host fails to arm its timer. */
export async function armStepRollbackTimers(context: StepContext, job: StepJob, seconds: number): Promise<void> {
  const armAll = async () => {
    await mapConcurrently(job.stages, (stage) => armRollbackTimer(context.session, stage, { seconds }))
  }
  return job.step.lockstep === undefined ? armAll() : armLockstepTimers(context, job.step.lockstep, armAll)
}

/**
 * Without the deployer, each host rolls back on its own timer, so the timers must not be further apart than the old and
 * new configurations can coexist. Throws a FailureError if they are. Nothing has been activated at that point.
 */
export async function armLockstepTimers(
  { clock }: StepContext,
  { apartSeconds }: LockstepPlan,
  arm: () => Promise<void>,
): Promise<void> {
  const startedAt = clock.now()
  await arm()
  const elapsedSeconds = (clock.now() - startedAt) / 1000
  const maxSeconds = apartSeconds + ((clock.pace ?? 1) - 1) * 0.8
  if (elapsedSeconds <= maxSeconds) return
  throw new FailureError(
    {
      code: 'timer-skew',
      what: `the hosts' rollback timers were armed ${elapsedSeconds.toFixed(1)} s apart, but the hosts must roll back within ${maxSeconds} s of each other`,
      where: 'arming',
      now: 'no file was installed',
      next: 'find out why the connections are slow and run again',
    },
    3,
  )
}
