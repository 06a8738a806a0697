/** Allows one deployment at a time, using a lease on a majority of the nodes and a fencing number on every host. */
import pLimit from 'p-limit'
import { refused, FailureError, nothingChangedMessage } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { Session } from '../session.ts'
import { maxConcurrentHosts } from '../state/survey.ts'
import {
  dropDeployLeaseOnHost,
  tryRaiseFencingTokenOnHost,
  renewDeployLeaseOnHost,
  takeDeployLeaseOnHost,
  type DeployLeaseDenial,
  type DeployLeaseHolder,
} from '../client/lease.ts'
import { HostRefusedCallError } from '../host-refusal.ts'
import { majorityCount } from './majority.ts'

export type DeployLeaseAttemptResult =
  | { readonly kind: 'held'; readonly hosts: readonly string[]; readonly fence: number }
  /** A killed run's rollback timer can still fire on this host. */
  | { readonly kind: 'wait'; readonly host: string; readonly seconds: number }

/**
 * Takes the lease on the nodes. The first reachable node decides between competing deployers, so that they cannot each
 * take half. The other nodes are then contacted concurrently. The returned `fence` is one above the highest number that
 * any node has seen. Throws a FailureError with exit 5 if another run holds the lease, or exit 4 if too few nodes
 * respond.
 */
export async function takeDeployLeaseOnMajority(
  session: Session,
  nodes: readonly string[],
  holder: DeployLeaseHolder,
): Promise<DeployLeaseAttemptResult> {
  const sorted = nodes.toSorted()
  const needed = majorityCount(sorted.length)
  const lockedNodes: string[] = []
  const unreachable: string[] = []
  const refusals: { readonly node: string; readonly denial: DeployLeaseDenial }[] = []
  let fence = 0
  const take = async (node: string): Promise<void> => {
    if (refusals.length > 0) return
    const response = await takeDeployLeaseOnHost(session, node, holder).catch((error: unknown) => {
      if (!(error instanceof FailureError)) throw error
      unreachable.push(`${node}: ${error.failure.what}`)
      return null
    })
    if (response === null) return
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
    await releaseDeployLeaseOnNodes(session, lockedNodes, holder)
    if (denial.kind === 'timer-pending') return { kind: 'wait', host: node, seconds: denial.seconds }
    throw denialError(node, denial)
  }
  if (lockedNodes.length >= needed) return { kind: 'held', hosts: lockedNodes.toSorted(), fence: fence + 1 }
  await releaseDeployLeaseOnNodes(session, lockedNodes, holder)
  throw refused('lease-no-majority', 'lock', {
    what: `the lock was acquired on only ${lockedNodes.length} of ${sorted.length} nodes, but ${needed} are needed (${unreachable.join('; ')})`,
    next: 'bring the nodes back online first, because without a majority two deployments could run at the same time',
  })
}

/**
 * Raises a host's fencing number, so that it rejects any further calls from earlier runs. Throws a FailureError (exit
 * 5) if another run holds the host's lease.
 */
export async function fenceOutOlderDeployRuns(
  session: Session,
  host: string,
  fence: number,
  holder: DeployLeaseHolder,
): Promise<void> {
  const denial = await tryRaiseFencingTokenOnHost(session, host, { fence, token: holder.token })
  if (denial !== null) throw denialError(host, denial)
}

export interface PendingDeployLeaseRenewal {
  /**
   * The number of nodes that renewed the lease. Resolves as soon as `needed` have, or when all requests have ended.
   * Rejects with exit 5 if another run holds the lease.
   */
  readonly renewalCount: Promise<number>
  /** Resolves when all requests have ended. */
  readonly allSettled: Promise<unknown>
}

/** Extends the lease. An unreachable node is not retried, and is not waited for if enough others respond. */
export function renewDeployLeaseOnNodes(
  session: Session,
  hosts: readonly string[],
  holder: DeployLeaseHolder,
  needed: number,
): PendingDeployLeaseRenewal {
  let answeredCount = 0
  let resolveMajority = () => {}
  const majorityReached = new Promise<void>((resolve) => (resolveMajority = resolve))
  const limit = pLimit(maxConcurrentHosts)
  const requests = hosts.map(async (host) => {
    try {
      await limit(renewDeployLeaseOnHost, session, host, holder)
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
export async function releaseDeployLeaseOnNodes(
  session: Session,
  hosts: readonly string[],
  holder: DeployLeaseHolder,
): Promise<void> {
  const limit = pLimit(maxConcurrentHosts)
  await mapConcurrently(hosts, (host) =>
    limit(dropDeployLeaseOnHost, session, host, holder).catch((error: unknown) => {
      if (!(error instanceof FailureError)) throw error
    }),
  )
}

function denialError(
  node: string,
  denial: Exclude<DeployLeaseDenial, { readonly kind: 'timer-pending' }>,
): FailureError {
  return denial.kind === 'refused' ? denial.refusal : new LeaseHeldError(node, denial)
}

type HeldLease = Extract<DeployLeaseDenial, { readonly kind: 'held' }>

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
