/**
 * Plans a run without taking the lease. That is enough for a dry run, and for a run that finds everything up to date.
 */
import { planDeployment } from './plan-deployment.ts'
import type { HostFacts } from '../state/facts.ts'
import { loadOrGenerateHostKeyPairs } from '../step/files/generated-keys.ts'
import { findGuestsWithoutCreationRecord } from '../proxmox-guests/record-existing-guests.ts'
import { planQuorumDeviceSetup } from '../proxmox-cluster/quorum-device/plan-setup.ts'
import { findHostsNeedingPackages } from './install-packages.ts'
import { findStaleHostManifests, isHostManifestUpToDate } from './record-manifests.ts'
import { describeKilledRunLeftovers } from './after-failure/finish-killed-run.ts'
import { findAptRepositoryChanges } from './apt-repositories.ts'
import { needsBootUnitRepairs } from './repair-boot-units.ts'
import type { DeploymentRun } from './run.ts'
import type { RolloutState } from '../step/rollout-state.ts'
import { refuseIfPreflightCheckFails } from './preflight.ts'

/**
 * Returns null if something must be written or another run may be active, because the hosts' facts are then reliable
 * only under the lease. Throws a FailureError if the run must not continue.
 */
export async function tryPlanWithoutDeployLease(
  run: DeploymentRun,
  facts: ReadonlyMap<string, HostFacts>,
): Promise<RolloutState | null> {
  const all = [...facts.values()]
  const needsPreparation =
    all.some(({ unmade }) => unmade === true) ||
    findGuestsWithoutCreationRecord(facts, run.target).size > 0 ||
    planQuorumDeviceSetup(facts, run) !== null ||
    findAptRepositoryChanges(facts, run).length > 0 ||
    needsBootUnitRepairs(run, facts) ||
    findHostsNeedingPackages(facts, run).length > 0
  if (run.apply && (!isNoOtherRunActive(all) || needsPreparation)) return null
  await refuseIfPreflightCheckFails('membership', { run, facts })
  const runWithKeys = await loadOrGenerateHostKeyPairs({ ...run, apply: false }, facts)
  if (run.apply && !all.every((fact) => isHostManifestUpToDate(fact, runWithKeys.target.hosts[fact.host]))) return null
  const state = await planDeployment(runWithKeys, facts)
  const isUpToDate = state.rollout.waves.length === 0 && findStaleHostManifests(state, facts).length === 0
  return run.apply && !isUpToDate ? null : state
}

/**
 * Whether no other run was active during the inspection. A run raises the fencing number on all hosts before it writes.
 * So if another run started and ended during the inspection, the hosts report different numbers.
 */
function isNoOtherRunActive(facts: readonly HostFacts[]): boolean {
  const fences = new Set(facts.filter(({ unmade }) => unmade !== true).map(({ fence }) => fence))
  return (
    fences.size <= 1 && facts.every(({ lease }) => lease === null) && describeKilledRunLeftovers(facts).length === 0
  )
}
