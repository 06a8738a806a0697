/** Renews the lease while a run is active. The lease is short, so that a killed run does not block others for long. */
import { failed, FailureError } from '../../failure.ts'
import type { Clock } from '../../clock.ts'
import { releaseDeployLeaseOnNodes, renewDeployLeaseOnNodes } from './lease.ts'
import { majorityCount } from './majority.ts'
import type { DeployLeaseHolder } from '../client/lease.ts'
import type { Session } from '../session.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'

export interface DeployLeaseRenewer {
  /**
   * Verifies before a step that this run still holds the lease. Throws a FailureError with exit 5 if another run holds
   * it, or exit 4 if too few nodes respond.
   */
  keep(): Promise<void>
  /** Runs `removeState`, and sends the node no lease call from then on, because that would recreate its state folder. */
  leaveNode(node: string, removeState: () => Promise<void>): Promise<void>
  /** Stops renewing and releases the lease. */
  release(): Promise<void>
}

/** A run that starts no new step for this long is considered stuck, and its lease is no longer renewed. */
const maxStepSeconds = 900
/** Renewing more often would only add traffic. */
const minRenewalIntervalSeconds = 5

/** `leaseHosts` are the nodes that granted the lease. A majority of `nodeCount` must renew it before each step. */
export function keepDeployLeaseAlive(
  session: Session,
  clock: Clock,
  leaseHosts: readonly string[],
  nodeCount: number,
  holder: DeployLeaseHolder,
): DeployLeaseRenewer {
  const intervalMs = Math.max(minRenewalIntervalSeconds, holder.seconds / 3) * 1000
  const [held, renewing] = [new Set(leaseHosts), new Set(leaseHosts)]
  let renewedAt = clock.now()
  let lastStepAt = clock.now()
  let ended = false
  let cancel = () => {}
  let inFlight: Promise<unknown> = Promise.resolve()
  let pendingRenewal: Promise<number> | null = null
  let renewalError: FailureError | null = null

  const needed = nodeCount === 0 ? 0 : majorityCount(nodeCount)
  const renew = () => {
    const { renewalCount, allSettled } = renewDeployLeaseOnNodes(session, [...renewing], holder, needed)
    inFlight = Promise.all([inFlight, allSettled])
    return renewalCount
  }
  const renewInBackground = async () => {
    try {
      if ((await renew()) >= needed) renewedAt = clock.now()
    } catch (error) {
      // Nothing awaits a background renewal, so the error is stored and thrown before the next step.
      renewalError = error instanceof FailureError ? error : leaseLostError(String(error), error)
    }
    scheduleRenewal()
  }
  const scheduleRenewal = () => {
    if (ended || renewalError !== null || clock.now() > lastStepAt + maxStepSeconds * 1000 * timeoutFactor(session))
      return
    cancel = clock.after(intervalMs, () => void renewInBackground())
  }
  scheduleRenewal()

  return {
    async keep() {
      if (renewalError !== null) throw renewalError
      lastStepAt = clock.now()
      if (clock.now() < renewedAt + intervalMs) return
      // Steps that start together share one renewal.
      const renewedCount = await (pendingRenewal ??= renew().finally(() => (pendingRenewal = null)))
      if (renewedCount < needed)
        throw leaseLostError(`the lock could be renewed on only ${renewedCount} of ${nodeCount} nodes`)
      renewedAt = clock.now()
    },
    async leaveNode(node, removeState) {
      renewing.delete(node)
      await inFlight
      await removeState()
      held.delete(node)
    },
    async release() {
      ended = true
      cancel()
      // Waits for pending renewals, because one that arrives after the release would take the lease again.
      await inFlight
      await releaseDeployLeaseOnNodes(session, [...held], holder)
    },
  }
}

function leaseLostError(what: string, cause?: unknown): FailureError {
  const next = 'bring the nodes back online and run again'
  return failed('lease-lost', 'lock', { what, now: 'no further step was started', next, cause })
}
