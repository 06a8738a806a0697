/**
 * Runs a rollout's waves in order within each independent sequence of waves. No further step starts
 * after the first failure, or once the run has to stop.
 */
import pLimit from 'p-limit'
import { FailureError } from '../failure.ts'
import { type MergedRolloutStep, mergeSameHostStepsInWave } from '../rollout/steps/merge-steps.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { retryOnConcurrentWrite } from './step/files/concurrent-writes.ts'
import { createNextStepFileUploader, type NextStepFileUploader } from './stage-ahead.ts'
import type { StepSequence } from '../rollout/ordering/step-sequences.ts'
import type { CephStepGuard } from '../proxmox/ceph/step-guard.ts'
import { areBatchGroupsHealthy } from './batch-health.ts'
import { createCephStepScheduler } from './ceph-gate.ts'
import { isQuorumAtRisk } from './step/deadline.ts'
import { prepareRolloutStep } from './step/job.ts'
import type { DeployEvent } from '../hosts/event.ts'
import type { LockedDeploymentRun } from './run.ts'
import { warnOfFailedActions } from './after-failure/failed-actions.ts'
import { createStepLimit, maxBusySteps } from './step-limit.ts'
import { findStopReason, isStop, refuseIfStopped } from '../hosts/stop.ts'
import { executeRolloutStep } from './step/step.ts'
import { markRolloutStepConfirmed, type RolloutState } from './step/rollout-state.ts'
import type { RolloutStepResult } from './step/step-result.ts'
import type { StepWrapper } from './restart-storage-server.ts'
import { stepResultToRolloutFailure, addConcurrentStepFailures, type RolloutFailure } from './exit-code.ts'

/**
 * Returns null on success. Records each step's result in the run's progress. `beforeStep` provides what the step needs,
 * and returns the state that follows from that. If it throws a FailureError, the step does not start. `wrapStep`
 * runs around each step.
 */
export async function executeRollout(
  run: LockedDeploymentRun,
  state: RolloutState,
  beforeStep: (step: MergedRolloutStep) => Promise<RolloutState> = () => Promise.resolve(state),
  wrapStep: StepWrapper = async (step, _state, execute) => ({ result: await execute(step) }),
): Promise<RolloutFailure | null> {
  const limit = createStepLimit()
  // If the cluster uses HA, steps that put the quorum at risk run one at a time. HA may have to be disarmed for each
  // such step, and is re-armed before the next one.
  const mayHaveHa = state.membershipPlan !== null || [...state.facts.values()].some(({ ha }) => ha !== 'none')
  const quorumRiskLimit = pLimit(mayHaveHa ? 1 : maxBusySteps)
  const prepareState = async (step: MergedRolloutStep, current: RolloutState) => ({
    ...(await beforeStep(step)),
    confirmedParts: current.confirmedParts,
  })
  const prestager = createNextStepFileUploader(run)
  let failed: RolloutFailure | null = null
  let hasThrown = false
  // A step that fails while the run is stopping matters more than the stop.
  const recordFailure = (next: RolloutFailure) => {
    if (failed === null || (isMereStop(failed) && !isMereStop(next))) failed = next
  }
  const scheduleForCeph = createCephStepScheduler(run, state)
  const runStep = async (step: MergedRolloutStep, current: RolloutState, slot: WaveSlot): Promise<boolean> => {
    // A step that adds a group's last new members needs the whole group to be healthy. The step waits only for earlier
    // steps, so it cannot deadlock.
    if (step.completes.length > 0) await Promise.all(slot.earlierSteps)
    return scheduleForCeph(step, (ceph) => startStep(step, current, slot, ceph))
  }
  const startStep = async (
    step: MergedRolloutStep,
    current: RolloutState,
    { onActivated, onSoakStart }: WaveSlot,
    ceph?: CephStepGuard,
  ): Promise<boolean> => {
    if (failed !== null || hasThrown) return false
    const report = (event: DeployEvent) => {
      if (event.kind === 'phase' && event.phase === 'activated') onActivated()
      run.report(event)
    }
    const execute = () =>
      wrapStep(step, current, (inner) =>
        runStepWithRetry({ ...run, report, onSoakStart, ...(ceph !== undefined && { ceph }) }, inner, prestager, () =>
          prepareState(step, current),
        ),
      )
    const { result, runFailure } = await (isQuorumAtRisk(step) ? quorumRiskLimit(execute) : execute()).catch(
      (error: unknown) => {
        hasThrown = true
        throw error
      },
    )
    for (const id of step.ids) run.progress.stepResults.set(id, result)
    if (result.kind === 'confirmed') warnOfFailedActions(run, result.failures)
    if (result.ha?.kind === 'disarmed' || result.kind !== 'confirmed')
      recordFailure(stepResultToRolloutFailure(step, result))
    if (runFailure !== undefined) recordFailure({ step: step.id, runFailure })
    return result.kind === 'confirmed'
  }
  const confirmedParts = new Set<string>()
  const runWithinLimit = (step: MergedRolloutStep, current: RolloutState, slot: WaveSlot): Promise<boolean> =>
    limit(async (startNext) => {
      const onSoakStart = () => {
        // Until the change is confirmed somewhere, it must not reach more hosts.
        if (step.parts.every((part) => confirmedParts.has(part))) startNext()
        slot.onSoakStart()
      }
      const isConfirmed = await runStep(step, current, { ...slot, onSoakStart })
      if (isConfirmed) for (const part of step.parts) confirmedParts.add(part)
      return isConfirmed
    })
  const runSequence = async (waves: StepSequence): Promise<void> => {
    let current = state
    for (const [index, wave] of waves.entries()) {
      const before = current
      const steps = mergeSameHostStepsInWave(wave)
      const prestageNextWave = () => {
        if (failed === null && findStopReason(run) === null)
          prestager.prestage(
            steps.reduce(markRolloutStepConfirmed, before),
            steps,
            mergeSameHostStepsInWave(waves[index + 1] ?? []),
          )
      }
      const isBatchSafe = failed !== null || (await areBatchGroupsHealthy(run, before, steps))
      const oneAtATime = pLimit(1)
      await mapConcurrently(createWaveSlots(steps, prestageNextWave), async ({ step, slot }) => {
        const start = () => runWithinLimit(step, before, slot).finally(slot.onActivated)
        const isConfirmed = await (step.batchGroups === undefined || isBatchSafe ? start() : oneAtATime(start))
        if (isConfirmed) current = markRolloutStepConfirmed(current, step)
      })
    }
  }
  // If one sequence throws, the others still finish before the deployment lease
  // is released.
  try {
    await mapConcurrently(state.sequences, runSequence)
  } finally {
    await prestager.discardUnused()
  }
  return failed === null ? null : addConcurrentStepFailures(failed, state, run.progress)
}

function isMereStop({ runFailure, rollbackBlocker }: RolloutFailure): boolean {
  return isStop(runFailure.failure) && rollbackBlocker === undefined
}

/** Synchronizes a step with the other steps of its wave. */
interface WaveSlot {
  /** One promise for each earlier step, resolved when that step is activated or has ended. */
  readonly earlierSteps: readonly Promise<void>[]
  /** Called when this step is activated or has ended. */
  onActivated(): void
  /** Called when everything that this step changed is healthy. */
  onSoakStart(): void
}

/** `onAllHealthy` is called once every step of the wave has become healthy. */
function createWaveSlots(
  wave: readonly MergedRolloutStep[],
  onAllHealthy: () => void,
): readonly { readonly step: MergedRolloutStep; readonly slot: WaveSlot }[] {
  const before: Promise<void>[] = []
  const healthy = new Set<MergedRolloutStep>()
  return wave.map((step) => {
    let resolveActivated = () => {}
    const onSoakStart = () => {
      if (healthy.has(step)) return
      healthy.add(step)
      if (healthy.size === wave.length) onAllHealthy()
    }
    const slot = { earlierSteps: [...before], onActivated: () => resolveActivated(), onSoakStart }
    before.push(new Promise((resolve) => (resolveActivated = resolve)))
    return { step, slot }
  })
}

async function runStepWithRetry(
  run: Pick<
    LockedDeploymentRun,
    'keepLease' | 'stopAt' | 'interruption' | 'clock' | 'report' | 'session' | 'onSoakStart' | 'ceph' | 'timer'
  >,
  step: MergedRolloutStep,
  prestager: NextStepFileUploader,
  prepareState: () => Promise<RolloutState>,
): Promise<RolloutStepResult> {
  try {
    return await retryOnConcurrentWrite(run, async (previousAttempts) => {
      await run.keepLease()
      // Discards files that were uploaded in advance for later steps, because the retry may need the same hosts.
      if (previousAttempts > 0) await prestager.discardUnused()
      const state = await prepareState()
      // Checked last, because creating a guest for the step may have taken minutes.
      refuseIfStopped(run, `step ${step.id}`)
      const job = await prepareRolloutStep(run.session, state, step, previousAttempts)
      return executeRolloutStep(run, await prestager.claim(job))
    })
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return {
      kind: 'not-started',
      code: error.failure.code,
      why: error.failure.what,
      faults: [],
      exit: error.exit,
      next: error.failure.next,
    }
  }
}
