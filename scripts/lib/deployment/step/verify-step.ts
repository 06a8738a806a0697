/** Tests the hosts after a step has been activated. */
import type { FailureCode } from '../../failure-codes.ts'
import { describeFailedPeerLogins, type PeerLogin } from './access/peer-logins.ts'
import { secondsReservedForStepConfirm } from './deadline.ts'
import { diagnoseProbeFailures, type ProbeFailureDiagnosis } from '../groups/diagnosis.ts'
import { describeGroupUnhealthyAgain, waitUntilGroupsStayHealthy } from './soak.ts'
import { recordGroupHealth } from '../groups/record-health.ts'
import { describeUnreachableSshEndpoints, type RequiredSshEndpoints } from './verify-ssh-access.ts'
import type { RolloutStepContext } from './context.ts'
import type { PreparedRolloutStep } from './job.ts'

interface StepFault extends ProbeFailureDiagnosis {
  readonly code: FailureCode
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
  const { hostViews, verifyViews: groups } = job
  const written = new Set(job.stages.map(({ host }) => host))
  const reported = new Set<string>()
  const recorder = recordGroupHealth([...hostViews, ...groups], ({ away }) => {
    for (const host of away.keys()) {
      if (reported.has(host) || !written.has(host)) continue
      reported.add(host)
      const secondsLeft = Math.max(0, Math.ceil((until - context.clock.now()) / 1000))
      const detail = `${host} is unreachable; its rollback timer will roll the step back in ${secondsLeft} s unless the host responds before then`
      context.report({ kind: 'waiting', detail })
    }
  })
  const deadline = until - (soak + secondsReservedForStepConfirm) * 1000
  const request = { groups: recorder.views, lost: job.lost, until: deadline }
  const problem = await waitUntilGroupsStayHealthy(context, request)
  if (problem === null) return null
  const found = diagnoseProbeFailures(recorder.lastResults(hostViews), recorder.lastResults(groups), job.lost)
  const { code, why } = problem
  if (found === null) return { code, text: why, faults: [why] }
  return { ...found, code, text: code === 'group-relapsed' ? describeGroupUnhealthyAgain(found.text) : found.text }
}

/** Returns null if the deployer can log in at every required endpoint, and the other nodes can log in too. */
export async function detectLockout(
  context: RolloutStepContext,
  endpoints: RequiredSshEndpoints,
  until: number,
  peerLogins: readonly PeerLogin[] = [],
): Promise<StepFault | null> {
  const own = await describeUnreachableSshEndpoints(context, endpoints, until)
  const faults = own.length > 0 ? own : await describeFailedPeerLogins(context, peerLogins, until)
  return faults.length === 0 ? null : { code: 'ssh-lockout', text: faults.join('; '), faults }
}
