/**
 * Retries the rollback of a guest whose services need its old address. That rollback can finish only after the guest's
 * NIC has been rolled back too.
 */
import { mergeSameHostStepsInWave } from '../../rollout/steps/merge-steps.ts'
import type { Step } from '../../rollout/rollout.ts'
import type { RolloutState } from '../step/rollout-state.ts'
import { rollBackStepOnHost } from '../step/roll-back-step.ts'
import { stepResultToRolloutFailure, addConcurrentStepFailures, type RolloutFailure } from '../exit-code.ts'
import type { DeploymentRun } from '../run.ts'
import type { HostRollbackOutcome } from '../step/step-result.ts'

/** Whether the host's rollback is stuck, and the host is a guest that lost an address in one of the `confirmed` steps. */
export function isRollbackBlockedByGuestIpChange(
  confirmed: readonly Step[],
  host: string,
  { stuckGeneration }: HostRollbackOutcome,
): boolean {
  const changes = confirmed.flatMap(({ readdresses = [] }) => readdresses)
  return stuckGeneration !== undefined && changes.some(({ guest, loses }) => guest === host && loses.length > 0)
}

/**
 * Retries the guest rollbacks that were stuck waiting for an old address, and records the results in the run's
 * progress. Returns the updated failure.
 */
export async function retryStuckGuestRollbacks(
  run: Pick<DeploymentRun, 'progress' | 'clock' | 'report' | 'session' | 'onSoakStart' | 'ceph' | 'timer'>,
  state: RolloutState,
  confirmed: readonly Step[],
  failed: RolloutFailure,
): Promise<RolloutFailure> {
  const { stepResults } = run.progress
  let hasRetried = false
  const steps = state.rollout.waves.flatMap(mergeSameHostStepsInWave)
  for (const { id, ids } of steps) {
    const result = stepResults.get(id)
    if (result?.kind !== 'undone') continue
    const hosts = { ...result.hosts }
    for (const [host, reverted] of Object.entries(hosts)) {
      if (!isRollbackBlockedByGuestIpChange(confirmed, host, reverted)) continue
      hosts[host] = await rollBackStepOnHost(run, { host, generation: reverted.stuckGeneration ?? '' }, run.clock.now())
      hasRetried = true
    }
    for (const stepId of ids) stepResults.set(stepId, { ...result, hosts })
  }
  const step = steps.find(({ id }) => id === failed.step)
  const result = stepResults.get(step?.id ?? 0)
  if (!hasRetried || step === undefined || result === undefined) return failed
  return addConcurrentStepFailures(stepResultToRolloutFailure(step, result), state, run.progress)
}
