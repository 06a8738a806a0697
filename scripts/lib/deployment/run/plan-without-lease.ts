/**
 * Plans a run without taking the lease. That is enough for a dry run, and for a run that finds everything up to date.
 */
import { planDeployment } from './plan-deployment.ts'
import type { HostFacts } from '../state/facts.ts'
import { resolveGeneratedKeys } from '../step/files/generated-keys.ts'
import { findUnrecordedGuests } from '../proxmox-guests/record-existing-guests.ts'
import { findHostsNeedingPackages } from './install-packages.ts'
import { findStaleManifests, isManifestCurrent } from './record-manifests.ts'
import { describeUnfinishedWork } from './after-failure/finish-killed-run.ts'
import { findRepositoryChanges } from './apt-repositories.ts'
import type { DeploymentRun } from './run.ts'
import type { RolloutState } from '../step/rollout-state.ts'
import { refuseIfCheckFails } from './preflight.ts'

/**
 * Returns null if something must be written or another run may be active, because the hosts' facts are then reliable
 * only under the lease. Throws a FailureError if the run must not continue.
 */
export async function tryPlanWithoutLease(
  run: DeploymentRun,
  facts: ReadonlyMap<string, HostFacts>,
): Promise<RolloutState | null> {
  const all = [...facts.values()]
  const needsPreparation =
    all.some(({ unmade }) => unmade === true) ||
    findUnrecordedGuests(facts, run.target).size > 0 ||
    findRepositoryChanges(facts, run).length > 0 ||
    findHostsNeedingPackages(facts, run).length > 0
  if (run.apply && (!isNoOtherRunActive(all) || needsPreparation)) return null
  await refuseIfCheckFails('membership', { run, facts })
  const runWithKeys = await resolveGeneratedKeys({ ...run, apply: false }, facts)
  if (run.apply && !all.every((fact) => isManifestCurrent(fact, runWithKeys.target.hosts[fact.host]))) return null
  const state = await planDeployment(runWithKeys, facts)
  const isUpToDate = state.rollout.waves.length === 0 && findStaleManifests(state, facts).length === 0
  return run.apply && !isUpToDate ? null : state
}

/**
 * Whether no other run was active during the inspection. A run raises the fencing number on all hosts before it writes,
 * so one that started and ended in between leaves different numbers.
 */
function isNoOtherRunActive(facts: readonly HostFacts[]): boolean {
  const fences = new Set(facts.filter(({ unmade }) => unmade !== true).map(({ fence }) => fence))
  return fences.size <= 1 && facts.every(({ lease }) => lease === null) && describeUnfinishedWork(facts).length === 0
}
