/**
 * Runs a rollout's waves in order within each independent sequence of waves. No further step starts
 * after the first failure, or once the run has to stop. Only a failed repair waits for the others; see repairs.ts.
 * An application fails alone; see `StepIsolation`.
 */
import pLimit from 'p-limit'
import { mergeSameHostStepsInWave, type MergedStep } from '../rollout/steps/merge-steps.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import type { Step } from '../rollout/rollout.ts'
import type { StepSequence } from '../rollout/ordering/step-sequences.ts'
import type { CephStepGuard } from '../proxmox/ceph/step-guard.ts'
import type { DeployEvent } from '../hosts/event.ts'
import { findStopReason, isStop, refuseIfStopped } from '../hosts/stop.ts'
import { describeUnhealthyGroup, probeGroupHealth } from '../hosts/groups/group-health.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { asFailure, FailureError, type Failure } from '../failure.ts'
import { retryOnConcurrentWrite } from './step/files/concurrent-writes.ts'
import { createNextStepFileUploader, type NextStepFileUploader } from './stage-ahead.ts'
import { createRepairTracker } from './repairs.ts'
import { createCephStepScheduler } from './ceph-gate.ts'
import { sshEndpointsRequiredAfterStep } from './step/access/deployer-logins.ts'
import { isQuorumAtRisk } from './step/deadline.ts'
import { prepareRolloutStep } from './step/job.ts'
import { buildGroupSpecs } from './step/group-specs.ts'
import { reportWarningsOnce, type LockedRun } from './run.ts'
import { executeStepWithData } from './update-step.ts'
import { markRolloutStepConfirmed, type RolloutState } from './step/rollout-state.ts'
import { toNotStarted, type FailedStepResult, type StepResult, type HostActionFailure } from './step/step-result.ts'
import type { StepWrapper } from './storage-dependants.ts'
import { stepResultToRolloutFailure, addConcurrentStepFailures, type RolloutFailure } from './exit-code.ts'
import type { StepContext, StepFailureCause } from './step/context.ts'

/** The number of steps that upload, activate or wait for their daemons. */
const maxBusySteps = 16
/** This limit includes the steps that are only being watched, which takes one call every few seconds. */
const maxRunningSteps = 64

/** Lets some steps fail without stopping the others. */
export interface StepIsolation {
  /** Asked when the step's wave begins. */
  isLeftOut(step: Step): boolean
  /** Says why, if the step has been left out since. */
  findHold(step: MergedStep): { readonly failure: Failure } | undefined
  /** Nothing leaves the step out from now on. */
  markAsStarted(step: MergedStep): void
  beforeRollback(step: MergedStep, cause: StepFailureCause, isReachable: boolean): Promise<void>
  /** Whether the run goes on without the step. */
  isFailureContained(step: MergedStep, result: FailedStepResult): Promise<boolean>
}

/**
 * Returns null on success. Records each step's result in the run's progress. `beforeStep` provides what the step needs,
 * and returns the state that follows from that. If it throws a FailureError, the step does not start. `wrapStep`
 * runs around each step.
 */
export async function executeRollout(
  run: LockedRun,
  state: RolloutState,
  beforeStep: (step: MergedStep) => Promise<RolloutState> = () => Promise.resolve(state),
  wrapStep: StepWrapper = async (step, _state, execute) => ({ result: await execute(step) }),
  isolation?: StepIsolation,
): Promise<RolloutFailure | null> {
  const limit = createStepLimit()
  // If the cluster uses HA, steps that put the quorum at risk run one at a time. HA may have to be disarmed for each
  // such step, and is re-armed before the next one.
  const mayHaveHa = state.membershipPlan !== null || [...state.facts.values()].some(({ ha }) => ha !== 'none')
  const quorumRiskLimit = pLimit(mayHaveHa ? 1 : maxBusySteps)
  const prepareState = async (step: MergedStep, current: RolloutState) => {
    const prepared = await beforeStep(step)
    // An operation may have held the step.
    refuseHeldStep(isolation, step)
    isolation?.markAsStarted(step)
    return { ...prepared, confirmedParts: current.confirmedParts }
  }
  const prestager = createNextStepFileUploader(run.session)
  const repairs = createRepairTracker(run, state)
  const attemptsByStep = new Map<number, number>()
  // With an annotation instead of the cast, TypeScript would miss that recordFailure assigns it.
  let failed = null as RolloutFailure | null
  let hasThrown = false
  // A step that fails while the run is stopping matters more than the stop.
  const recordFailure = (next: RolloutFailure) => {
    if (failed === null || (isMereStop(failed) && !isMereStop(next))) failed = next
  }
  const goOnWithout = async (steps: readonly Pick<Step, 'repairs'>[]) => {
    for (const step of steps) repairs.forget(step)
    await prestager.discardUnused()
  }
  const scheduleForCeph = createCephStepScheduler(run, state)
  const runStep = async (step: MergedStep, current: RolloutState, slot: WaveSlot): Promise<boolean> => {
    // A step that adds a group's last new members needs the whole group to be healthy. The step waits only for earlier
    // steps, so it cannot deadlock.
    if (step.completes.length > 0) await Promise.all(slot.earlierSteps)
    return scheduleForCeph(step, (ceph) => startStep(step, current, slot, ceph))
  }
  const startStep = async (
    step: MergedStep,
    current: RolloutState,
    { onActivated, onSoakStart, allowStagingAhead }: WaveSlot,
    ceph?: CephStepGuard,
  ): Promise<boolean> => {
    if (failed !== null || hasThrown) return false
    const report = (event: DeployEvent) => {
      if (event.kind === 'phase' && event.phase === 'activated') {
        onActivated()
        // An interruption may also cut the way to the next hosts.
        if (step.interrupts.length === 0) allowStagingAhead()
      }
      run.report(event)
    }
    const beforeRollback = async (cause: StepFailureCause, isReachable: boolean) =>
      await isolation?.beforeRollback(step, cause, isReachable)
    const context = { ...run, report, onSoakStart, beforeRollback, ...(ceph !== undefined && { ceph }) }
    const execute = () =>
      wrapStep(repairs.prepare(step), current, (inner) =>
        runStepWithRetry(context, inner, { prestager, attemptsByStep }, () => prepareState(step, current)),
      )
    const running = isQuorumAtRisk(step) ? quorumRiskLimit(execute) : execute()
    const { result, runFailure } = await running.catch((error: unknown) => {
      hasThrown = true
      throw error
    })
    for (const id of step.ids) run.progress.stepResults.set(id, result)
    if (result.kind === 'confirmed') warnOfFailedActions(run, result.failures)
    else if (result.ha?.kind !== 'disarmed' && (await isolation?.isFailureContained(step, result))) {
      await goOnWithout([step])
      return false
    }
    const isPostponed = repairs.recordResult(step, result) === 'postponed'
    if (result.ha?.kind === 'disarmed' || (result.kind !== 'confirmed' && !isPostponed))
      recordFailure(stepResultToRolloutFailure(step, result))
    if (runFailure !== undefined) recordFailure({ step: step.id, runFailure })
    return result.kind === 'confirmed'
  }
  const confirmedParts = new Set<string>()
  const runWithinLimit = (step: MergedStep, current: RolloutState, slot: WaveSlot): Promise<boolean> =>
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
  /** Returns the postponed steps that are confirmed now. `next` are the steps that wait, or null at the end. */
  const finishRepairs = async (next: readonly MergedStep[] | null): Promise<readonly MergedStep[]> => {
    const retried: MergedStep[] = []
    for (const step of repairs.takeRetries(next))
      if (await runWithinLimit(step, repairs.currentState(), soleSlot)) retried.push(step)

    const failure = failed === null && !hasThrown ? await repairs.judge(next) : null
    if (failure !== null) recordFailure(failure)
    return retried
  }
  const runSequence = async (waves: StepSequence): Promise<void> => {
    let current = state
    for (const [index, wave] of waves.entries()) {
      const wanted = wave.filter((step) => isolation?.isLeftOut(step) !== true)
      if (wanted.length < wave.length) await goOnWithout(wave.filter((step) => !wanted.includes(step)))
      const steps = mergeSameHostStepsInWave(wanted)
      current = (await finishRepairs(steps)).reduce(markRolloutStepConfirmed, current)
      const before = current
      const prestageNextWave = () => {
        if (failed !== null || findStopReason(run) !== null) return
        const next = mergeSameHostStepsInWave(waves[index + 1] ?? [])
        prestager.prestage(steps.reduce(markRolloutStepConfirmed, before), steps, next)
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
  // If one sequence throws, the others still finish before the deployment lease is released.
  try {
    await mapConcurrently(state.sequences, runSequence)
    await finishRepairs(null)
  } finally {
    await prestager.discardUnused()
  }
  return failed === null ? null : addConcurrentStepFailures(failed, state, run.progress)
}

function refuseHeldStep(isolation: StepIsolation | undefined, step: MergedStep): void {
  const hold = isolation?.findHold(step)
  if (hold !== undefined) throw new FailureError(hold.failure, 3)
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
  /** Called if the next wave's files need not wait until this step is healthy. */
  allowStagingAhead(): void
}

const soleSlot: WaveSlot = { earlierSteps: [], onActivated() {}, onSoakStart() {}, allowStagingAhead() {} }

/** `stageAhead` is called once every step of the wave is healthy or has allowed it. */
function createWaveSlots(
  wave: readonly MergedStep[],
  stageAhead: () => void,
): readonly { readonly step: MergedStep; readonly slot: WaveSlot }[] {
  const before: Promise<void>[] = []
  const waiting = new Set(wave)
  return wave.map((step) => {
    const { promise: activated, resolve: onActivated } = Promise.withResolvers<void>()
    const allowStagingAhead = () => {
      if (waiting.delete(step) && waiting.size === 0) stageAhead()
    }
    const slot = { earlierSteps: [...before], onActivated, onSoakStart: allowStagingAhead, allowStagingAhead }
    before.push(activated)
    return { step, slot }
  })
}

interface StepStaging {
  readonly prestager: NextStepFileUploader
  /** Each attempt of a step stores its files under another name. */
  readonly attemptsByStep: Map<number, number>
}

async function runStepWithRetry(
  run: LockedRun,
  step: MergedStep,
  { prestager, attemptsByStep }: StepStaging,
  prepareState: () => Promise<RolloutState>,
): Promise<StepResult> {
  try {
    return await retryOnConcurrentWrite(run, async () => {
      const previousAttempts = attemptsByStep.get(step.id) ?? 0
      attemptsByStep.set(step.id, previousAttempts + 1)
      await run.keepLease()
      // Discards files that were uploaded in advance for later steps, because the retry may need the same hosts.
      if (previousAttempts > 0) await prestager.discardUnused()
      const state = await prepareState()
      // Checked last, because creating a guest for the step may have taken minutes.
      refuseIfStopped(run, `step ${step.id}`)
      // The logins run while the files are staged. The step reports their failure after the validation.
      const sshEndpoints = sshEndpointsRequiredAfterStep(run.session, step)
      sshEndpoints.catch(() => {})
      const job = await prepareRolloutStep(run.session, state, step, previousAttempts)
      return executeStepWithData(run, { ...(await prestager.claim(job)), sshEndpoints })
    })
  } catch (error) {
    return toNotStarted(asFailure(error))
  }
}

/** Starts steps in the order of the calls. A step calls `onSoakStart` once it is only being watched, and the next one starts. */
export function createStepLimit(): <T>(runStep: (onSoakStart: () => void) => Promise<T>) => Promise<T> {
  const [running, busy] = [pLimit(maxRunningSteps), pLimit(maxBusySteps)]
  return (runStep) =>
    running(async () => {
      const release = await new Promise<() => void>((start) => void busy(() => new Promise<void>((end) => start(end))))
      return runStep(release).finally(release)
    })
}

/**
 * A batch is planned for healthy groups. Its steps do not all check that themselves, because some interrupt nothing.
 * Returns whether the wave's steps with `batchGroups` may run together. Otherwise they can still run one at a time.
 */
async function areBatchGroupsHealthy(
  { session, report }: StepContext,
  state: RolloutState,
  wave: readonly MergedStep[],
): Promise<boolean> {
  const groups = unique(wave.flatMap(({ batchGroups = [] }) => batchGroups))
  if (groups.length === 0) return true
  const problems = await mapConcurrently(buildGroupSpecs({ ...state, downMembers: [] }, groups), async (spec) =>
    describeUnhealthyGroup(spec, await probeGroupHealth(spec, session, state.lost), state.lost),
  )
  const problem = problems.find((found) => found !== null)
  if (problem === undefined) return true
  const detail = `the guests of this batch are changed one at a time, because a group is unhealthy: ${problem}`
  report({ kind: 'warning', detail })
  return false
}

/** Reports the optional actions that failed in a confirmed step. */
function warnOfFailedActions(run: LockedRun, failures: readonly HostActionFailure[] = []): void {
  const warnings = failures.map(({ host, problem, usedToWork }) =>
    usedToWork
      ? `${host} has its previous files again, but this failed with them: ${problem}`
      : `${host} ran an action of a custom item for the last time, and it failed: ${problem}; check there whether it left something to clean up`,
  )
  reportWarningsOnce(run, warnings)
}
