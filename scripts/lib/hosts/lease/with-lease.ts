/** The only way to change hosts: take the lease, lock out older runs, and decide on facts that were read after that. */
import pLimit from 'p-limit'
import type { LabRendering } from '../../bundle/rendering.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { nothingChangedMessage, failed, reasonOf, type FailureError } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { LeaseHolder } from '../client/lease.ts'
import { createHostCommandRunner, waitForHostTask, type HostCommandRunner } from '../command-runner.ts'
import type { Hosts } from '../hosts.ts'
import type { LabFacts } from '../state/facts.ts'
import { inspectHost } from '../state/inspect.ts'
import { describeKilledRunLeftovers } from '../state/unfinished-steps.ts'
import { maxConcurrentHosts } from '../state/survey.ts'
import { refuseIfStopped, type StopConditions } from '../stop.ts'
import { keepLeaseAlive, fenceOutOlderRuns, isStateUnwritable, type LeaseRenewer } from './lease.ts'
import {
  takeLeaseOnceExpired,
  waitForRollbacksOfKilledRun,
  waitForRollbackTimer,
  waitForTasksOfKilledRun,
} from './wait-for-lease.ts'

export interface LeaseRequest extends Omit<LeaseHolder, 'seconds'>, StopConditions {
  readonly target: LabRendering
  /** The default is 60. After a killed run, the next one waits for this long. */
  readonly leaseSeconds?: number
}

export interface LeaseOptions<Found> {
  /** The facts from before the lease. They only show what earlier runs have left behind. */
  readonly known: LabFacts
  /** Reads what the work decides on. Another run may have changed the hosts since `known` was read. */
  inspect(): Promise<Found>
  /**
   * What to do if a killed run's rollback timer can still fire. Only a run that finishes the killed one can wait. It then
   * also waits for that run's rollbacks and tasks.
   */
  readonly ifTimerPending: 'wait' | ((host: string, seconds: number) => FailureError)
  /**
   * The hosts to fence before the inspection. With "on-first-use" these are the nodes, and a guest is fenced before its
   * first command, because it may be down now.
   */
  readonly fence: readonly string[] | 'on-first-use'
  /** Hosts that may have no space for the lease or the fencing number. Without that number, a host rejects every write. */
  readonly full?: readonly string[]
  /** Waits and queries continue without a majority, as while one of two nodes reboots. `commands.run` still needs one. */
  readonly toleratesNoMajority?: boolean
}

export interface LeasedHosts extends Hosts, Pick<LeaseRenewer, 'leaveNode'> {
  /** The nodes that have granted the lease. */
  readonly leasedNodes: readonly string[]
  /**
   * Renews the lease if that is due. Throws a FailureError (exit 5) if another run holds it. `busySeconds` announces a
   * single call that may take that long, before the timeout factor.
   */
  keepLease(busySeconds?: number): Promise<void>
  /** Makes a further host reject older runs, such as a guest that this run has created. */
  raiseFence(host: string): Promise<void>
}

/** Releases the lease when `work` has ended. Throws a FailureError (exit 5) if another run holds it. */
export async function withLease<Found extends { readonly facts: LabFacts }, T>(
  run: Hosts & LeaseRequest,
  options: LeaseOptions<Found>,
  work: (hosts: LeasedHosts, found: Found) => Promise<T>,
): Promise<T> {
  const { session, clock, report, target, leaseSeconds = 60 } = run
  const { known, ifTimerPending, full = [] } = options
  const holder = { owner: run.owner, run: run.run, token: run.token, seconds: leaseSeconds * timeoutFactor(session) }
  const nodes = Object.keys(target.hosts).filter((host) => target.hosts[host]?.kind === 'node')
  const listed = options.fence === 'on-first-use' ? [] : options.fence
  const lease = await takeLease(run, nodes.length > 0 ? nodes : listed, holder, options)
  const leasedNodes = lease.hosts
  // A restored guest may bring a higher number from an earlier cluster.
  const fence = Math.max(lease.fence, ...[...known.values()].map((fact) => fact.fence + 1))
  session.setFence(fence)
  const { keep, release, leaveNode } = keepLeaseAlive(session, clock, leasedNodes, nodes.length, holder)
  const keepLease =
    options.toleratesNoMajority === true
      ? async (busySeconds?: number) => {
          await keep(busySeconds).catch(reasonOf)
        }
      : keep
  const raiseFence = (host: string) => fenceOutOlderRuns(session, host, fence, holder)
  const commands = createHostCommandRunner(session, clock, keepLease)
  let hosts: LeasedHosts = { session, commands, clock, report, keepLease, raiseFence, leaveNode, leasedNodes }
  try {
    const existing = listed.filter((host) => known.get(host)?.isUncreated !== true)
    if (ifTimerPending === 'wait') await waitForRollbacksOfKilledRun(run, known, existing)
    const limit = pLimit(maxConcurrentHosts)
    await mapConcurrently(existing, (host) =>
      limit(() => (full.includes(host) ? raiseFenceIfPossible(hosts, host) : raiseFence(host))),
    )
    if (options.fence === 'on-first-use') hosts = await fenceOnFirstUse(hosts, keep)
    report({ kind: 'lease', hosts: leasedNodes, fence, seconds: holder.seconds })
    const found = await options.inspect()
    const hasWaited = ifTimerPending === 'wait' && (await waitForTasksOfKilledRun(run, found.facts, keep))
    return await work(hosts, hasWaited ? await options.inspect() : found)
  } finally {
    await release()
  }
}

/** For a host whose disk was full. Any failure other than that of the write is thrown. */
export async function raiseFenceIfPossible({ raiseFence }: LeasedHosts, host: string): Promise<void> {
  try {
    await raiseFence(host)
  } catch (error) {
    if (!isStateUnwritable(error)) throw error
  }
}

async function takeLease(
  run: Hosts & StopConditions,
  nodes: readonly string[],
  holder: LeaseHolder,
  { ifTimerPending, full }: LeaseOptions<unknown>,
): Promise<{ readonly hosts: readonly string[]; readonly fence: number }> {
  for (;;) {
    if (ifTimerPending === 'wait') refuseIfStopped(run, 'lock', nothingChangedMessage)
    const result = await takeLeaseOnceExpired(run, nodes, holder, full)
    if (result.kind === 'held') return result
    if (ifTimerPending !== 'wait') throw ifTimerPending(result.host, result.seconds)
    await waitForRollbackTimer(run, result.host, result.seconds)
  }
}

/**
 * Fences the nodes now, and any other host before its first command, and waits for a task that a killed run has started
 * there. Such a run has no steps to renew the lease, so every command and every pause does.
 */
async function fenceOnFirstUse(hosts: LeasedHosts, requireMajority: () => Promise<void>): Promise<LeasedHosts> {
  const { session, clock, keepLease } = hosts
  const fenced = new Set<string>()
  const fence = async (host: string) => {
    if (fenced.has(host)) return
    await hosts.raiseFence(host)
    await waitForHostTask(hosts, host, 'none')
    if (describeKilledRunLeftovers([await inspectHost(host, session)]).length > 0) throw unfinishedDeploymentError(host)
    fenced.add(host)
  }
  const commands: HostCommandRunner = {
    ...hosts.commands,
    async query(host, argv) {
      await fence(host)
      await keepLease()
      return await hosts.commands.query(host, argv)
    },
    async run(host, argv, whileRunning) {
      await fence(host)
      await requireMajority()
      return await hosts.commands.run(host, argv, whileRunning)
    },
  }
  for (const node of hosts.leasedNodes) await fence(node)
  return { ...hosts, commands, clock: { ...clock, sleep: (ms) => keepLease().then(() => clock.sleep(ms)) } }
}

export function unfinishedDeploymentError(host: string): FailureError {
  const what = `a deployment is unfinished on ${host}`
  const next = 'run "quorate deploy --apply" to finish it or roll it back, then run again'
  return failed('step-pending', host, { what, now: 'nothing was changed on this host', next })
}
