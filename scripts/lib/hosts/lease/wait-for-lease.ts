/**
 * Waits for the lease of a killed run to expire. Nothing on a host says whether the holder is alive, but a live holder
 * renews its lease, or releases it, long before it expires.
 */
import { refused, nothingChangedMessage } from '../../failure.ts'
import type { Clock } from '../../clock.ts'
import type { DeployEventListener } from '../event.ts'
import type { DeployLeaseHolder } from '../client/lease.ts'
import { pollUntil } from '../poll-until.ts'
import type { Session } from '../session.ts'
import { refuseIfStopped, type StopConditions } from '../stop.ts'
import {
  LeaseHeldError,
  releaseDeployLeaseOnNodes,
  takeDeployLeaseOnMajority,
  type DeployLeaseAttemptResult,
} from './lease.ts'

export interface WaitingRun extends StopConditions {
  readonly session: Session
  readonly clock: Clock
  readonly report: DeployEventListener
}

const pollMs = 3000
/** Hosts count in whole seconds. */
const toleranceMs = 2000

/** Like `takeDeployLeaseOnMajority`, but throws exit 5 only once the holder has proved to be alive. */
export async function takeDeployLeaseOnceExpired(
  run: WaitingRun,
  nodes: readonly string[],
  holder: DeployLeaseHolder,
): Promise<DeployLeaseAttemptResult> {
  const { session, clock, report } = run
  const isRenewed = createRenewalDetector(clock)
  let last: { readonly held: LeaseHeldError; readonly earliestExpiry: number } | undefined
  const attempt = async (): Promise<DeployLeaseAttemptResult | null> => {
    const askedAt = clock.now()
    try {
      return await takeDeployLeaseOnMajority(session, nodes, holder)
    } catch (error) {
      if (!(error instanceof LeaseHeldError) || isRenewed(error.node, error.lease.leftSeconds, askedAt)) throw error
      const { owner, leftSeconds } = error.lease
      const detail = `${owner} holds the lock (${error.lease.run}); waiting up to ${leftSeconds} s to see whether that run is still alive`
      if (last === undefined) report({ kind: 'waiting', detail })
      last = { held: error, earliestExpiry: askedAt + leftSeconds * 1000 - toleranceMs }
      return null
    }
  }
  const result = (await pollUntil(clock, {
    awaited: 'the lock of an earlier run to expire',
    poll: attempt,
    isDone: (found) => found !== null,
    deadline: Infinity,
    pauseMs: pollMs,
    beforePause: () => refuseIfStopped(run, 'lock', nothingChangedMessage),
  })) as DeployLeaseAttemptResult
  if (last === undefined || clock.now() >= last.earliestExpiry) return result
  // The other run has just changed the hosts, so this run may no longer be wanted.
  if (result.kind === 'held') await releaseDeployLeaseOnNodes(session, result.hosts, holder)
  const { node, lease } = last.held
  const what = `${lease.owner} held the lock on ${node} when this run started (${lease.run}), and has just released it`
  throw refused('lease-held', node, { what, next: 'run again', exit: 5 })
}

/**
 * The returned function gets each sighting of a lease, with the time just before the host was asked. It says whether
 * the lease now ends later than at its first sighting on that host.
 */
export function createRenewalDetector(clock: Clock): (host: string, leftSeconds: number, askedAt: number) => boolean {
  const latestExpiries = new Map<string, number>()
  return (host, leftSeconds, askedAt) => {
    const latestExpiry = latestExpiries.get(host) ?? clock.now() + leftSeconds * 1000 + toleranceMs
    latestExpiries.set(host, latestExpiry)
    return askedAt + leftSeconds * 1000 > latestExpiry
  }
}
