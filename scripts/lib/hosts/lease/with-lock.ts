/** Runs other work on the hosts under the deployment lock, so that it never overlaps with a deployment. */
import type { LabRendering } from '../../bundle/rendering.ts'
import { failed, FailureError } from '../../failure.ts'
import type { Clock } from '../../clock.ts'
import { createHostCommandRunner, waitForHostTask, type HostCommandRunner } from '../command-runner.ts'
import { inspectHost } from '../state/inspect.ts'
import { keepDeployLeaseAlive } from './keep-lease.ts'
import { fenceOutOlderDeployRuns } from './lease.ts'
import { takeDeployLeaseOnceExpired, type WaitingRun } from './wait-for-lease.ts'
import type { DeployLeaseHolder } from '../client/lease.ts'
import { describeKilledRunLeftovers } from '../state/killed-run-leftovers.ts'

export interface DeploymentLockContext {
  readonly commands: HostCommandRunner
  /** Sleeping on this clock renews the lock. */
  readonly clock: Clock
}

/**
 * Locks each host before its first command, and waits for any task that a killed run started there. Throws a
 * FailureError (exit 5) if another run holds the lock.
 */
export async function withDeploymentLock<T>(
  run: WaitingRun & { readonly target: LabRendering; readonly holder: DeployLeaseHolder },
  work: (context: DeploymentLockContext) => Promise<T>,
): Promise<T> {
  const { session, clock, target, holder } = run
  const nodes = Object.keys(target.hosts).filter((host) => target.hosts[host]?.kind === 'node')
  const lease = await takeDeployLeaseOnceExpired(run, nodes, holder)
  if (lease.kind === 'wait') throw unfinishedDeploymentError(lease.host)
  session.setFence(lease.fence)
  const { keep, release } = keepDeployLeaseAlive(session, clock, lease.hosts, nodes.length, holder)
  // Tolerates a missing majority, because there is none while one of two nodes reboots.
  const tryRenewLease = () =>
    keep().catch((error: unknown) => {
      if (!(error instanceof FailureError) || error.exit === 5) throw error
    })
  const rawCommands = createHostCommandRunner(session, clock, tryRenewLease)
  const lockedHosts = new Set<string>()
  const lockHost = async (host: string) => {
    if (lockedHosts.has(host)) return
    await fenceOutOlderDeployRuns(session, host, lease.fence, holder)
    await waitForHostTask({ session, clock, keepLease: tryRenewLease }, host, 'none')
    if (describeKilledRunLeftovers([await inspectHost(host, session)]).length > 0) throw unfinishedDeploymentError(host)
    lockedHosts.add(host)
  }
  const commands: HostCommandRunner = {
    ...rawCommands,
    query: (host, args) =>
      lockHost(host)
        .then(tryRenewLease)
        .then(() => rawCommands.query(host, args)),
    run: (host, args, whileRunning) =>
      lockHost(host)
        .then(keep)
        .then(() => rawCommands.run(host, args, whileRunning)),
  }
  try {
    for (const node of lease.hosts) await lockHost(node)
    return await work({ commands, clock: { ...clock, sleep: (ms) => tryRenewLease().then(() => clock.sleep(ms)) } })
  } finally {
    await release()
  }
}

function unfinishedDeploymentError(host: string): FailureError {
  const what = `a deployment is unfinished on ${host}`
  const next = 'run "quorate deploy --apply" to finish it or roll it back, then run again'
  return failed('step-pending', host, { what, now: 'nothing was changed on this host', next })
}
