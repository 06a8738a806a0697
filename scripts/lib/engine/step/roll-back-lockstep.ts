/**
 * Rolls back a lockstep step: the followers are stopped, the leader rolls back, and then the followers roll back and
 * start.
 */
import { FailureError } from '../../failure.ts'
import type { LockstepSwitchoverPlan } from '../../rollout/rollout.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { HostRefusedCallError } from '../../hosts/call-errors.ts'
import type { FileStagingRequest } from '../../hosts/client/stage.ts'
import { confirmDeployedGeneration, stopUnitsBeforeLockstepRollback } from '../../hosts/client/generation.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { whileWaiting } from '../../waits.ts'
import { chooseLockstepLeader } from './lockstep.ts'
import { rollBackStepOnAllHosts, readConfigGenerationState } from './roll-back-step.ts'
import type { PreparedRolloutStep } from './job.ts'
import type { RolloutStepContext } from './context.ts'
import type { HostRollbackOutcome } from './step-result.ts'

/**
 * Returns the result for each host. If any host is unreachable, none is touched, because all timers fire together at
 * `until`. If the leader turns out to be confirmed, the followers are confirmed too.
 */
export async function rollBackLockstepChange(
  context: RolloutStepContext,
  job: PreparedRolloutStep,
  lockstep: LockstepSwitchoverPlan,
  until: number,
): Promise<Readonly<Record<string, HostRollbackOutcome>>> {
  const { leader, followers } = chooseLockstepLeader(job, lockstep)
  const state = await readConfigGenerationState(context, leader)
  const isConfirmed = state === 'confirmed' || state === 'done'
  const canProceed =
    isConfirmed ||
    (state !== null && (await mapConcurrently(followers, (stage) => stopFollowerUnits(context, stage))).every(Boolean))
  if (!canProceed)
    await waitForRollbackTimers(context, until + lockstep.apartSeconds * 1000 * timeoutFactor(context.session))
  const leaderResult = await rollBackStepOnAllHosts(context, { ...job, stages: [leader] }, until)
  const leaderState = leaderResult[leader.host]?.state
  if (leaderState === 'reverted')
    return { ...leaderResult, ...(await rollBackStepOnAllHosts(context, { ...job, stages: followers }, until)) }
  const resolveFollower = leaderState === 'confirmed' ? confirmFollower : checkFollower
  const rest = await mapConcurrently(
    followers,
    async (stage) => [stage.host, await resolveFollower(context, stage, leader.host)] as const,
  )
  return { ...leaderResult, ...Object.fromEntries(rest) }
}

/** Returns whether the host's units are stopped or it has already rolled back. */
async function stopFollowerUnits({ session }: RolloutStepContext, stage: FileStagingRequest): Promise<boolean> {
  try {
    await stopUnitsBeforeLockstepRollback(session, stage)
    return true
  } catch (error) {
    if (error instanceof HostRefusedCallError) return true
    if (error instanceof FailureError) return false
    throw error
  }
}

async function waitForRollbackTimers({ clock, report }: RolloutStepContext, at: number): Promise<void> {
  const wait = Math.max(0, at - clock.now())
  const seconds = Math.ceil(wait / 1000)
  const detail = `some hosts are unreachable, and no host may roll back alone; their rollback timers will roll the step back together within ${seconds} s`
  report({ kind: 'waiting', detail })
  await whileWaiting('condition', "the hosts' rollback timers", () => clock.sleep(wait))
}

async function confirmFollower(
  { session }: RolloutStepContext,
  stage: FileStagingRequest,
  leader: string,
): Promise<HostRollbackOutcome> {
  try {
    await confirmDeployedGeneration(session, stage)
    return { state: 'confirmed', detail: `confirmed, because ${leader} is confirmed` }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return undecidedFollowerResult(stage, leader)
  }
}

async function checkFollower(
  context: RolloutStepContext,
  stage: FileStagingRequest,
  leader: string,
): Promise<HostRollbackOutcome> {
  const state = await readConfigGenerationState(context, stage)
  return state === 'reverted'
    ? { state, detail: 'rolled back by its rollback timer' }
    : undecidedFollowerResult(stage, leader)
}

/**
 * A follower whose units were not stopped before the leader changed keeps them running, with its new files in place.
 */
function undecidedFollowerResult({ host, lockstep }: FileStagingRequest, leader: string): HostRollbackOutcome {
  const isStopped = (lockstep?.preActions.length ?? 0) > 0
  const state = isStopped ? `the units of ${host} are stopped` : `${host} keeps its new files`
  return { state: 'unknown', detail: `${state} until the state of ${leader} is known; the next run checks it` }
}
