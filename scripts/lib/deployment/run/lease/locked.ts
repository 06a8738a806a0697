/** Work on the hosts that is no deployment, and never meets one: it holds the same lock. */
import type { Rendering } from '../../../bundle/rendering.ts'
import { FailureError } from '../../../failure.ts'
import type { Clock } from '../../clock.ts'
import { commandsOver, followTask, type Commands } from '../../host/commands.ts'
import type { Session } from '../../host/session.ts'
import { inspect } from '../../state/inspect.ts'
import { pending } from '../after-failure/finish-killed-run.ts'
import { keepLease } from './keep-lease.ts'
import { raiseFence, takeLease } from './lease.ts'
import type { Holder } from '../../host/client/lease.ts'

/** What such work is done with. */
export interface Workplace {
  readonly commands: Commands
  /** Whoever sleeps by it keeps the lock. */
  readonly clock: Clock
}

/** A host becomes this run's own before its first command, once what a killed run began there is over. Throws exit 5 where another run has the lock. */
export async function withLock<T>(
  {
    session,
    clock,
    target,
    holder,
  }: { readonly session: Session; readonly clock: Clock; readonly target: Rendering; readonly holder: Holder },
  work: (place: Workplace) => Promise<T>,
): Promise<T> {
  const nodes = Object.keys(target.hosts).filter((host) => target.hosts[host]?.kind === 'node')
  const lease = await takeLease(session, nodes, holder)
  if (lease.kind === 'wait') throw halfDeployed(lease.host)
  session.setFence(lease.fence)
  const { keep, release } = keepLease(session, clock, lease.hosts, nodes.length, holder)
  // While one of two nodes restarts nobody has a majority.
  const waits = () =>
    keep().catch((error: unknown) => {
      if (!(error instanceof FailureError) || error.exit === 5) throw error
    })
  const plain = commandsOver(session, clock, waits)
  const taken = new Set<string>()
  const take = async (host: string) => {
    if (taken.has(host)) return
    await raiseFence(session, host, lease.fence, holder)
    await followTask(session, clock, waits, host, 'none')
    if (pending([await inspect(host, session)]).length > 0) throw halfDeployed(host)
    taken.add(host)
  }
  const commands: Commands = {
    ask: (host, words) =>
      take(host)
        .then(waits)
        .then(() => plain.ask(host, words)),
    run: (host, words) =>
      take(host)
        .then(keep)
        .then(() => plain.run(host, words)),
  }
  try {
    for (const node of lease.hosts) await take(node)
    return await work({ commands, clock: { ...clock, sleep: (ms) => waits().then(() => clock.sleep(ms)) } })
  } finally {
    await release()
  }
}

function halfDeployed(host: string): FailureError {
  const what = `a deployment has not come to its end on ${host}`
  const next = '"quorate deploy --apply" finishes it or takes it back; then run again'
  return new FailureError({ code: 'step-pending', what, where: host, now: 'nothing was changed there', next }, 4)
}
