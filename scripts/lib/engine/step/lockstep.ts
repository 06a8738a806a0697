/**
 * Runs a lockstep step, whose hosts change in a fixed order because the old and new configurations are incompatible.
 * The followers are either stopped while the leader changes, or receive what the leader needs beforehand.
 */
import { FailureError, failed } from '../../failure.ts'
import type { LockstepPlan } from '../../rollout/rollout.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { FileStagingRequest } from '../../hosts/client/stage.ts'
import {
  activateGeneration,
  runLockstepPreActions,
  prepareLockstepCommit,
  confirmGeneration,
  stopUnitsBeforeLockstepRollback,
} from '../../hosts/client/generation.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { timeoutAdvice } from '../../ssh/too-slow.ts'
import { HostRefusedCallError } from '../../hosts/call-errors.ts'
import { whileWaiting } from '../../waits.ts'
import type { PerHost } from '../../../../renderers/shared/model/lab.ts'
import { confirmStepOnHost } from './confirm.ts'
import type { StepJob } from './job.ts'
import type { StepContext } from './context.ts'
import { rollBackStepOnAllHosts, readConfigGenerationState, rolledBackByTimer } from './roll-back-step.ts'
import type { HostRollbackOutcome } from './step-result.ts'

/**
 * The hosts of a lockstep step. The leader changes before or after the followers, and the step succeeds or fails on all
 * hosts as it does on the leader.
 */
export interface LockstepHosts {
  readonly leader: FileStagingRequest
  readonly followers: readonly FileStagingRequest[]
  readonly isLast: boolean
}

/** If the step writes nothing to the active host, the last host is the leader. */
export function chooseLockstepLeader({ stages }: StepJob, { inCharge, isLast = false }: LockstepPlan): LockstepHosts {
  const leader = stages.find(({ host }) => host === inCharge) ?? stages.at(-1)
  if (leader === undefined) throw new Error('a step that writes nothing has no leader')
  return { leader, followers: stages.filter((stage) => stage !== leader), isLast }
}

/**
 * Arms the rollback timers, and throws a FailureError before anything is activated if they are too far apart. If the
 * deployer is lost, each host rolls back on its own timer, and the old and new configurations can coexist only for a
 * limited time.
 */
export async function armLockstepRollbackTimers(
  { clock, session }: StepContext,
  { apartSeconds }: LockstepPlan,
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

/** Throws if a connection breaks, because that host's state is then unknown and no other host may continue. */
export async function activateLockstepChange(
  { session }: StepContext,
  { leader, followers, isLast }: LockstepHosts,
  seconds: number,
): Promise<void> {
  const withPreActions = [leader, ...followers].filter(({ lockstep }) => (lockstep?.preActions.length ?? 0) > 0)
  await mapConcurrently(withPreActions, (stage) => runLockstepPreActions(session, stage, { seconds }))
  for (const stages of isLast ? [followers, [leader]] : [[leader], followers]) {
    await mapConcurrently(stages, (stage) => activateGeneration(session, stage, { seconds }))
  }
}

/**
 * Confirming the leader commits the step. The followers are prepared first, so that they wait for the leader's result
 * and stop their units if none arrives. If the run is killed, the next run checks whether the leader was confirmed and
 * brings the followers to the same state.
 */
export async function confirmLockstepChange(context: StepContext, { leader, followers }: LockstepHosts): Promise<void> {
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

/**
 * The followers are stopped, the leader rolls back, and then the followers roll back and start.
 * Returns the result for each host. If any host is unreachable, none is touched, because all timers fire together at
 * `until`. If the leader turns out to be confirmed, the followers are confirmed too.
 */
export async function rollBackLockstepChange(
  context: StepContext,
  job: StepJob,
  lockstep: LockstepPlan,
  until: number,
): Promise<PerHost<HostRollbackOutcome>> {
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
async function stopFollowerUnits({ session }: StepContext, stage: FileStagingRequest): Promise<boolean> {
  try {
    await stopUnitsBeforeLockstepRollback(session, stage)
    return true
  } catch (error) {
    if (error instanceof HostRefusedCallError) return true
    if (error instanceof FailureError) return false
    throw error
  }
}

async function waitForRollbackTimers({ clock, report }: StepContext, at: number): Promise<void> {
  const wait = Math.max(0, at - clock.now())
  const seconds = Math.ceil(wait / 1000)
  const detail = `some hosts are unreachable, and no host may roll back alone; their rollback timers will roll the step back together within ${seconds} s`
  report({ kind: 'waiting', detail })
  await whileWaiting('condition', "the hosts' rollback timers", () => clock.sleep(wait))
}

async function confirmFollower(
  { session }: StepContext,
  stage: FileStagingRequest,
  leader: string,
): Promise<HostRollbackOutcome> {
  try {
    await confirmGeneration(session, stage)
    return { state: 'confirmed', detail: `confirmed, because ${leader} is confirmed` }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return undecidedFollowerResult(stage, leader)
  }
}

async function checkFollower(
  context: StepContext,
  stage: FileStagingRequest,
  leader: string,
): Promise<HostRollbackOutcome> {
  const state = await readConfigGenerationState(context, stage)
  return state === 'reverted' ? rolledBackByTimer : undecidedFollowerResult(stage, leader)
}

/**
 * A follower whose units were not stopped before the leader changed keeps them running, with its new files in place.
 */
function undecidedFollowerResult({ host, lockstep }: FileStagingRequest, leader: string): HostRollbackOutcome {
  const isStopped = (lockstep?.preActions.length ?? 0) > 0
  const state = isStopped ? `the units of ${host} are stopped` : `${host} keeps its new files`
  return { state: 'unknown', detail: `${state} until the state of ${leader} is known; the next run checks it` }
}
