import type { StoppedGuest } from '../../proxmox/guests/stopped-guests.ts'
import { queryUpdateStatus } from './host-status.ts'
import type { RollingUpdateRequest } from './request.ts'
import { runRollingHostUpdate, type RollingUpdateOutcome } from './rolling-update.ts'

/**
 * Runs a rolling update in which the stopped guests count as down. That excludes the guests that an unfinished update of
 * one of `hostsBeingUpdated` has shut down, because this run starts and checks them.
 */
export async function updateWithoutStoppedGuests(
  request: RollingUpdateRequest,
  stopped: ReadonlyMap<string, StoppedGuest>,
  hostsBeingUpdated: readonly string[],
): Promise<RollingUpdateOutcome> {
  const drained: number[] = []
  for (const host of stopped.size === 0 ? [] : hostsBeingUpdated) {
    const { turn } = (await queryUpdateStatus(request, host)).progress
    if (turn !== undefined)
      drained.push(...turn.guests, ...turn.managed, ...(turn.dependants ?? []).map(({ vmid }) => vmid))
  }
  const skipped = [...stopped].filter(([, { vmid }]) => !drained.includes(vmid))
  const without = [...request.without, ...skipped.map(([name]) => name)]
  const outcome = await runRollingHostUpdate({ ...request, without })
  if (skipped.length === 0) return outcome
  return { ...outcome, stoppedGuests: Object.fromEntries(skipped.map(([name, { node }]) => [name, { node }])) }
}
