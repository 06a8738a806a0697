/** Runs a rollout's waves in order within each strand. No further step starts after the first failure. */
import pLimit from 'p-limit'
import { FailureError } from '../../failure.ts'
import { type MergedStep, mergeWaveSteps } from '../../rollout/steps/merge-steps.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { retryOnConcurrentWrite } from '../step/files/concurrent-writes.ts'
import { createPrestager, type Prestager } from './stage-ahead.ts'
import type { StepStrand } from '../../rollout/ordering/strands.ts'
import { formClusterOnDemand } from './form-cluster-on-demand.ts'
import type { GuestCreator } from './new-guests.ts'
import { isQuorumAtRisk } from '../step/deadline.ts'
import { buildStepJob } from '../step/job.ts'
import type { DeployEvent } from '../event.ts'
import type { LockedRun } from './run.ts'
import { executeStep } from '../step/step.ts'
import { withStepConfirmed, type RolloutState } from '../step/rollout-state.ts'
import type { StepResult } from '../step/step-result.ts'
import { toRolloutFailure, addConcurrentFailures, type RolloutFailure } from './exit-code.ts'

/** The number of steps that run at the same time. */
const maxConcurrentSteps = 16

/** Returns null on success. Records each step's result in the run's progress. */
export async function executeRollout(
  run: LockedRun,
  state: RolloutState,
  guests: Pick<GuestCreator, 'prepareStep'> | null = null,
): Promise<RolloutFailure | null> {
  const limit = pLimit(maxConcurrentSteps)
  // With HA, steps that put the quorum at risk run one at a time, because HA may have to be disarmed for each and is
  // rearmed before the next.
  const mayHaveHa = state.formation !== null || [...state.facts.values()].some(({ ha }) => ha !== 'none')
  const quorumRiskLimit = pLimit(mayHaveHa ? 1 : maxConcurrentSteps)
  const clusterFormation = formClusterOnDemand(run, state)
  /** Creates the step's prerequisites: the guests it writes to, and the cluster that shares its files. */
  const prepareState = async (step: MergedStep, { done }: RolloutState): Promise<RolloutState> => {
    const formed = await clusterFormation.prepareStep(step)
    return { ...(guests === null ? formed : await guests.prepareStep(step, formed)), done }
  }
  const prestager = createPrestager(run)
  let failed: RolloutFailure | null = null
  let hasThrown = false
  const runStep = async (
    step: MergedStep,
    current: RolloutState,
    { before, begun, soaks }: WaveSlot,
  ): Promise<boolean> => {
    // A step that completes a group needs the whole group to be healthy. It waits only for earlier steps, so it cannot
    // deadlock.
    if (step.completes.length > 0) await Promise.all(before)
    if (failed !== null || hasThrown) return false
    const report = (event: DeployEvent) => {
      if (event.kind === 'phase' && event.phase === 'activated') begun()
      run.report(event)
    }
    const execute = () =>
      runStepWithRetry({ ...run, report, soaks }, step, prestager, () => prepareState(step, current))
    const result = await (isQuorumAtRisk(step) ? quorumRiskLimit(execute) : execute()).catch((error: unknown) => {
      hasThrown = true
      throw error
    })
    for (const id of step.ids) run.progress.stepResults.set(id, result)
    if (result.ha?.kind === 'disarmed' || result.kind !== 'confirmed') failed ??= toRolloutFailure(step, result)
    return result.kind === 'confirmed'
  }
  const runStrand = async (waves: StepStrand): Promise<void> => {
    let current = state
    for (const [index, wave] of waves.entries()) {
      const before = current
      const steps = mergeWaveSteps(wave)
      const prestageNextWave = () => {
        if (failed === null)
          prestager.prestage(steps.reduce(withStepConfirmed, before), steps, mergeWaveSteps(waves[index + 1] ?? []))
      }
      await mapConcurrently(createWaveSlots(steps, prestageNextWave), async ({ step, turn }) => {
        const isConfirmed = await limit(runStep, step, before, turn).finally(turn.begun)
        if (isConfirmed) current = withStepConfirmed(current, step)
      })
    }
  }
  // If one strand throws, the others still finish while the lease is held.
  try {
    await mapConcurrently(state.strands, runStrand)
  } finally {
    await prestager.discardUnused()
  }
  if (failed === null) return null
  const hold = clusterFormation.rollbackBlocker()
  return { ...(hold === null ? {} : { hold }), ...addConcurrentFailures(failed, state, run.progress) }
}

/** Synchronizes a step with the other steps of its wave. */
interface WaveSlot {
  /** One promise for each earlier step, resolved when that step is activated or has ended. */
  readonly before: readonly Promise<void>[]
  /** Called when this step is activated or has ended. */
  begun(): void
  /** Called when everything that this step changed is healthy. */
  soaks(): void
}

/** `onAllHealthy` is called once every step of the wave has become healthy. */
function createWaveSlots(
  wave: readonly MergedStep[],
  onAllHealthy: () => void,
): readonly { readonly step: MergedStep; readonly turn: WaveSlot }[] {
  const before: Promise<void>[] = []
  const healthy = new Set<MergedStep>()
  return wave.map((step) => {
    let begun = () => {}
    const soaks = () => {
      if (healthy.has(step)) return
      healthy.add(step)
      if (healthy.size === wave.length) onAllHealthy()
    }
    const turn = { before: [...before], begun: () => begun(), soaks }
    before.push(new Promise((resolve) => (begun = resolve)))
    return { step, turn }
  })
}

async function runStepWithRetry(
  run: LockedRun,
  step: MergedStep,
  prestager: Prestager,
  prepareState: () => Promise<RolloutState>,
): Promise<StepResult> {
  try {
    return await retryOnConcurrentWrite(run, async (previousAttempts) => {
      await run.keepLease()
      // Discards prestaged files, because the retry may need the hosts that hold them.
      if (previousAttempts > 0) await prestager.discardUnused()
      const job = await buildStepJob(run.session, await prepareState(), step, previousAttempts)
      return executeStep(run, await prestager.claim(job))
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
