/** The timers by which every host takes a step back by itself, unless it is confirmed before. */
import { FailureError } from '../../failure.ts'
import type { Lockstep } from '../../rollout/rollout.ts'
import { allOf } from '../all-of.ts'
import type { Job } from './job.ts'
import type { Tools } from './tools.ts'
import { armRollbackTimer } from '../host/client/generation.ts'

/** `seconds`: until they fire. Throws a FailureError where a host does not arm its own. */
export async function armRevertTimers(tools: Tools, job: Job, seconds: number): Promise<void> {
  const all = async () => {
    await allOf(job.stages, (stage) => armRollbackTimer(tools.session, stage, { seconds }))
  }
  return job.step.lockstep === undefined ? all() : armTogether(tools, job.step.lockstep, all)
}

/**
 * With nobody there to help, each host goes back by its own timer. So the timers must not be further apart than old and new bear each other.
 * Throws a FailureError where they are; then nothing is in place yet.
 */
export async function armTogether(
  { clock }: Tools,
  { apartSeconds }: Lockstep,
  arm: () => Promise<void>,
): Promise<void> {
  const began = clock.now()
  await arm()
  const took = (clock.now() - began) / 1000
  const most = apartSeconds + ((clock.pace ?? 1) - 1) * 0.8
  if (took <= most) return
  throw new FailureError(
    {
      code: 'timer-skew',
      what: `the hosts were armed ${took.toFixed(1)} s apart, and taken back by their timers they must not be more than ${most} s apart`,
      where: 'arming',
      now: 'nothing was put in place',
      next: 'see why the connections are slow, and run again',
    },
    3,
  )
}
