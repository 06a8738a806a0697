/**
 * Allows one deployment at a time, using a lease on a majority of the nodes and a fencing number on every host. The
 * lease is short, so that a killed run does not block others for long, and is renewed while a run is active.
 */
import pLimit from 'p-limit'
import { refused, FailureError, nothingChangedMessage, failed, asFailure, nullForFailure } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { Session } from '../session.ts'
import { maxConcurrentHosts } from '../state/survey.ts'
import {
  dropLeaseOnHost,
  tryRaiseFence,
  renewLeaseOnHost,
  takeLeaseOnHost,
  type LeaseDenial,
  type LeaseHolder,
  type FenceDenial,
} from '../client/lease.ts'
import { HostRefusedCallError } from '../call-errors.ts'
import type { Clock } from '../../clock.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { majorityCount } from './majority.ts'

export type LeaseAttempt =
  | { readonly kind: 'held'; readonly hosts: readonly string[]; readonly fence: number }
  /** A killed run's rollback timer can still fire on this host. */
  | { readonly kind: 'wait'; readonly host: string; readonly seconds: number }

/**
 * Takes the lease on the nodes. The first reachable node decides between competing deployers, so that they cannot each
 * take half. The other nodes are then contacted concurrently. The returned `fence` is one above the highest number that
 * any node has seen. Throws a FailureError with exit 5 if another run holds the lease, or exit 4 if too few nodes
 * respond. A node in `full` that cannot store the lease counts as unreachable.
 */
export async function takeLeaseOnMajority(
  session: Session,
  nodes: readonly string[],
  holder: LeaseHolder,
  full: readonly string[] = [],
): Promise<LeaseAttempt> {
  const sorted = nodes.toSorted()
  const needed = majorityCount(sorted.length)
  const lockedNodes: string[] = []
  const unreachable: string[] = []
  const refusals: { readonly node: string; readonly denial: LeaseDenial }[] = []
  let fence = 0
  const take = async (node: string): Promise<void> => {
    if (refusals.length > 0) return
    const response = await takeLeaseOnHost(session, node, holder).catch((error: unknown) => {
      unreachable.push(`${node}: ${asFailure(error).failure.what}`)
      return null
    })
    if (response === null) return
    if (response.kind === 'refused' && full.includes(node) && isStateUnwritable(response.refusal))
      return void unreachable.push(`${node}: its disk is full`)
    if (response.kind !== 'granted') return void refusals.push({ node, denial: response })
    lockedNodes.push(node)
    fence = Math.max(fence, response.fence)
  }
  let triedCount = 0
  while (lockedNodes.length === 0 && refusals.length === 0 && triedCount < sorted.length)
    await take(sorted[triedCount++]!)
  const limit = pLimit(maxConcurrentHosts)
  await mapConcurrently(sorted.slice(triedCount), (node) => limit(take, node))
  const [firstRefusal] = refusals
  if (firstRefusal !== undefined) {
    const { node, denial } = firstRefusal
    await releaseLeaseOnNodes(session, lockedNodes, holder)
    if (denial.kind === 'timer-pending') return { kind: 'wait', host: node, seconds: denial.seconds }
    throw denialError(node, denial)
  }
  if (lockedNodes.length >= needed) return { kind: 'held', hosts: lockedNodes.toSorted(), fence: fence + 1 }
  await releaseLeaseOnNodes(session, lockedNodes, holder)
  throw refused('lease-no-majority', 'lock', {
    what: `the lock was acquired on only ${lockedNodes.length} of ${sorted.length} nodes, but ${needed} are needed (${unreachable.join('; ')})`,
    next: 'bring the nodes back online first, because without a majority two deployments could run at the same time',
  })
}

/**
 * Raises a host's fencing number, so that it rejects any further calls from earlier runs. Throws a FailureError (exit
 * 5) if another run holds the host's lease.
 */
export async function fenceOutOlderRuns(
  session: Session,
  host: string,
  fence: number,
  holder: LeaseHolder,
): Promise<void> {
  const denial = await tryRaiseFence(session, host, fence, holder.token)
  if (denial !== null) throw denialError(host, denial)
}

export function isStateUnwritable(error: unknown): boolean {
  return error instanceof HostRefusedCallError && error.reason === 'state'
}

function denialError(node: string, denial: FenceDenial): FailureError {
  return denial.kind === 'refused' ? denial.refusal : new LeaseHeldError(node, denial)
}

type HeldLease = Extract<LeaseDenial, { readonly kind: 'held' }>

export class LeaseHeldError extends FailureError {
  readonly node: string
  readonly lease: HeldLease

  constructor(node: string, lease: HeldLease) {
    const what = `${lease.owner} is deploying and holds the lock on ${node} (${lease.run}); the lock expires in ${lease.leftSeconds} s unless that run renews it`
    const next = 'wait for that run to finish, then run again'
    super({ code: 'lease-held', what, where: node, now: nothingChangedMessage, next }, 5)
    this.node = node
    this.lease = lease
  }
}

export interface LeaseRenewer {
  /**
   * Verifies before a step that this run still holds the lease. Throws a FailureError with exit 5 if another run holds
   * it, or exit 4 if too few nodes respond. `busySeconds` is how much longer than usual the work that follows may take.
   */
  keep(busySeconds?: number): Promise<void>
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
export function keepLeaseAlive(
  session: Session,
  clock: Clock,
  leaseHosts: readonly string[],
  nodeCount: number,
  holder: LeaseHolder,
): LeaseRenewer {
  const intervalMs = Math.max(minRenewalIntervalSeconds, holder.seconds / 3) * 1000
  const held = new Set(leaseHosts)
  const renewing = new Set(leaseHosts)
  let renewedAt = clock.now()
  let lastStepAt = clock.now()
  let ended = false
  let cancel = () => {}
  let inFlight: Promise<unknown> = Promise.resolve()
  let pendingRenewal: Promise<number> | null = null
  let renewalError: FailureError | null = null

  const needed = nodeCount === 0 ? 0 : majorityCount(nodeCount)
  const renew = () => {
    const { renewalCount, allSettled } = renewLeaseOnNodes(session, [...renewing], holder, needed)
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
    async keep(busySeconds = 0) {
      if (renewalError !== null) throw renewalError
      lastStepAt = Math.max(lastStepAt, clock.now() + busySeconds * 1000 * timeoutFactor(session))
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
      await releaseLeaseOnNodes(session, [...held], holder)
    },
  }
}

function leaseLostError(what: string, cause?: unknown): FailureError {
  const next = 'bring the nodes back online and run again'
  return failed('lease-lost', 'lock', { what, now: 'no further step was started', next, cause })
}

export interface PendingRenewal {
  /**
   * The number of nodes that renewed the lease. Resolves as soon as `needed` have, or when all requests have ended.
   * Rejects with exit 5 if another run holds the lease.
   */
  readonly renewalCount: Promise<number>
  /** Resolves when all requests have ended. */
  readonly allSettled: Promise<unknown>
}

/** Extends the lease. An unreachable node is not retried, and is not waited for if enough others respond. */
function renewLeaseOnNodes(
  session: Session,
  hosts: readonly string[],
  holder: LeaseHolder,
  needed: number,
): PendingRenewal {
  let answeredCount = 0
  const { promise: majorityReached, resolve: resolveMajority } = Promise.withResolvers<void>()
  const limit = pLimit(maxConcurrentHosts)
  const requests = hosts.map(async (host) => {
    try {
      await limit(renewLeaseOnHost, session, host, holder)
    } catch (error) {
      if (error instanceof HostRefusedCallError || !(error instanceof FailureError)) throw error
      return
    }
    answeredCount += 1
    if (answeredCount >= needed) resolveMajority()
  })
  return {
    renewalCount: Promise.race([majorityReached, Promise.all(requests)]).then(() => answeredCount),
    allSettled: Promise.allSettled(requests),
  }
}

/** Releases the lease. On a node where that fails, the lease simply expires. */
export async function releaseLeaseOnNodes(
  session: Session,
  hosts: readonly string[],
  holder: LeaseHolder,
): Promise<void> {
  const limit = pLimit(maxConcurrentHosts)
  await mapConcurrently(hosts, (host) => limit(dropLeaseOnHost, session, host, holder).catch(nullForFailure))
}
