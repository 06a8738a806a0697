/** Takes a step through the phases that change nothing: staged, validated and gated. */
import { FailureError, asFailure } from '../../failure.ts'
import { bindReloadChecksToProcesses } from '../../hosts/groups/host-health.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { preserveVmSshHostKeys } from './changed-guests.ts'
import { isConcurrentWriteError } from './files/concurrent-writes.ts'
import { findWorkingPeerLogins, type PeerLogin } from './access/peer-logins.ts'
import { computeDeadlineDisarmingHaIfNeeded, type HaDisarmWindow, type StepTimer } from './proxmox-ha/disarm.ts'
import {
  assertStepSafeToStart,
  LastHealthyMemberError,
  listChecksAfterGate,
  UnhealthyGroupError,
} from './quorum-gate.ts'
import { discardStagedFiles, stageStepFiles, validateStepFiles } from './files/stage-step.ts'
import type { RequiredSshEndpoints } from './access/deployer-logins.ts'
import type { BackendWatch } from './backend-watch.ts'
import type { StepContext } from './context.ts'
import type { StartedStepJob, StepJob } from './job.ts'
import { toNotStarted, type StepResult } from './step-result.ts'
import {
  describeGateHealth,
  formatFileCount,
  formatGroupNames,
  reportPhase,
  reportStepFailure,
} from './report-phase.ts'

export interface PreparedStep extends StepTimer {
  readonly endpoints: RequiredSshEndpoints
  readonly peerLogins: readonly PeerLogin[]
  /** The checks of the hosts and of the groups after the activation. */
  readonly hostChecks: StepJob['hostHealthChecks']
  readonly groupChecks: StepJob['verifyHealthChecks']
  readonly backends: BackendWatch | null
}

export async function prepareStep(
  context: StepContext,
  job: StartedStepJob,
  ha: HaDisarmWindow,
): Promise<PreparedStep> {
  const { session } = context
  if (job.validation === undefined) await stageStepFiles(session, job)
  reportPhase(context, job, 'staged', formatFileCount(job))
  const { atRealPaths, passed, warnings } = job.validation ?? (await validateStepFiles(session, job))
  for (const detail of warnings) context.report({ kind: 'warning', detail })
  if (passed.length > 0) {
    const onCopy = atRealPaths ? '' : ' (checked on a copy, because the host does not allow mounts)'
    reportPhase(context, job, 'validated', `${passed.join(', ')}${onCopy}`)
  }
  // Await the endpoints before the health gate, because an unreachable address takes long to time out and the gate's
  // results must be fresh.
  const endpoints = await job.sshEndpoints
  const peerLogins = await findWorkingPeerLogins(session, job.nodesWithPeers)
  await mapConcurrently(job.reconfiguredVms, (vm) => preserveVmSshHostKeys(context, vm))
  const backends = job.isRollback ? null : ((await context.watchStepBackends?.(job.step)) ?? null)
  // Ceph comes first, because its gate may wait for minutes.
  const cephSummary = (await context.ceph?.assertMayStart()) ?? []
  // Concurrently, so that the gate's call to each host also asks for its processes.
  const [downMembers, hostChecks] = await Promise.all([
    assertStepSafeToStart(context, job),
    Promise.all(job.hostHealthChecks.map((spec) => bindReloadChecksToProcesses(session, spec))),
  ])
  const groupSummary =
    job.gateHealthChecks.length === 0
      ? []
      : `${formatGroupNames(job.gateHealthChecks)} ${describeGateHealth(job, downMembers)}`
  reportPhase(context, job, 'gated', [groupSummary, cephSummary].flat().join('; ') || 'no group is affected')
  const time = await computeDeadlineDisarmingHaIfNeeded(context, job, ha, backends?.seconds ?? 0)
  // Checks the gate again, because disarming HA may have taken a minute.
  if (ha.isOpen()) await context.ceph?.assertMayStart()
  if (ha.isOpen()) await assertStepSafeToStart(context, job)
  ha.refuseLate()
  return { ...time, endpoints, peerLogins, backends, hostChecks, groupChecks: listChecksAfterGate(job, downMembers) }
}

export async function abortBeforeActivation(context: StepContext, job: StepJob, error: unknown): Promise<StepResult> {
  const why = error instanceof FailureError ? error.failure.what : `quorate failed: ${String(error)}`
  reportStepFailure(context, job, why)
  await discardStagedFiles(context.session, job.stages)
  const faults = error instanceof UnhealthyGroupError ? error.faults : []
  const result = { ...toNotStarted(asFailure(error)), faults, hadConcurrentWrite: isConcurrentWriteError(error) }
  return error instanceof LastHealthyMemberError ? { ...result, needsRepair: true } : result
}
