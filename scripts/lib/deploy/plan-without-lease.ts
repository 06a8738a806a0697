/**
 * Plans a run without taking the lease. That is enough for a dry run, for a refused run, and for a run that finds
 * everything up to date.
 */
import type { HostFacts, LabFacts } from '../hosts/state/facts.ts'
import { loadHostKeyPairs } from '../engine/step/files/generated-keys.ts'
import { applyHolds } from './holds.ts'
import type { OperationKind } from '../engine/operation-kind.ts'
import { planAndCheckRun, planResumption, type RunPlan } from './plan-run.ts'
import { isHostManifestUpToDate } from '../engine/record-manifests.ts'
import type { DeploymentRun } from '../engine/run.ts'

/**
 * Returns null if something must be written or another run may be active, because the hosts' facts are then reliable
 * only under the lease. Throws a FailureError if the run must not continue.
 */
export async function tryPlanWithoutDeployLease(
  run: DeploymentRun,
  facts: LabFacts,
  kinds: readonly OperationKind[],
): Promise<RunPlan | null> {
  const unfinished = await planResumption({ run, facts }, kinds)
  if (!run.apply || run.progress.checks.refusals.length > 0) return await planAndCheckRun(run, facts, kinds, unfinished)
  if (unfinished.length > 0 || !isNoOtherRunActive([...facts.values()]) || !(await areManifestsUpToDate(run, facts)))
    return null
  const plan = await planAndCheckRun(run, facts, kinds)
  if (plan.state.rollout.waves.length + plan.operations.length === 0) return plan
  run.progress.rollout = null
  return null
}

/** A cheap sign that there may be nothing to do. A refusal of the keys is left to the plan. */
async function areManifestsUpToDate(run: DeploymentRun, facts: LabFacts): Promise<boolean> {
  const withKeys = await run.progress.checks.attempt(() => applyHolds(loadHostKeyPairs(run, facts), facts))
  if (withKeys === undefined) return true
  return [...facts.values()].every((fact) => isHostManifestUpToDate(fact, withKeys.run.target.hosts[fact.host]))
}

/**
 * Whether no other run was active during the inspection. A run raises the fencing number on all hosts before it writes.
 * So if another run started and ended during the inspection, the hosts report different numbers.
 */
function isNoOtherRunActive(facts: readonly HostFacts[]): boolean {
  const fences = new Set(facts.filter(({ isUncreated }) => isUncreated !== true).map(({ fence }) => fence))
  return fences.size <= 1 && facts.every(({ lease }) => lease === null)
}
