/** Plans a whole run, its rollout and its operations, and runs every check. Changes nothing. */
import { loadHostKeyPairs } from '../engine/step/files/generated-keys.ts'
import type { RolloutState } from '../engine/step/rollout-state.ts'
import { applyHolds } from './holds.ts'
import type { DeployOperation, OperationKind, ResumeInput, ResumeOperation } from '../engine/operation-kind.ts'
import { planDeployment } from './plan-deployment.ts'
import { refuseIfPreflightCheckFails } from './preflight.ts'
import { findStaleHostManifests } from '../engine/record-manifests.ts'
import type { LabFacts } from '../hosts/state/facts.ts'

export interface RunPlan {
  readonly state: RolloutState
  readonly operations: readonly DeployOperation[]
}

export async function planResumption(
  input: ResumeInput,
  kinds: readonly OperationKind[],
): Promise<readonly ResumeOperation[]> {
  const operations: ResumeOperation[] = []
  for (const kind of kinds) operations.push(...((await kind.resume?.(input)) ?? []))
  return operations
}

/**
 * Collects all refusals in the run's progress, and throws the first. `unfinished` is the work of an earlier run that
 * is still to be done, which only a dry run can have.
 */
export async function planAndCheckRun(
  run: ResumeInput['run'],
  facts: LabFacts,
  kinds: readonly OperationKind[],
  unfinished: readonly ResumeOperation[] = [],
): Promise<RunPlan> {
  const { progress } = run
  const { checks } = progress
  for (const { mayResolve = [], subject } of unfinished)
    checks.postpone(mayResolve, `finishing the earlier run's work on ${subject}`)
  await refuseIfPreflightCheckFails('membership', { run, facts }, checks)
  const state =
    (await checks.attempt(async () => {
      const restricted = await applyHolds(loadHostKeyPairs(run, facts), facts)
      return await planDeployment(restricted.run, restricted.facts)
    })) ?? null
  progress.rollout = checks.refusals.length === 0 ? (state?.rollout ?? null) : null
  if (state === null) checks.addUnchecked('everything that depends on the steps, which could not be planned')
  if (state !== null) await refuseIfPreflightCheckFails('access', { run, state }, checks)
  const operations = await planOperations({ run, facts }, state, kinds)
  progress.operations.setPlan([...unfinished, ...operations])
  checks.finish()
  if (state === null) throw new Error('the rollout was neither planned nor refused')
  return { state, operations }
}

async function planOperations(
  input: ResumeInput,
  state: RolloutState | null,
  kinds: readonly OperationKind[],
): Promise<readonly DeployOperation[]> {
  const { checks } = input.run.progress
  const writes = state !== null && (await checks.attempt(() => writesFilesOrRecords(state))) === true
  const earlier: DeployOperation[] = []
  for (const kind of kinds) {
    const hasWork = writes || earlier.length > 0
    const planned = (await checks.attempt(() => kind.plan?.({ ...input, state, earlier, hasWork, checks }))) ?? []
    for (const operation of planned) await checks.attempt(() => operation.check?.())
    earlier.push(...planned)
  }
  return earlier
}

function writesFilesOrRecords(state: RolloutState): boolean {
  return state.rollout.waves.length > 0 || findStaleHostManifests(state, state.facts).length > 0
}
