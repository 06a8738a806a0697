/**
 * Runs a lockstep step, whose hosts change in a fixed order because the old and new configurations are incompatible.
 * The followers are either stopped while the leader changes, or receive what the leader needs beforehand.
 */
import { FailureError } from '../../failure.ts'
import type { LockstepPlan } from '../../rollout/rollout.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { confirmStepOnHost } from './confirm.ts'
import type { StageRequest } from '../host/client/stage.ts'
import type { StepJob } from './job.ts'
import type { StepContext } from './context.ts'
import { activateGeneration, beginLockstep, prepareGeneration } from '../host/client/generation.ts'

/** The leader changes before or after the followers, and its result decides the result for all. */
export interface LockstepRoles {
  readonly leader: StageRequest
  readonly followers: readonly StageRequest[]
  readonly isLast: boolean
}

/** If the step writes nothing to the active host, the last host is the leader. */
export function assignLockstepRoles({ stages }: StepJob, { inCharge, isLast = false }: LockstepPlan): LockstepRoles {
  const leader = stages.find(({ host }) => host === inCharge) ?? stages.at(-1)
  if (leader === undefined) throw new Error('a step that writes nothing has no leader')
  return { leader, followers: stages.filter((stage) => stage !== leader), isLast }
}

/** Throws if a connection breaks, because that host's state is then unknown and no other host may continue. */
export async function activateLockstep(
  { session }: StepContext,
  { leader, followers, isLast }: LockstepRoles,
  seconds: number,
): Promise<void> {
  const withPreActions = [leader, ...followers].filter(({ inTurn }) => (inTurn?.first.length ?? 0) > 0)
  await mapConcurrently(withPreActions, (stage) => beginLockstep(session, stage, { seconds }))
  for (const stages of isLast ? [followers, [leader]] : [[leader], followers]) {
    await mapConcurrently(stages, (stage) => activateGeneration(session, stage, { seconds }))
  }
}

/**
 * Prepares the followers first, so that they wait for the leader's result. Without that result their units are stopped.
 * The leader's confirmation commits the step. After a killed run, the next run checks for it and brings the followers
 * to the same state.
 */
export async function confirmLockstep(context: StepContext, { leader, followers }: LockstepRoles): Promise<void> {
  const { session } = context
  await mapConcurrently(followers, (stage) => prepareGeneration(session, stage))
  await confirmStepOnHost(context, leader)
  await mapConcurrently(followers, (stage) =>
    confirmStepOnHost(context, stage).catch((error: unknown) => {
      if (!(error instanceof FailureError)) throw error
      session.reconnect(stage.host)
      return confirmStepOnHost(context, stage)
    }),
  )
}
