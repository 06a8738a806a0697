/**
 * Finds voters that lost quorum while the link between two nodes was broken. A node with HA is reset after one minute
 * without quorum. Pure.
 */
import type { Group } from '../../../../renderers/renderer.ts'
import { minReportedOutageSeconds, formatOutageSeconds } from '../report.ts'
import type { RolloutAttempt } from '../attempts.ts'
import { findAvailabilityGaps, longestAvailabilityGapSeconds, type AvailabilityTimeSeries } from './series.ts'
import { isNetworkLinkFault } from '../faults/fault.ts'

/**
 * Returns one sentence per voter. Voters that a rollout step interrupts are skipped, because they are expected to be
 * down.
 */
export function findQuorumLossesDuringLinkFault(
  { result: { injectedFault: injected, rollout }, checkedAt }: RolloutAttempt,
  groups: readonly Pick<Group, 'kind' | 'members'>[],
  series: readonly AvailabilityTimeSeries[],
): readonly string[] {
  if (injected === null || !isNetworkLinkFault(injected.fault.name)) return []
  const interrupted = new Set((rollout?.waves ?? []).flat().flatMap(({ interrupts }) => interrupts))
  const voters = groups.filter(({ kind }) => kind === 'quorum').flatMap(({ members }) => members)
  return voters.flatMap(({ id }) => {
    const memberSeries = series.find((candidate) => candidate.kind === 'member' && candidate.id === id)
    const seconds =
      memberSeries === undefined || interrupted.has(id)
        ? 0
        : longestAvailabilityGapSeconds(findAvailabilityGaps(memberSeries, injected.at, checkedAt))
    return seconds < minReportedOutageSeconds ? [] : [`${id} had no quorum for ${formatOutageSeconds(seconds)} s`]
  })
}
