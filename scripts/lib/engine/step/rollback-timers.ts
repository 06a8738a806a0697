/** Arms the timers that make each host roll back a step automatically unless it is confirmed in time. */
import { failed } from '../../failure.ts'
import type { LockstepSwitchoverPlan } from '../../rollout/rollout.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { PreparedRolloutStep } from './job.ts'
import type { RolloutStepContext } from './context.ts'
import { armRollbackTimer } from '../../hosts/client/generation.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { timeoutAdvice } from '../../ssh/too-slow.ts'

/** `seconds` is the time until the timers fire. Throws a FailureError if a host fails to arm its timer. */
export async function armStepRollbackTimers(
  context: RolloutStepContext,
  job: PreparedRolloutStep,
  seconds: number,
): Promise<void> {
  const armAll = async () => {
    await mapConcurrently(job.stages, (stage) => armRollbackTimer(context.session, stage, { seconds }))
  }
  return job.step.lockstep === undefined ? armAll() : armLockstepRollbackTimers(context, job.step.lockstep, armAll)
}

/**
 * Arms the rollback timers, and throws a FailureError before anything is activated if they are too far apart. If the
 * deployer is lost, each host rolls back on its own timer, and the old and new configurations can coexist only for a
 * limited time.
 */
export async function armLockstepRollbackTimers(
  { clock, session }: RolloutStepContext,
  { apartSeconds }: LockstepSwitchoverPlan,
  arm: () => Promise<void>,
): Promise<void> {
  const startedAt = clock.now()
  await arm()
  const elapsedSeconds = (clock.now() - startedAt) / 1000
  const maxSeconds = apartSeconds * timeoutFactor(session) + ((clock.pace ?? 1) - 1) * 0.8
  if (elapsedSeconds <= maxSeconds) return
  throw failed('timer-skew', 'arming', {
    what: `the hosts' rollback timers were armed ${elapsedSeconds.toFixed(1)} s apart, but the hosts must roll back within ${maxSeconds} s of each other (too slow; ${timeoutAdvice})`,
    now: 'no file was installed',
    next: 'find out why the connections are slow and run again',
    exit: 3,
  })
}
