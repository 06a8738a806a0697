/** Determines on which nodes a lost quorum could currently trigger a watchdog reset. */
import { asFailure } from '../../../failure.ts'
import { inspectHaState } from '../../../hosts/state/inspect.ts'
import type { HostFacts } from '../../../hosts/state/facts.ts'
import type { Session } from '../../../hosts/session.ts'

export interface HostHaState extends Pick<HostFacts, 'host' | 'ha' | 'canDisarm'> {
  /** The error, if the host could not be queried. */
  readonly why?: string
}

/**
 * Reads the HA state of each host again, because HA may have been armed since the run started. The state is "unknown"
 * if a host does not respond.
 */
export function readCurrentHaStates(session: Session, hosts: readonly string[]): Promise<readonly HostHaState[]> {
  return Promise.all(
    hosts.map(async (host): Promise<HostHaState> => {
      try {
        return await inspectHaState(host, session)
      } catch (error) {
        return { host, ha: 'unknown', canDisarm: false, why: asFailure(error).failure.what }
      }
    }),
  )
}

/** The hosts whose HA is armed or not known to be disarmed, sorted. */
export function hostsWithActiveWatchdog(facts: readonly HostHaState[]): readonly string[] {
  const activeStates: readonly HostFacts['ha'][] = ['armed', 'disarming', 'unknown']
  return facts.flatMap(({ host, ha }) => (activeStates.includes(ha) ? [host] : [])).toSorted()
}
