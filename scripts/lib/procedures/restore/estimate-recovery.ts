/** Estimates the duration of a restore or a rebuild from its dry run. Pure. */
import {
  addDurations,
  transferTime,
  typicalTime,
  variableTime,
  type DurationEstimate,
} from '../../rollout/typical-times.ts'
import type { GuestRestoreOutcome } from './restore-guests.ts'

/** `deployments` are the estimates of those that come before the guests. */
export function estimateRecovery(
  lab: string,
  guests: readonly GuestRestoreOutcome[],
  deployments: readonly DurationEstimate[],
): DurationEstimate {
  return addDurations([
    ...deployments,
    // The operations of an unchecked guest can be planned only once its storages are online.
    ...guests.map(({ guest, outcome, estimate }) =>
      outcome === 'unchecked' ? estimateRestoreAndStart(guest) : estimate,
    ),
    guests.length > 0 && variableTime('deployment', lab),
  ])
}

export function estimateRestoreAndStart(guest: string): DurationEstimate {
  return addDurations([transferTime('restore', guest), typicalTime('startGuests')])
}
