/** Carries out a run that holds the lease: its operations, and the rollout between them. */
import { parseApplicationPartId } from '../../../renderers/shared/model/application.ts'
import { findBundlePart } from '../hosts/state/bundle-lookup.ts'
import { asFailure } from '../failure.ts'
import type { MergedStep } from '../rollout/steps/merge-steps.ts'
import { selectStartable, type OperationTiming } from '../hosts/operations/operation.ts'
import type { Breakage, RunFailure } from '../engine/outcome.ts'
import { rollBackConfirmedSteps } from '../engine/after-failure/roll-back-earlier-steps.ts'
import { exitInfoForPendingManualSteps, type RolloutFailure } from '../engine/exit-code.ts'
import type { DeployContext, DeployOperation } from '../engine/operation-kind.ts'
import { addStoppedDependantsToFailure, createDependantsWrapper } from '../engine/storage-dependants.ts'
import type { LockedRun } from '../engine/run.ts'
import { isStop } from '../hosts/stop.ts'
import { executeRollout } from '../engine/waves.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import { failAfterLastStep, failWithoutRollback, hasStoppedWorking } from './breakage/verdict.ts'
import type { BreakageWatch } from './breakage/watch.ts'
import { planAndCheckRun, planResumption, type RunPlan } from './plan-run.ts'
import { refuseStepClosingUsedPorts } from './refusals/blocked-traffic.ts'
import { refuseStepWithMissingPaths } from './refusals/node-resources.ts'
import { warnAboutChangedProbes } from './changed-probes.ts'
import { operationKinds } from './operation-kinds/index.ts'
import { warnAboutMissingAccounts } from './operation-kinds/ssh-keys.ts'

/** Finishes or rolls back what earlier runs left behind. Returns the hosts' facts after that. */
export async function resumeEarlierRuns(run: LockedRun, kinds = operationKinds): Promise<LabFacts> {
  const operations = await planResumption({ run, facts: run.facts }, kinds)
  if (operations.length === 0) return run.facts
  run.progress.operations.setPlan(operations)
  await run.progress.operations.run(operations, { run })
  return await run.inspectHosts()
}

/**
 * Plans and checks the whole run, and then runs the operations that the rollout's plan depends on. Returns the plan
 * that follows from their results. `beforeChanges` receives each earlier plan before any part of it runs.
 */
export async function prepareRollout(
  run: LockedRun,
  facts: LabFacts,
  beforeChanges: (plan: RunPlan) => Promise<void>,
): Promise<RunPlan> {
  const runner = run.progress.operations
  const { state, operations } = await planAndCheckRun(run, facts)

  const pending = selectOperations(operations, 'before-rollout').filter((operation) => !runner.hasStarted(operation))
  const preparation = pending.slice(0, pending.findLastIndex(({ needsFreshFacts }) => needsFreshFacts === true) + 1)
  if (preparation.length === 0) return { state, operations }
  await beforeChanges({ state, operations })
  run.progress.rollout = null
  await runner.run(preparation, { run, state })
  const isSuperseded = preparation.some(({ supersedesReview }) => supersedesReview === true)
  const reviewed = isSuperseded || run.progress.heldApplications.size > 0 ? null : run.reviewed
  return await prepareRollout({ ...run, reviewed }, await run.inspectHosts(), beforeChanges)
}

export interface RunEnding {
  /** Null on success. */
  readonly runFailure: RunFailure | null
  readonly hasRolloutFailed: boolean
}

/** Throws the FailureError of an operation that fails before or after the rollout. */
export async function executePlan(
  run: LockedRun,
  { state: planned, operations }: RunPlan,
  watch: BreakageWatch,
): Promise<RunEnding> {
  const runner = run.progress.operations
  await watch.recordBaseline({ state: planned, operations })
  const context = await runner.run(selectOperations(operations, 'before-rollout'), { run, state: planned })
  const wrapStep = createDependantsWrapper(context)
  const failure = new AbortController()
  const isConfirmed = (id: number) => run.progress.stepResults.get(id)?.kind === 'confirmed'
  const beforeStep = async (step: MergedStep) => {
    await refuseStepClosingUsedPorts(run, planned, step)
    const needed = selectOperations(operations, 'before-step').filter(
      (operation) =>
        step.ids.some((id) => operation.steps?.includes(id)) ||
        (operation.blocksAllSteps === true && runner.hasStarted(operation)),
    )
    // The step's own operations go first into their queues.
    const preparing = runner.run(needed, context)
    for (const operation of selectStartable(operations, isConfirmed))
      runner.startAhead(operation, context, failure.signal)
    const prepared = await preparing
    await refuseStepWithMissingPaths(run, planned, step)
    return prepared.state
  }
  const rollBack = async (failed: RolloutFailure): Promise<RunEnding> => {
    const rollbackBlocker = failed.rollbackBlocker ?? runner.rollbackBlocker()
    const cause = { ...failed, ...(rollbackBlocker !== null && { rollbackBlocker }) }
    const runFailure = await rollBackConfirmedSteps(run, context.state, cause, wrapStep)
    // After a stop nothing is undone, so new guests keep running.
    const isNeeded = ({ isRoutine }: DeployOperation) => isRoutine === true || !isStop(runFailure.failure)
    for (const kind of operationKinds.toReversed())
      await runner.run((kind.planCleanup?.(context) ?? []).filter(isNeeded), context).catch(toRunFailure)
    return { runFailure: await addStoppedDependantsToFailure(context, runFailure), hasRolloutFailed: true }
  }

  const isolation = await loadIsolation(context, watch)
  let failed: RolloutFailure | null | undefined
  try {
    failed = await executeRollout(run, context.state, beforeStep, wrapStep, isolation)
  } finally {
    // A guest that is being created is finished, but after a failure no further one is begun.
    if (failed !== null) failure.abort()
    await runner.settle()
  }
  if (failed !== null) return await rollBack(failed)

  const state = isolation?.omitHeldParts(planned) ?? planned
  await watch.recordBaseline({ state, operations })

  const last = selectOperations(operations, 'after-rollout')
  const completing = last.filter(({ isFinal }) => isFinal !== true)
  const completed = await runner.run(completing, { run, state })
  const broken = await watch.compare(run)
  if (hasStoppedWorking(broken)) {
    const runFailure = failAfterLastStep(broken)
    run.report({ kind: 'waiting', detail: `after the last step, ${runFailure.failure.what}` })
    return await rollBack({ step: null, runFailure, broken })
  }

  const final = last.filter(({ isFinal }) => isFinal === true)
  return { runFailure: await runFinalOperations(final, completed, broken), hasRolloutFailed: false }
}

/** A run that changes no application does not load that code. */
async function loadIsolation(context: DeployContext, watch: BreakageWatch) {
  const steps = context.state.rollout.waves.flat()
  if (steps.every(({ part }) => parseApplicationPartId(part) === null)) return undefined
  const { isolateApplications } = await import('./apps/left-out/steps.ts')
  return isolateApplications(context, watch)
}

/** An application that has not reached its new host may still run on a guest that is to be destroyed. */
function mayBeMoving({ run, state }: DeployContext): boolean {
  const held = run.progress.heldApplications.values()
  return held.some(({ host, part }) => findBundlePart(state.before[host], part) === undefined)
}

/** If something new is `broken`, the commit is recorded, but no guest is destroyed. */
async function runFinalOperations(
  operations: readonly DeployOperation[],
  context: DeployContext,
  broken: readonly Breakage[],
): Promise<RunFailure | null> {
  const { run, state } = context
  const runner = run.progress.operations
  const required = operations.filter(({ isOptional }) => isOptional !== true)
  const isHeld = ({ kind }: DeployOperation) => kind === 'destroy-guest' && (broken.length > 0 || mayBeMoving(context))
  const optional = operations.filter((operation) => operation.isOptional === true && !isHeld(operation))

  const final = await runner.run(required, context)
  const failure = await runner.run(optional, final).then(() => null, toRunFailure)
  warnAboutMissingAccounts(run, final.state.facts)
  await warnAboutChangedProbes(run, state)
  const unfinished = broken.length > 0 ? failWithoutRollback(broken) : null
  return exitInfoForPendingManualSteps(state.rollout) ?? failure ?? unfinished
}

function selectOperations(operations: readonly DeployOperation[], timing: OperationTiming): readonly DeployOperation[] {
  return operations.filter(({ when }) => when === timing)
}

export function toRunFailure(error: unknown): RunFailure {
  const { failure, exit } = asFailure(error)
  return { failure, exit }
}
