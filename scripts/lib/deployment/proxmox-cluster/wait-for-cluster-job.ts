/**
 * Waits for "pvecm create" or "pvecm add". They run in their own systemd unit on the host, which outlives the SSH
 * connection and this run.
 */
import type { Clock } from '../clock.ts'
import type { Session } from '../host/session.ts'
import type { PvecmCommandStatus } from '../state/pve-facts.ts'
import { queryPvecmCreateOrJoin } from '../host/client/proxmox-cluster.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'

/** The last known state of the job and the end of its output. */
export interface PvecmCreateOrJoinResult {
  readonly move: PvecmCommandStatus
  readonly output: string
}

const pollIntervalMs = 2000
/**
 * Longer than a slow machine needs to generate its keys and certificates. pvecm itself waits for quorum indefinitely.
 */
const timeoutMs = 300_000

/**
 * Polls until the job has ended. Gives up after five minutes, times the timeout factor, and returns the state `running`. `onPoll` is called
 * between polls.
 */
export async function waitForPvecmCreateOrJoin(
  session: Session,
  clock: Clock,
  host: string,
  onPoll: () => Promise<void>,
): Promise<PvecmCreateOrJoinResult> {
  const deadline = clock.now() + timeoutMs * timeoutFactor(session)
  for (;;) {
    const { state, output } = await queryPvecmCreateOrJoin(session, host)
    const result = { move: state, output: output.trim() }
    if (result.move !== 'running' || clock.now() > deadline) return result
    await onPoll()
    await clock.sleep(pollIntervalMs)
  }
}
