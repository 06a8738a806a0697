/** Waits for "pvecm create" or "pvecm add", which run as a background job. */
import type { Clock } from '../../clock.ts'
import type { Session } from '../../hosts/session.ts'
import type { PvecmCommandStatus } from '../../hosts/state/pve-facts.ts'
import { queryPvecmCreateOrJoin } from '../../hosts/client/proxmox-cluster.ts'
import { waitForHostJob } from '../../hosts/wait-for-job.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'

/** The last known state of the job and the end of its output. */
export interface PvecmCreateOrJoinResult {
  readonly status: PvecmCommandStatus
  readonly output: string
}

/**
 * Longer than a slow machine needs to generate its keys and certificates. pvecm itself waits for quorum indefinitely.
 */
const timeoutMs = 300_000

/** Returns the state `running` if the job has not ended after five minutes, times the timeout factor. */
export async function waitForPvecmCreateOrJoin(
  session: Session,
  clock: Clock,
  host: string,
  keepLease: () => Promise<void>,
): Promise<PvecmCreateOrJoinResult> {
  const context = { session, clock, keepLease }
  const { state, output } = await waitForHostJob(context, {
    host,
    activity: 'create or join the cluster',
    query: () => queryPvecmCreateOrJoin(session, host),
    isRunning: (status) => status.state === 'running',
    limitMs: timeoutMs * timeoutFactor(session),
    ifUnreachable: {
      now: `the job may still be running on ${host} (quorate-cluster.service); the cluster may have no quorum until it finishes`,
      next: `check that ${host} is reachable, then run quorate deploy again, which completes the job or rolls it back`,
    },
  })
  return { status: state, output: output.trim() }
}
