/** Tests the hosts after a step has been activated. */
import type { FailureCode } from '../../failure-codes.ts'
import { diagnoseProbeFailures, recordGroupHealth, type ProbeFailureDiagnosis } from '../../hosts/groups/diagnosis.ts'
import { describeFailedPeerLogins, type PeerLogin } from './access/peer-logins.ts'
import { secondsReservedForStepConfirm } from './deadline.ts'
import { describeGroupUnhealthyAgain, waitUntilGroupsStayHealthy } from './soak.ts'
import { describeUnreachableSshEndpoints, type RequiredSshEndpoints } from './verify-ssh-access.ts'
import type { RolloutStepContext } from './context.ts'
import type { PreparedRolloutStep } from './job.ts'

interface StepFault extends ProbeFailureDiagnosis {
  readonly code: FailureCode
  /** More time would not have helped. */
  readonly isFinal?: boolean
}

/**
 * Returns null if everything became healthy in time and stayed healthy for the soak. `until` is when the rollback
 * timers fire.
 */
export async function verifyHealth(
  context: RolloutStepContext,
  job: PreparedRolloutStep,
  until: number,
  soak: number,
): Promise<StepFault | null> {
  const { hostHealthChecks, verifyHealthChecks: groups } = job
  const written = new Set(job.stages.map(({ host }) => host))
  const reported = new Set<string>()
  const recorder = recordGroupHealth([...hostHealthChecks, ...groups], ({ unreachable }) => {
    for (const host of unreachable.keys()) {
      if (reported.has(host) || !written.has(host)) continue
      reported.add(host)
      const secondsLeft = Math.max(0, Math.ceil((until - context.clock.now()) / 1000))
      const detail = `${host} is unreachable; its rollback timer will roll the step back in ${secondsLeft} s unless the host responds before then`
      context.report({ kind: 'waiting', detail })
    }
  })
  const deadline = until - (soak + secondsReservedForStepConfirm) * 1000
  const request = { groups: recorder.specs, lost: job.lost, until: deadline }
  const problem = await waitUntilGroupsStayHealthy(context, request)
  if (problem === null) return null
  const found = diagnoseProbeFailures(recorder.lastResults(hostHealthChecks), recorder.lastResults(groups), job.lost)
  const { code, why, isFinal = false } = problem
  if (found === null) return { code, isFinal, text: why, faults: [why] }
  return {
    ...found,
    code,
    isFinal,
    text: code === 'group-relapsed' ? describeGroupUnhealthyAgain(found.text) : found.text,
  }
}

/** Returns null if the deployer can log in at every required endpoint, and the other nodes can log in too. */
export async function detectLockout(
  context: RolloutStepContext,
  endpoints: RequiredSshEndpoints,
  until: number,
  peerLogins: readonly PeerLogin[] = [],
): Promise<StepFault | null> {
  const accessProblem = await describeUnreachableSshEndpoints(context, endpoints, until)
  const faults = accessProblem.length > 0 ? accessProblem : await describeFailedPeerLogins(context, peerLogins, until)
  return faults.length === 0 ? null : { code: 'ssh-lockout', text: faults.join('; '), faults }
}
