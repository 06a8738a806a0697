/**
 * Runs a lockstep step, whose hosts change in a fixed order because the old and new configurations are incompatible.
 * The followers are either stopped while the leader changes, or receive what the leader needs beforehand.
 */
import { FailureError } from '../../failure.ts'
import type { LockstepSwitchoverPlan } from '../../rollout/rollout.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { confirmStepOnHost } from './confirm.ts'
import type { FileStagingRequest } from '../../hosts/client/stage.ts'
import type { PreparedRolloutStep } from './job.ts'
import type { RolloutStepContext } from './context.ts'
import {
  activateStagedGeneration,
  runLockstepPreActions,
  prepareLockstepCommit,
} from '../../hosts/client/generation.ts'

/**
 * The hosts of a lockstep step. The leader changes before or after the followers, and the step succeeds or fails on all
 * hosts as it does on the leader.
 */
export interface LockstepLeaderAndFollowers {
  readonly leader: FileStagingRequest
  readonly followers: readonly FileStagingRequest[]
  readonly isLast: boolean
}

/** If the step writes nothing to the active host, the last host is the leader. */
export function chooseLockstepLeader(
  { stages }: PreparedRolloutStep,
  { inCharge, isLast = false }: LockstepSwitchoverPlan,
): LockstepLeaderAndFollowers {
  const leader = stages.find(({ host }) => host === inCharge) ?? stages.at(-1)
  if (leader === undefined) throw new Error('a step that writes nothing has no leader')
  return { leader, followers: stages.filter((stage) => stage !== leader), isLast }
}

/** Throws if a connection breaks, because that host's state is then unknown and no other host may continue. */
export async function activateLockstepChange(
  { session }: RolloutStepContext,
  { leader, followers, isLast }: LockstepLeaderAndFollowers,
  seconds: number,
): Promise<void> {
  const withPreActions = [leader, ...followers].filter(({ lockstep }) => (lockstep?.preActions.length ?? 0) > 0)
  await mapConcurrently(withPreActions, (stage) => runLockstepPreActions(session, stage, { seconds }))
  for (const stages of isLast ? [followers, [leader]] : [[leader], followers]) {
    await mapConcurrently(stages, (stage) => activateStagedGeneration(session, stage, { seconds }))
  }
}

/**
 * Confirming the leader commits the step. The followers are prepared first, so that they wait for the leader's result
 * and stop their units if none arrives. If the run is killed, the next run checks whether the leader was confirmed and
 * brings the followers to the same state.
 */
export async function confirmLockstepChange(
  context: RolloutStepContext,
  { leader, followers }: LockstepLeaderAndFollowers,
): Promise<void> {
  const { session } = context
  await mapConcurrently(followers, (stage) => prepareLockstepCommit(session, stage))
  await confirmStepOnHost(context, leader)
  await mapConcurrently(followers, (stage) =>
    confirmStepOnHost(context, stage).catch((error: unknown) => {
      if (!(error instanceof FailureError)) throw error
      session.reconnect(stage.host)
      return confirmStepOnHost(context, stage)
    }),
  )
}
