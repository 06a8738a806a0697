/** Waits for a killed run's lease, and for what that run has set in motion, because the next may start seconds later. */
import pLimit from 'p-limit'
import { refused, nothingChangedMessage, nullForFailure } from '../../failure.ts'
import type { Clock } from '../../clock.ts'
import type { LeaseHolder } from '../client/lease.ts'
import { pollUntil } from '../poll-until.ts'
import { findStopReason, refuseIfStopped, type StopConditions } from '../stop.ts'
import type { HostFacts, LabFacts } from '../state/facts.ts'
import type { Hosts } from '../hosts.ts'
import { inspectHost } from '../state/inspect.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { maxConcurrentHosts } from '../state/survey.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { LeaseHeldError, releaseLeaseOnNodes, takeLeaseOnMajority, type LeaseAttempt } from './lease.ts'

type WaitingRun = Hosts & StopConditions

/** Enough for a guest to reboot, and for a host to roll back a step that has locked quorate out. */
export const maxUnreachableSeconds = 180
const maxTaskSeconds = 1800
const inspectionPauseMs = 5000
const pollMs = 3000
/** Hosts count in whole seconds. */
const toleranceMs = 2000

/**
 * Like `takeLeaseOnMajority`, but throws exit 5 only once the holder has proved to be alive. Nothing on a host says
 * whether it is, but a live holder renews its lease, or releases it, long before it expires.
 */
export async function takeLeaseOnceExpired(
  run: WaitingRun,
  nodes: readonly string[],
  holder: LeaseHolder,
  full: readonly string[] = [],
): Promise<LeaseAttempt> {
  const { session, clock, report } = run
  const isRenewed = createRenewalDetector(clock)
  let last: { readonly held: LeaseHeldError; readonly earliestExpiry: number } | undefined
  const attempt = async (): Promise<LeaseAttempt | null> => {
    const askedAt = clock.now()
    try {
      return await takeLeaseOnMajority(session, nodes, holder, full)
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
  })) as LeaseAttempt
  if (last === undefined || clock.now() >= last.earliestExpiry) return result
  // The other run has just changed the hosts, so this run may no longer be wanted.
  if (result.kind === 'held') await releaseLeaseOnNodes(session, result.hosts, holder)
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

export async function waitForRollbackTimer(run: WaitingRun, host: string, seconds: number): Promise<void> {
  const awaited = `the rollback timer that a killed run left on ${host}`
  run.report({ kind: 'waiting', detail: `waiting up to ${seconds} s for ${awaited}` })
  await pollUntil(run.clock, {
    awaited,
    poll: () => Promise.resolve(findStopReason(run)),
    isDone: (reason) => reason !== null,
    deadline: run.clock.now() + (seconds + 3) * 1000,
    pauseMs: 1000,
  })
}

/**
 * Waits until the rollbacks that the timers have started are over, and `hosts` answer again, because a rollback can
 * reboot a guest. Reports no failure, because the inspection that follows does.
 */
export async function waitForRollbacksOfKilledRun(
  run: WaitingRun,
  known: LabFacts,
  hosts: readonly string[],
): Promise<void> {
  const { session, clock } = run
  if (![...known.values()].some(hasRunInProgress)) return
  const limit = pLimit(maxConcurrentHosts)
  const isSettled = async (host: string) => {
    session.reconnect(host)
    const facts = await inspectHost(host, session).catch(nullForFailure)
    return facts !== null && !isRollingBack(facts)
  }
  await pollUntil(clock, {
    awaited: 'the hosts to finish the rollback of a killed run',
    poll: () => mapConcurrently(hosts, (host) => limit(isSettled, host)),
    isDone: (settled) => settled.every(Boolean) || findStopReason(run) !== null,
    deadline: clock.now() + maxUnreachableSeconds * 1000 * timeoutFactor(session),
    pauseMs: inspectionPauseMs,
  })
}

export function hasRunInProgress(facts: HostFacts): boolean {
  return facts.lease !== null || facts.generations.some(({ state }) => state === 'armed') || isRollingBack(facts)
}

function isRollingBack({ generations }: HostFacts): boolean {
  return generations.some(({ state, rollbackFailure }) => state === 'reverting' && rollbackFailure === undefined)
}

/**
 * An update, migration or backup that a killed run has started may restart a daemon at any moment. Returns whether
 * there was one. Throws a FailureError (exit 5) if it does not end in time.
 */
export async function waitForTasksOfKilledRun(
  run: WaitingRun,
  facts: LabFacts,
  keepLease: () => Promise<void>,
): Promise<boolean> {
  const { session, clock } = run
  const hosts = [...facts.values()].filter(({ isBusy }) => isBusy).map(({ host }) => host)
  if (hosts.length === 0) return false
  const task = 'an update, migration or backup from an earlier run'
  const busy = await pollUntil(clock, {
    awaited: `${task} to finish on ${hosts.join(', ')}`,
    poll: async () => (await mapConcurrently(hosts, (host) => inspectHost(host, session))).find(({ isBusy }) => isBusy),
    isDone: (found) => found === undefined,
    deadline: clock.now() + maxTaskSeconds * 1000 * timeoutFactor(session),
    pauseMs: inspectionPauseMs,
    async beforePause() {
      refuseIfStopped(run, hosts.join(', '), nothingChangedMessage)
      await keepLease()
    },
  })
  if (busy === undefined) return true
  const { host } = busy
  const what = `${task} is still running on ${host}`
  const next = `deploy again when it has finished; /var/lib/quorate/task/log on ${host} shows its progress`
  throw refused('host-busy', host, { what, next, exit: 5 })
}
