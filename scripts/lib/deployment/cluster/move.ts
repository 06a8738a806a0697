/** "pvecm create" and "pvecm add" in a unit of their own on the host, which outlives this connection and this run. */
import type { Clock } from '../clock.ts'
import type { Session } from '../host/session.ts'
import type { Move } from '../state/pve-facts.ts'
import { queryClusterJob } from '../host/client/proxmox-cluster.ts'

/** How a move ended, and the last that it said. */
export interface Moved {
  readonly move: Move
  readonly said: string
}

const pauseMs = 2000
/** Longer than a slow machine takes for its keys and certificates; pvecm itself waits for the quorum without end. */
const patienceMs = 300_000

/** Waits until nothing of it runs any more; gives up after five minutes, with `running`. `meanwhile`: called between two looks. */
export async function ended(
  session: Session,
  clock: Clock,
  host: string,
  meanwhile: () => Promise<void>,
): Promise<Moved> {
  const until = clock.now() + patienceMs
  for (;;) {
    const { state, output } = await queryClusterJob(session, host)
    const moved = { move: state, said: output.trim() }
    if (moved.move !== 'running' || clock.now() > until) return moved
    await meanwhile()
    await clock.sleep(pauseMs)
  }
}
